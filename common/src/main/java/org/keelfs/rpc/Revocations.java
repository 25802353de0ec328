package org.keelfs.rpc;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * Enforces the list of revoked certificates: it refuses new connections that use them and closes
 * the existing ones. Thread-safe.
 */
final class Revocations {
    /** Part of the protocol: peers recognize a revocation by this text. */
    static final String REASON = "its certificate is revoked";

    private final Set<Link> links = ConcurrentHashMap.newKeySet();

    /**
     * Maps a common name to a time. Certificates with that name issued up to that time are revoked.
     */
    private volatile Map<String, Long> revoked = Map.of();

    /** Returns the reason why the peer may not connect, or null if it may. */
    @Nullable String refusal(PeerIdentity identity) {
        Long until = revoked.get(identity.commonName());
        if (until == null || identity.issuedMs() > until) {
            return null;
        }
        return identity.role() == Role.PERSON
                ? REASON + ": the user is disabled or removed, or the password was reset or changed"
                : REASON;
    }

    void onUp(Link link) {
        links.add(link);
        link.onClose(() -> links.remove(link));
        endIfRevoked(link);
    }

    void set(Map<String, Long> all) {
        revoked = Map.copyOf(all);
        links.forEach(this::endIfRevoked);
    }

    private void endIfRevoked(Link link) {
        if (refusal(link.identity()) != null) {
            link.close(REASON);
        }
    }
}
