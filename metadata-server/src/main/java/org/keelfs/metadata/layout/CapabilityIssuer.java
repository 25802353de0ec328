package org.keelfs.metadata.layout;

import com.google.protobuf.ByteString;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.model.NodeId;
import org.keelfs.register.Hint;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.security.capability.CapabilitySigner;
import org.keelfs.wire.proto.MetadataProto.NodeKey;
import org.keelfs.wire.proto.NodeProto;
import org.keelfs.wire.proto.NodeProto.Capability;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * Creates and signs capabilities, which tell a storage node what a session may do with a chunk.
 * Confined to the service's executor.
 */
public final class CapabilityIssuer {
    private final CapabilityKeys keys;
    private final CapabilitySigner signer;
    private final Clock clock;
    private final long lifeMs;

    public CapabilityIssuer(CapabilityKeys keys, Clock clock, long lifeMs) {
        this.keys = keys;
        this.signer = new CapabilitySigner(keys);
        this.clock = clock;
        this.lifeMs = lifeMs;
    }

    /** Milliseconds since 1970: the clock that capabilities expire by. */
    public long serverTimeMs() {
        return clock.wallNs() / 1_000_000;
    }

    /** The keys by which this node verifies capabilities around this time. */
    public List<NodeKey> keysFor(NodeId node, long serverTimeMs) {
        return keys.keysFor(node, serverTimeMs);
    }

    /**
     * Lifetime of a session's capabilities. It is longer for a shared device, which must keep
     * working while the server is down. A session that may not seal can lose its permission, so its
     * capabilities stay short-lived.
     */
    public long lifeMs(ChunkRow row, int permissions) {
        return row.isShared() && (permissions & CapabilityPermissions.SEAL) != 0
                ? CapabilityKeys.PERIOD_MS
                : lifeMs;
    }

    /**
     * The encoded capability, which is the same for all replicas.
     *
     * @param origin for a copy, the frozen chunk from which its replicas start; otherwise null
     * @param session 0 for the metadata server itself
     * @param certificate SHA-256 of role and name in the holder's certificate
     */
    public ByteString describe(
            ChunkRow row,
            @Nullable ChunkRow origin,
            long session,
            ByteString certificate,
            @Nullable Hint hint,
            int permissions) {
        Capability.Builder capability =
                Capability.newBuilder()
                        .setSession(session)
                        .setCertificate(certificate)
                        .setChunk(row.id().value())
                        .setMembersSince(row.membersSince())
                        .setCreatedEpoch(row.epoch() == row.createdEpoch() ? row.epoch() : 0)
                        .setEpoch(row.epoch())
                        .setRights(permissions)
                        .setExpiresMs(
                                serverTimeMs()
                                        + (session == 0 ? lifeMs : lifeMs(row, permissions)));
        row.replicas().nodes().forEach(node -> capability.addMembers(node.value()));
        if (row.keyId() != row.id().value()) {
            capability.setFamily(row.keyId());
        }
        if (hint != null) {
            capability.setHint(encode(hint));
        }
        if (origin != null) {
            capability
                    .setOrigin(origin.id().value())
                    .setOriginEpoch(origin.frozenEpoch())
                    .setCopiedEpoch(row.createdEpoch());
        }
        return capability.build().toByteString();
    }

    /**
     * The encoded capability for a fragment of an erasure-coded chunk (pack). It allows reads, and
     * with {@code fills} the first write of each sector. R12 does not apply, because an older copy
     * of a store has either the right bytes or none.
     *
     * @param certificate SHA-256 of role and name in the holder's certificate
     */
    public ByteString describe(
            PackRow pack, Fragment fragment, ByteString certificate, boolean fills) {
        return describe(pack, fragment, certificate, fills, expiresMs());
    }

    /**
     * The encoded capability with which a node reads a fragment in order to rebuild another one. It
     * outlasts a rebuild at the lowest rate.
     */
    public ByteString describeSource(
            PackRow pack, Fragment fragment, ByteString certificate, long timeoutMs) {
        return describe(pack, fragment, certificate, false, serverTimeMs() + timeoutMs);
    }

    private static ByteString describe(
            PackRow pack,
            Fragment fragment,
            ByteString certificate,
            boolean fills,
            long expiresMs) {
        return Capability.newBuilder()
                .setCertificate(certificate)
                .setChunk(fragment.id().value())
                .addMembers(fragment.node().value())
                .setMembersSince(Long.MAX_VALUE)
                .setCreatedEpoch(fragment.epoch())
                .setEpoch(fragment.epoch())
                .setSectors(pack.form().stripes().fragmentSectors())
                .setRights(CapabilityPermissions.READ | (fills ? CapabilityPermissions.FILL : 0))
                .setExpiresMs(expiresMs)
                .build()
                .toByteString();
    }

    /** The expiry, in server time, of a fragment capability that is issued now. */
    public long expiresMs() {
        return serverTimeMs() + lifeMs;
    }

    public SignedCapability sign(NodeId node, ByteString capability) {
        return signer.sign(node, capability, serverTimeMs());
    }

    static NodeProto.Hint encode(Hint hint) {
        return NodeProto.Hint.newBuilder()
                .setSealed(hint.sealed())
                .setDigest(
                        NodeProto.DigestValue.newBuilder()
                                .setHigh(hint.digest().high())
                                .setLow(hint.digest().low()))
                .build();
    }
}
