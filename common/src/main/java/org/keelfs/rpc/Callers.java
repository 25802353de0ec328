package org.keelfs.rpc;

import java.util.EnumSet;
import java.util.Set;
import org.keelfs.security.tls.Role;

/**
 * The roles that may send one call, for each kind of port. A port refuses the call from any other
 * role before a handler sees it.
 */
record Callers(Set<Role> metadataServer, Set<Role> storageNode, Set<Role> raftPort) {
    static Callers toMetadataServer(Role role, Role... more) {
        return new Callers(EnumSet.of(role, more), Set.of(), Set.of());
    }

    static Callers toStorageNode(Role role, Role... more) {
        return new Callers(Set.of(), EnumSet.of(role, more), Set.of());
    }

    static Callers toRaftPort(Role role) {
        return new Callers(Set.of(), Set.of(), Set.of(role));
    }

    /** No port accepts the call. A server sends it on the connection that a client has opened. */
    static Callers toClient() {
        return new Callers(Set.of(), Set.of(), Set.of());
    }

    /** Combines the roles of a call that several kinds of port accept. */
    Callers and(Callers other) {
        return new Callers(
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
