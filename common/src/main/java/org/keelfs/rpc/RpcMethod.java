package org.keelfs.rpc;

import org.jspecify.annotations.Nullable;

/**
 * The calls of the system, with their numbers on the wire, which are never used twice. {@link Rpcs}
 * has their messages.
 */
public enum RpcMethod {
    OPEN_SESSION(1),
    RENEW(2),
    CLOSE_SESSION(3),
    SUBMIT(4),
    LOOKUP(6),
    GET_INODE(7),
    READ_DIRECTORY(8),
    ACQUIRE_LEASE(9),
    ACQUIRE_LEASES(114),
    RECLAIM_LEASES(115),
    BEGIN_RESUME(116),
    RESUME(117),
    EVICT_SESSION(118),
    NEEDED_NODES(129),
    RETURN_LEASE(10),
    RETURN_LEASES(113),
    LAYOUT(11),
    SEALED(12),
    STATFS(13),
    RECALL(14),
    VOLUME(15),
    STATUS(16),
    REGISTER_NODE(17),
    HEARTBEAT(18),
    SECTORS(19),
    DROP_CHUNKS(20),
    CHUNK_REPORT(21),
    LOCK(22),
    LOCK_NOTICE(23),
    REMOVE_NODE(90),
    MOVE_CHUNK(91),
    CHANGE_NODE(92),
    ACCEPT_NODE(300),
    HEAL(95),
    FSCK(93),
    INVITE(96),
    REVOKE(97),
    RENEW_CERTIFICATE(98),
    CERTIFICATES(99),
    RECORD_CERTIFICATES(100),
    EXPLAIN(110),
    DASHBOARD(111),
    DIAGNOSE(112),
    BACKUP(130),
    SET_BACKUP_KEY(131),
    BACKUP_HOLD(132),
    CHANGE_PEOPLE(140),
    LIST_PEOPLE(141),
    RESOLVE_NAMES(142),
    WHO_AM_I(143),
    READ_KEYS(180),
    CHANGE_KEYS(181),
    ROOM(190),
    QUOTA_NOTICE(191),
    SET_QUOTA(192),
    LIST_QUOTAS(193),
    QUOTA_TURN(194),
    OPEN_PACK(220),
    BEGIN_PACK(221),
    COMMIT_PACK(222),
    REBUILD(230),
    INSPECT_CHUNKS(240),
    LIST_CHUNKS(241),
    SNAPSHOT(250),
    LIST_SNAPSHOTS(251),
    SYNC_MOUNT(252),
    YIELD(253),
    DIFF(265),
    WATCH(266),
    PUSH(295),
    LOCATE_NODE(296),
    AUDIT_READ(160),
    AUDIT_VERIFY(161),
    VOLUME_PASSWD(205),
    VOLUME_REMOVE(206),
    VOLUME_SET(207),
    FIND_LEADER(120),
    ADD_MEMBER(121),
    REMOVE_MEMBER(122),
    RAFT(123);

    private static final @Nullable RpcMethod[] BY_NUMBER = byNumber();

    private final int number;

    RpcMethod(int number) {
        this.number = number;
    }

    /** Number on the wire. */
    public int number() {
        return number;
    }

    /** The call with this number on the wire; null where there is none. */
    public static @Nullable RpcMethod of(int number) {
        return number > 0 && number < BY_NUMBER.length ? BY_NUMBER[number] : null;
    }

    private static @Nullable RpcMethod[] byNumber() {
        int greatest = 0;
        for (RpcMethod method : values()) {
            greatest = Math.max(greatest, method.number);
        }
        var table = new @Nullable RpcMethod[greatest + 1];
        for (RpcMethod method : values()) {
            table[method.number] = method;
        }
        return table;
    }
}
