package org.keelfs.node.service;

import com.google.protobuf.ByteString;
import java.util.concurrent.ConcurrentHashMap;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.security.capability.CapabilityVerdict;
import org.keelfs.security.capability.CapabilityVerifier;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/** Caches verified capabilities, so that many operations on one chunk cost one MAC. Any thread. */
final class CapabilityCache {
    /**
     * Limit on the cache, whose entries take about 500 bytes each. A client uses one capability per
     * chunk. At the limit the cache is cleared, and capabilities are verified again.
     */
    private static final int ENTRIES_MAX = 16_384;

    private record Known(
            SignedCapability signed, ByteString subject, CapabilityVerdict.Valid verdict) {}

    private final CapabilityVerifier verifier;
    private final ServerClock clock;
    private final ConcurrentHashMap<ByteString, Known> known = new ConcurrentHashMap<>();

    CapabilityCache(CapabilityVerifier verifier, ServerClock clock) {
        this.verifier = verifier;
        this.clock = clock;
    }

    CapabilityVerdict verify(SignedCapability signed, RpcPeer peer) {
        long now = clock.nowMs();
        ByteString subject = peer.subject();
        var before = known.get(signed.getMac());
        if (before != null
                && before.subject().equals(subject)
                && before.signed().equals(signed)
                && before.verdict().capability().getExpiresMs() > now) {
            return before.verdict();
        }
        var verdict = verifier.verify(signed, subject, now);
        if (verdict instanceof CapabilityVerdict.Valid valid) {
            if (known.size() >= ENTRIES_MAX) {
                known.clear();
            }
            known.put(signed.getMac(), new Known(signed, subject, valid));
        }
        return verdict;
    }
}
