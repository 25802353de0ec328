package org.keelfs.rpc;

import org.keelfs.security.tls.Role;

/**
 * Decides which role may send which calls to a port. The constants apply the roles that {@link
 * Rpcs} declares. A role without any permitted call may not connect.
 */
@FunctionalInterface
public interface RpcAccessPolicy {
    /** The port at which a metadata server serves clients, storage nodes and administrators. */
    RpcAccessPolicy METADATA_SERVER = (role, rpc) -> rpc.roles().metadataServer().contains(role);

    /** The port at which a metadata server exchanges Raft messages with the others. */
    RpcAccessPolicy RAFT_PORT = (role, rpc) -> rpc.roles().raftPort().contains(role);

    /** The port of a storage node. */
    RpcAccessPolicy STORAGE_NODE = (role, rpc) -> rpc.roles().storageNode().contains(role);

    /** Whether the holder of a certificate with this role may send the call. */
    boolean allows(Role role, Rpc<?, ?> rpc);

    /** Whether a role may connect at all. */
    default boolean allowsAny(Role role) {
        return Rpcs.all().stream().anyMatch(rpc -> allows(role, rpc));
    }
}
