package org.keelfs.node;

import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.keelfs.node.service.ServerClock;
import org.keelfs.security.capability.CapabilityVerifier;
import org.keelfs.wire.proto.MetadataProto.NodeKey;
import org.keelfs.wire.proto.MetadataProto.Revocation;

/**
 * The checks that a node applies to its peers. The metadata server supplies their data.
 *
 * @param refuse gets all revoked certificates: by name, those issued up to this time
 */
record PeerChecks(
        CapabilityVerifier verifier, ServerClock clock, Consumer<Map<String, Long>> refuse) {
    /** Takes the time and the keys by which capabilities are verified. */
    void learn(long serverTimeMs, List<NodeKey> keys) {
        clock.onServerTime(serverTimeMs);
        if (!keys.isEmpty()) {
            verifier.useKeys(keys);
        }
    }

    /** Refuses these certificates from now on. */
    void revoke(List<Revocation> all) {
        refuse.accept(
                all.stream()
                        .collect(
                                Collectors.toMap(
                                        Revocation::getName, Revocation::getUntilMs, Math::max)));
    }
}
