package org.keelfs.security.capability;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.InvalidKeyException;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.keelfs.model.NodeId;
import org.keelfs.wire.proto.MetadataProto.NodeKey;

/**
 * Derives the per-node keys that sign capabilities from the cluster's secret K (DESIGN, "Metadata
 * server"). Immutable and thread-safe.
 *
 * <p>K_node = HMAC-SHA256(K, "keelfs capability" | node | key id), with integers as 4 bytes, big
 * endian. The key id is the number of a period of server time, so keys rotate without any stored
 * state. A node gets the keys of three consecutive periods, and therefore always knows the key of a
 * valid capability.
 */
public final class CapabilityKeys {
    /** Bytes of K and of each K_node: the output of SHA-256. */
    public static final int KEY_BYTES = 32;

    /**
     * The key rotation period, one day. A stolen node key is of little use after that, and nodes
     * get new keys with every heartbeat.
     */
    public static final long PERIOD_MS = 24L * 3600 * 1000;

    private static final String ALGORITHM = "HmacSHA256";
    private static final byte[] LABEL =
            "keelfs capability".getBytes(java.nio.charset.StandardCharsets.US_ASCII);

    private final byte[] master;

    /**
     * @param master the cluster's secret K: {@link #KEY_BYTES} random bytes, or a result of {@link
     *     #renewed}
     */
    public CapabilityKeys(byte[] master) {
        if (master.length != KEY_BYTES && master.length != 2 * KEY_BYTES) {
            throw new IllegalArgumentException(
                    "a capability key has " + KEY_BYTES + " bytes, not " + master.length);
        }
        this.master = master.clone();
    }

    /**
     * Returns the secret for a restored server. Its node keys are new, so that nodes refuse
     * capabilities from the former servers. {@link #authenticate} is unaffected, so the signed log
     * positions (marks) that nodes keep stay valid.
     */
    public static byte[] renewed(byte[] master, SecureRandom random) {
        var next = new byte[2 * KEY_BYTES];
        random.nextBytes(next);
        System.arraycopy(master, 0, next, 0, KEY_BYTES);
        return next;
    }

    /** The id of the key that signs at this server time. */
    public static int keyIdAt(long serverTimeMs) {
        return Math.toIntExact(Math.floorDiv(serverTimeMs, PERIOD_MS));
    }

    /** K_node for one key id. */
    public byte[] nodeKey(NodeId node, int keyId) {
        ByteBuffer input = ByteBuffer.allocate(LABEL.length + 8);
        input.put(LABEL).putInt(node.value()).putInt(keyId);
        return mac(master).doFinal(input.array());
    }

    /**
     * Returns the HMAC-SHA256 of a message that only the metadata server will verify.
     *
     * @param label the kind of message; no label may be a prefix of another
     */
    public ByteString authenticate(String label, ByteString message) {
        Mac mac = mac(Arrays.copyOf(master, KEY_BYTES));
        mac.update(label.getBytes(StandardCharsets.US_ASCII));
        return ByteString.copyFrom(mac.doFinal(message.toByteArray()));
    }

    /**
     * Keys that a node gets with its registration and heartbeats: those of the last, present and
     * next period.
     */
    public List<NodeKey> keysFor(NodeId node, long serverTimeMs) {
        var keys = new ArrayList<NodeKey>(3);
        int current = keyIdAt(serverTimeMs);
        for (int id = current - 1; id <= current + 1; id++) {
            keys.add(
                    NodeKey.newBuilder()
                            .setKeyId(id)
                            .setKey(ByteString.copyFrom(nodeKey(node, id)))
                            .build());
        }
        return keys;
    }

    /**
     * An initialised HMAC-SHA256, ready for use again after every doFinal. For one thread at a
     * time.
     */
    static Mac mac(byte[] key) {
        try {
            Mac mac = Mac.getInstance(ALGORITHM);
            mac.init(new SecretKeySpec(key, ALGORITHM));
            return mac;
        } catch (NoSuchAlgorithmException | InvalidKeyException e) {
            throw new IllegalStateException("HmacSHA256 is part of every JDK", e);
        }
    }
}
