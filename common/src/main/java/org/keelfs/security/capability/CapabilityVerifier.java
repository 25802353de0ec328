package org.keelfs.security.capability;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.security.MessageDigest;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.crypto.Mac;
import org.keelfs.wire.proto.MetadataProto.NodeKey;
import org.keelfs.wire.proto.NodeProto.Capability;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * Verifies capabilities on a storage node. Thread-safe, because the keys are replaced as a whole.
 */
public final class CapabilityVerifier {
    private static final CapabilityVerdict EXPIRED = new CapabilityVerdict.Expired();

    /**
     * One Mac per key id, shared and used as its own lock, because creating a Mac costs more than a
     * check.
     */
    private volatile Map<Integer, Mac> keys = Map.of();

    /** Replaces the keys by those of the last registration or heartbeat. */
    public void useKeys(List<NodeKey> nodeKeys) {
        var next = new HashMap<Integer, Mac>();
        for (NodeKey key : nodeKeys) {
            next.put(key.getKeyId(), CapabilityKeys.mac(key.getKey().toByteArray()));
        }
        keys = next;
    }

    /**
     * Checks signature, subject and expiry.
     *
     * @param subject the certificate subject of the connection's peer
     * @param serverTimeMs the metadata server's clock, as learned from heartbeats
     */
    public CapabilityVerdict verify(
            SignedCapability signed, ByteString subject, long serverTimeMs) {
        Mac mac = keys.get(signed.getKeyId());
        if (mac == null) {
            return EXPIRED;
        }
        ByteString encoded = signed.getCapability();
        byte[] right;
        synchronized (mac) {
            right = mac.doFinal(encoded.toByteArray());
        }
        if (!MessageDigest.isEqual(right, signed.getMac().toByteArray())) {
            return new CapabilityVerdict.Invalid("signature does not match");
        }
        Capability capability;
        try {
            capability = Capability.parseFrom(encoded);
        } catch (InvalidProtocolBufferException e) {
            return new CapabilityVerdict.Invalid("signed, but garbled: " + e.getMessage());
        }
        if (!subject.equals(capability.getCertificate())) {
            return new CapabilityVerdict.Invalid("issued to another certificate");
        }
        if (capability.getExpiresMs() <= serverTimeMs) {
            return EXPIRED;
        }
        return new CapabilityVerdict.Valid(capability);
    }
}
