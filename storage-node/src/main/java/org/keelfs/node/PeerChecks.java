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
 * The checks that a storage node applies to its peers. The metadata server supplies the data for
 * them.
 *
 * @param refuse receives all revocations, as a map from a name to the issue time up to which its
 *     certificates are revoked
 */
record PeerChecks(
        CapabilityVerifier verifier, ServerClock clock, Consumer<Map<String, Long>> refuse) {
    /** Updates the server time and the keys with which capabilities are verified. */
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
