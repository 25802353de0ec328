package org.keelfs.rpc;

import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * The certificate that a client expects its peer to present.
 *
 * @param name the expected common name, or null to accept any peer with the role
 * @param label how the peer is named in logs
 */
record ExpectedPeer(Role role, @Nullable String name, String label) {
    /** Accepts any peer whose certificate has the given role. */
    static ExpectedPeer any(Role role) {
        String label =
                switch (role) {
                    case METADATA -> "the metadata server";
                    case NODE -> "the storage node";
                    case CLIENT, ADMIN, PERSON -> "the client";
                };
        return new ExpectedPeer(role, null, label);
    }

    /** Returns the reason why this peer is not the expected one, or null if it is. */
    @Nullable String refusal(PeerIdentity peer) {
        if (peer.role() != role) {
            return "%s has role %s, not %s".formatted(peer.commonName(), peer.role(), role);
        }
        return name == null || name.equals(peer.commonName())
                ? null
                : "the peer is %s, not %s".formatted(peer.commonName(), name);
    }
}
