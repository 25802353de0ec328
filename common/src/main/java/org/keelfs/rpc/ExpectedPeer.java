package org.keelfs.rpc;

import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * The certificate that a client expects of its peer.
 *
 * @param name null: any holder of the role
 * @param label the peer in logs
 */
record ExpectedPeer(Role role, @Nullable String name, String label) {
    /** Any holder of the role. */
    static ExpectedPeer any(Role role) {
        String label =
                switch (role) {
                    case METADATA -> "the metadata server";
                    case NODE -> "the storage node";
                    case CLIENT, ADMIN, PERSON -> "the client";
                };
        return new ExpectedPeer(role, null, label);
    }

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
