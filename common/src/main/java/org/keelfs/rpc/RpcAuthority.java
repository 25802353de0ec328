package org.keelfs.rpc;

import org.keelfs.security.tls.Role;

/** Decides which role may send which calls to a server. A role without any call may not connect. */
@FunctionalInterface
public interface RpcAuthority {
    boolean allows(Role role, RpcMethod method);

    /**
     * Rules of the metadata server. Clients may read VOLUME and STATUS but not change anything by
     * them.
     */
    RpcAuthority METADATA_SERVER =
            (role, method) ->
                    switch (method) {
                        case OPEN_SESSION,
                                RENEW,
                                CLOSE_SESSION,
                                SUBMIT,
                                LOOKUP,
                                GET_INODE,
                                READ_DIRECTORY,
                                ACQUIRE_LEASE,
                                ACQUIRE_LEASES,
                                RECLAIM_LEASES,
                                NEEDED_NODES,
                                BEGIN_RESUME,
                                RESUME,
                                RETURN_LEASE,
                                RETURN_LEASES,
                                LAYOUT,
                                SEALED,
                                STATFS,
                                LOCK,
                                EXPLAIN ->
                                role.opensSessions();
                        case VOLUME, RESOLVE_NAMES -> role == Role.ADMIN || role.opensSessions();
                        case STATUS -> role == Role.ADMIN || role == Role.CLIENT;
                        case WHO_AM_I, READ_KEYS, CHANGE_KEYS -> role == Role.PERSON;
                        case CHANGE_PEOPLE, LIST_PEOPLE -> role == Role.ADMIN;
                        case REMOVE_NODE,
                                CHANGE_NODE,
                                ACCEPT_NODE,
                                HEAL,
                                EVICT_SESSION,
                                FSCK,
                                INVITE,
                                REVOKE,
                                CERTIFICATES,
                                DASHBOARD,
                                BACKUP,
                                REMOVE_MEMBER,
                                DIAGNOSE ->
                                role == Role.ADMIN;
                        case RENEW_CERTIFICATE -> role != Role.METADATA;
                        case REGISTER_NODE, HEARTBEAT, CHUNK_REPORT -> role == Role.NODE;
                        case AUDIT_READ, AUDIT_VERIFY -> role == Role.ADMIN;
                        case VOLUME_PASSWD, VOLUME_SET, BACKUP_HOLD -> role == Role.ADMIN;
                        case VOLUME_REMOVE -> role == Role.ADMIN || role == Role.PERSON;
                        case DIFF, WATCH -> role == Role.ADMIN || role.opensSessions();
                        case OPEN_PACK, BEGIN_PACK, COMMIT_PACK -> role.opensSessions();
                        case ROOM, QUOTA_TURN -> role.opensSessions();
                        case SET_QUOTA, LIST_QUOTAS -> role == Role.ADMIN;
                        case SNAPSHOT, LIST_SNAPSHOTS -> role == Role.ADMIN || role.opensSessions();
                        case QUOTA_NOTICE, SYNC_MOUNT, YIELD -> false;
                        case FIND_LEADER, LOCATE_NODE -> true;
                        case INSPECT_CHUNKS, LIST_CHUNKS -> false;
                        case ADD_MEMBER, RECORD_CERTIFICATES, SET_BACKUP_KEY ->
                                role == Role.METADATA;
                        case RECALL,
                                LOCK_NOTICE,
                                SECTORS,
                                PUSH,
                                DROP_CHUNKS,
                                MOVE_CHUNK,
                                REBUILD,
                                RAFT ->
                                false;
                    };

    /** Rules of the Raft port of a metadata server. */
    RpcAuthority RAFT_PORT = (role, method) -> role == Role.METADATA && method == RpcMethod.RAFT;

    /** Rules of a storage node. The metadata server sends SECTORS too: the promises of fencing. */
    RpcAuthority STORAGE_NODE =
            (role, method) ->
                    switch (method) {
                        case SECTORS ->
                                role.opensSessions() || role == Role.NODE || role == Role.METADATA;
                        case PUSH -> role.opensSessions() || role == Role.NODE;
                        case DROP_CHUNKS, MOVE_CHUNK, REBUILD -> role == Role.METADATA;
                        case INSPECT_CHUNKS, LIST_CHUNKS -> role == Role.METADATA;
                        case DIAGNOSE -> role == Role.ADMIN;
                        default -> false;
                    };

    /** Whether a role may connect at all. */
    default boolean allowsAny(Role role) {
        for (RpcMethod method : RpcMethod.values()) {
            if (allows(role, method)) {
                return true;
            }
        }
        return false;
    }
}
