package org.keelfs.rpc;

import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * The certificate that a client expects of its peer.
 *
 * @param name null: any holder of the role
 */
record ExpectedPeer(Role role, @Nullable String name) {
    /** Why this peer is not the expected one, or null. */
    @Nullable String refusal(PeerIdentity peer) {
        if (peer.role() != role) {
            return "%s has role %s, not %s".formatted(peer.commonName(), peer.role(), role);
        }
        return name == null || name.equals(peer.commonName())
                ? null
                : "the peer is %s, not %s".formatted(peer.commonName(), name);
    }
}
