package org.keelfs.rpc;

import java.util.EnumSet;
import java.util.Set;
import org.keelfs.security.tls.Role;

/**
 * The roles that may send one call, for each kind of port. A port refuses the call from any other
 * role before a handler sees it.
 */
record AllowedRoles(Set<Role> metadataServer, Set<Role> storageNode, Set<Role> raftPort) {
    static AllowedRoles toMetadataServer(Role role, Role... more) {
        return new AllowedRoles(EnumSet.of(role, more), Set.of(), Set.of());
    }

    static AllowedRoles toStorageNode(Role role, Role... more) {
        return new AllowedRoles(Set.of(), EnumSet.of(role, more), Set.of());
    }

    static AllowedRoles toRaftPort(Role role) {
        return new AllowedRoles(Set.of(), Set.of(), Set.of(role));
    }

    /** No port accepts the call. A server sends it on the connection that a client has opened. */
    static AllowedRoles toClient() {
        return new AllowedRoles(Set.of(), Set.of(), Set.of());
    }

    /** Combines the roles of a call that several kinds of port accept. */
    AllowedRoles and(AllowedRoles other) {
        return new AllowedRoles(
                union(metadataServer, other.metadataServer),
                union(storageNode, other.storageNode),
                union(raftPort, other.raftPort));
    }

    private static Set<Role> union(Set<Role> one, Set<Role> other) {
        var both = EnumSet.noneOf(Role.class);
        both.addAll(one);
        both.addAll(other);
        return both;
    }
}
