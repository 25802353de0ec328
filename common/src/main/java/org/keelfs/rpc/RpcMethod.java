package org.keelfs.rpc;

import org.jspecify.annotations.Nullable;

/**
 * The calls of the system, with their numbers on the wire, which are never used twice. The bodies
 * are messages of {@code metadata.proto} and {@code node.proto}.
 */
public enum RpcMethod {
    /** Client to metadata server: OpenSessionRequest, OpenSessionReply. */
    OPEN_SESSION(1),
    /** RenewRequest, RenewReply. */
    RENEW(2),
    /** CloseSessionRequest, CloseSessionReply. */
    CLOSE_SESSION(3),
    /** SubmitRequest, SubmitReply. */
    SUBMIT(4),
    /** LookupRequest, LookupReply. */
    LOOKUP(6),
    /** GetInodeRequest, GetInodeReply. */
    GET_INODE(7),
    /** ReadDirectoryRequest, ReadDirectoryReply. */
    READ_DIRECTORY(8),
    /** AcquireLeaseRequest, AcquireLeaseReply. */
    ACQUIRE_LEASE(9),
    /** AcquireLeasesRequest, AcquireLeasesReply. */
    ACQUIRE_LEASES(114),
    /** ReclaimLeasesRequest, ReclaimLeasesReply. */
    RECLAIM_LEASES(115),
    /** ResumeRequest, ResumeReply. Waits for recalls. */
    BEGIN_RESUME(116),
    /** ResumeRequest, ResumeReply. */
    RESUME(117),
    /** Admin: EvictSessionRequest, EvictSessionReply. */
    EVICT_SESSION(118),
    /** ReturnLeaseRequest, ReturnLeaseReply. */
    RETURN_LEASE(10),
    /** ReturnLeasesRequest, ReturnLeasesReply. */
    RETURN_LEASES(113),
    /** LayoutRequest, LayoutReply. */
    LAYOUT(11),
    /** SealedRequest, SealedReply. */
    SEALED(12),
    /** StatfsRequest, StatfsReply. */
    STATFS(13),
    /** Metadata server to client, on the client's connection: RecallRequest, RecallReply. */
    RECALL(14),
    /** Admin: VolumeRequest, VolumeReply. */
    VOLUME(15),
    /** Admin: StatusRequest, StatusReply. */
    STATUS(16),
    /** Node to metadata server: RegisterNodeRequest, RegisterNodeReply. */
    REGISTER_NODE(17),
    /** Node to metadata server: HeartbeatRequest, HeartbeatReply. */
    HEARTBEAT(18),
    /** Client or node to node: SectorBatchRequest with payload, SectorBatchReply with payload. */
    SECTORS(19),
    /** Metadata server to node: DropChunksRequest, DropChunksReply. */
    DROP_CHUNKS(20),
    /** Node to metadata server: ChunkReportRequest, ChunkReportReply. */
    CHUNK_REPORT(21),
    /** File locks: LockRequest, LockReply. Never waits. */
    LOCK(22),
    /**
     * Metadata server to client, on the client's connection: LockNoticeRequest, LockNoticeReply.
     */
    LOCK_NOTICE(23),
    /** Admin: RemoveNodeRequest, NodeReply. */
    REMOVE_NODE(90),
    /** Metadata server to node: MoveChunkRequest, MoveChunkReply. */
    MOVE_CHUNK(91),
    /** Admin: ChangeNodeRequest, NodeReply. */
    CHANGE_NODE(92),
    /** Admin: HealRequest, HealReply. */
    HEAL(95),
    /** Admin: FsckRequest, FsckReply. */
    FSCK(93),
    /** Admin: InviteRequest, InviteReply. */
    INVITE(96),
    /** Admin: RevokeRequest, RevokeReply. */
    REVOKE(97),
    /** Every role to metadata server: RenewCertificateRequest, RenewCertificateReply. */
    RENEW_CERTIFICATE(98),
    /** Admin: CertificatesRequest, CertificatesReply. */
    CERTIFICATES(99),
    /** Metadata server to the leader: RecordCertificatesRequest, RecordCertificatesReply. */
    RECORD_CERTIFICATES(100),
    /** Client to metadata server: ExplainRequest, ExplainReply. */
    EXPLAIN(110),
    /** Admin: DashboardRequest, DashboardReply. */
    DASHBOARD(111),
    /** Admin to server and node, server to client: DiagnoseRequest, DiagnoseReply. */
    DIAGNOSE(112),
    /** Admin: BackupRequest, BackupReply. */
    BACKUP(130),
    /** Admin: ChangePeopleRequest, ChangePeopleReply. */
    CHANGE_PEOPLE(140),
    /** Admin: ListPeopleRequest, ListPeopleReply. */
    LIST_PEOPLE(141),
    /** Client, person or admin: ResolveNamesRequest, ResolveNamesReply. */
    RESOLVE_NAMES(142),
    /** Person: WhoAmIRequest, WhoAmIReply. */
    WHO_AM_I(143),
    /** Person: ReadKeysRequest, ReadKeysReply. */
    READ_KEYS(180),
    /** Person: ChangeKeysRequest, ChangeKeysReply. */
    CHANGE_KEYS(181),
    /** RoomRequest, RoomReply. */
    ROOM(190),
    /**
     * Metadata server to client, on the client's connection: QuotaNoticeRequest, QuotaNoticeReply.
     */
    QUOTA_NOTICE(191),
    /** Admin: SetQuotaRequest, SetQuotaReply. */
    SET_QUOTA(192),
    /** Admin: ListQuotasRequest, ListQuotasReply. */
    LIST_QUOTAS(193),
    /** QuotaTurnRequest, QuotaTurnReply. */
    QUOTA_TURN(194),
    /** OpenPackRequest, PackGrant. */
    OPEN_PACK(220),
    /** BeginPackRequest, PackGrant. */
    BEGIN_PACK(221),
    /** CommitPackRequest, CommitPackReply. */
    COMMIT_PACK(222),
    /** Metadata server to node: RebuildRequest, RebuildReply. */
    REBUILD(230),
    /** Metadata server to node: InspectChunksRequest, InspectChunksReply. */
    INSPECT_CHUNKS(240),
    /** Metadata server to node: ListChunksRequest, ListChunksReply. */
    LIST_CHUNKS(241),
    /** SnapshotRequest, SnapshotReply. */
    SNAPSHOT(250),
    /** ListSnapshotsRequest, ListSnapshotsReply. */
    LIST_SNAPSHOTS(251),
    /** Metadata server to client, on the client's connection: SyncMountRequest, SyncMountReply. */
    SYNC_MOUNT(252),
    /** Metadata server to client, on the client's connection: YieldRequest, YieldReply. */
    YIELD(253),
    /** DiffRequest, DiffReply. */
    DIFF(265),
    /** WatchRequest, WatchReply. */
    WATCH(266),
    /** Client or node to node: PushRequest with payload, PushReply. */
    PUSH(295),
    /** Node to metadata server: LocateNodeRequest, LocateNodeReply. */
    LOCATE_NODE(296),
    /** Admin: AuditReadRequest, AuditReadReply. */
    AUDIT_READ(160),
    /** Admin: AuditVerifyRequest, AuditVerifyReply. */
    AUDIT_VERIFY(161),
    /** Admin: VolumePasswdRequest, VolumeChangeReply. */
    VOLUME_PASSWD(205),
    /** Admin, or the owner of a private volume: VolumeRemoveRequest, VolumeChangeReply. */
    VOLUME_REMOVE(206),
    /** Every role to any metadata server: FindLeaderRequest, FindLeaderReply. */
    FIND_LEADER(120),
    /** New metadata server to the leader: AddMemberRequest, AddMemberReply. */
    ADD_MEMBER(121),
    /** Admin: RemoveMemberRequest, RemoveMemberReply. */
    REMOVE_MEMBER(122),
    /** Between metadata servers, at their Raft ports: RaftRequest, RaftReply. */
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
