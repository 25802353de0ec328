package org.keelfs.rpc;

import static org.keelfs.rpc.AllowedRoles.toClient;
import static org.keelfs.rpc.AllowedRoles.toMetadataServer;
import static org.keelfs.rpc.AllowedRoles.toRaftPort;
import static org.keelfs.rpc.AllowedRoles.toStorageNode;
import static org.keelfs.rpc.Rpc.Trait.ONE_AT_A_TIME;
import static org.keelfs.rpc.Rpc.Trait.REPORTS_ON_NODES;
import static org.keelfs.rpc.Rpc.Trait.ROUTINE;
import static org.keelfs.rpc.Rpc.Trait.WAITS_FOR_NODES;
import static org.keelfs.security.tls.Role.ADMIN;
import static org.keelfs.security.tls.Role.CLIENT;
import static org.keelfs.security.tls.Role.METADATA;
import static org.keelfs.security.tls.Role.NODE;
import static org.keelfs.security.tls.Role.PERSON;

import com.google.protobuf.Message;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.AuditProto.AuditVerifyReply;
import org.keelfs.wire.proto.AuditProto.AuditVerifyRequest;
import org.keelfs.wire.proto.BackupProto.BackupHoldReply;
import org.keelfs.wire.proto.BackupProto.BackupHoldRequest;
import org.keelfs.wire.proto.ChangeProto.DiffReply;
import org.keelfs.wire.proto.ChangeProto.DiffRequest;
import org.keelfs.wire.proto.ChangeProto.WatchReply;
import org.keelfs.wire.proto.ChangeProto.WatchRequest;
import org.keelfs.wire.proto.InspectProto.InspectChunksReply;
import org.keelfs.wire.proto.InspectProto.InspectChunksRequest;
import org.keelfs.wire.proto.InspectProto.ListChunksReply;
import org.keelfs.wire.proto.InspectProto.ListChunksRequest;
import org.keelfs.wire.proto.KeysProto.ChangeKeysReply;
import org.keelfs.wire.proto.KeysProto.ChangeKeysRequest;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.KeysProto.ReadKeysRequest;
import org.keelfs.wire.proto.MetadataProto.AcceptNodeRequest;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.AddMemberReply;
import org.keelfs.wire.proto.MetadataProto.AddMemberRequest;
import org.keelfs.wire.proto.MetadataProto.BackupReply;
import org.keelfs.wire.proto.MetadataProto.BackupRequest;
import org.keelfs.wire.proto.MetadataProto.CertificatesReply;
import org.keelfs.wire.proto.MetadataProto.CertificatesRequest;
import org.keelfs.wire.proto.MetadataProto.ChangeNodeRequest;
import org.keelfs.wire.proto.MetadataProto.ChunkReportReply;
import org.keelfs.wire.proto.MetadataProto.ChunkReportRequest;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionReply;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionRequest;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.DashboardReply;
import org.keelfs.wire.proto.MetadataProto.DashboardRequest;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.DiagnoseRequest;
import org.keelfs.wire.proto.MetadataProto.DropChunksReply;
import org.keelfs.wire.proto.MetadataProto.DropChunksRequest;
import org.keelfs.wire.proto.MetadataProto.EvictSessionReply;
import org.keelfs.wire.proto.MetadataProto.EvictSessionRequest;
import org.keelfs.wire.proto.MetadataProto.ExplainReply;
import org.keelfs.wire.proto.MetadataProto.ExplainRequest;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;
import org.keelfs.wire.proto.MetadataProto.FsckReply;
import org.keelfs.wire.proto.MetadataProto.FsckRequest;
import org.keelfs.wire.proto.MetadataProto.GetInodeReply;
import org.keelfs.wire.proto.MetadataProto.GetInodeRequest;
import org.keelfs.wire.proto.MetadataProto.HealReply;
import org.keelfs.wire.proto.MetadataProto.HealRequest;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.InviteReply;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LockNoticeReply;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.LockReply;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.NeededNodesReply;
import org.keelfs.wire.proto.MetadataProto.NeededNodesRequest;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RaftReply;
import org.keelfs.wire.proto.MetadataProto.RaftRequest;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.RecallReply;
import org.keelfs.wire.proto.MetadataProto.RecallRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.RecordCertificatesReply;
import org.keelfs.wire.proto.MetadataProto.RecordCertificatesRequest;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeReply;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;
import org.keelfs.wire.proto.MetadataProto.RemoveMemberReply;
import org.keelfs.wire.proto.MetadataProto.RemoveMemberRequest;
import org.keelfs.wire.proto.MetadataProto.RemoveNodeRequest;
import org.keelfs.wire.proto.MetadataProto.RenewCertificateReply;
import org.keelfs.wire.proto.MetadataProto.RenewCertificateRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.ResumeReply;
import org.keelfs.wire.proto.MetadataProto.ResumeRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.RevokeReply;
import org.keelfs.wire.proto.MetadataProto.RevokeRequest;
import org.keelfs.wire.proto.MetadataProto.SealedReply;
import org.keelfs.wire.proto.MetadataProto.SealedRequest;
import org.keelfs.wire.proto.MetadataProto.SetBackupKeyReply;
import org.keelfs.wire.proto.MetadataProto.SetBackupKeyRequest;
import org.keelfs.wire.proto.MetadataProto.SetNodeClassRequest;
import org.keelfs.wire.proto.MetadataProto.SingleMetadataReply;
import org.keelfs.wire.proto.MetadataProto.SingleMetadataRequest;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.TakeOverReply;
import org.keelfs.wire.proto.MetadataProto.TakeOverRequest;
import org.keelfs.wire.proto.MetadataProto.TestAlertReply;
import org.keelfs.wire.proto.MetadataProto.TestAlertRequest;
import org.keelfs.wire.proto.MetadataProto.UpgradeTurnReply;
import org.keelfs.wire.proto.MetadataProto.UpgradeTurnRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorReply;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.OpenPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.ListPeopleReply;
import org.keelfs.wire.proto.PeopleProto.ListPeopleRequest;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesReply;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesRequest;
import org.keelfs.wire.proto.PeopleProto.WhoAmIReply;
import org.keelfs.wire.proto.PeopleProto.WhoAmIRequest;
import org.keelfs.wire.proto.QuotaProto.ListQuotasReply;
import org.keelfs.wire.proto.QuotaProto.ListQuotasRequest;
import org.keelfs.wire.proto.QuotaProto.QuotaNoticeReply;
import org.keelfs.wire.proto.QuotaProto.QuotaNoticeRequest;
import org.keelfs.wire.proto.QuotaProto.RoomReply;
import org.keelfs.wire.proto.QuotaProto.RoomRequest;
import org.keelfs.wire.proto.QuotaProto.SetQuotaReply;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;
import org.keelfs.wire.proto.RebuildProto.RebuildReply;
import org.keelfs.wire.proto.RebuildProto.RebuildRequest;
import org.keelfs.wire.proto.RelayProto.LocateNodeReply;
import org.keelfs.wire.proto.RelayProto.LocateNodeRequest;
import org.keelfs.wire.proto.RelayProto.PushReply;
import org.keelfs.wire.proto.RelayProto.PushRequest;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;
import org.keelfs.wire.proto.SnapshotProto.SyncMountRequest;
import org.keelfs.wire.proto.SnapshotProto.YieldReply;
import org.keelfs.wire.proto.SnapshotProto.YieldRequest;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.keelfs.wire.proto.VolumesProto.VolumePasswdRequest;
import org.keelfs.wire.proto.VolumesProto.VolumeRemoveRequest;
import org.keelfs.wire.proto.VolumesProto.VolumeSetRequest;

/**
 * Declares every RPC: its number on the wire, its name, its messages, who may call it, and how the
 * metadata server treats it. A number is never used for another call. A name must not change
 * either, because audit records and metrics contain it.
 */
public final class Rpcs {
    private static final List<Rpc<?, ?>> ALL = new ArrayList<>();
    private static final Map<Integer, Rpc<?, ?>> BY_NUMBER = new HashMap<>();

    /** Opens a session on a volume, for a mount or a command. */
    public static final Rpc<OpenSessionRequest, OpenSessionReply> OPEN_SESSION =
            declare(
                    1,
                    "OPEN_SESSION",
                    OpenSessionRequest.class,
                    OpenSessionReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    WAITS_FOR_NODES);

    /** Keeps a session and its leases alive. */
    public static final Rpc<RenewRequest, RenewReply> RENEW =
            declare(
                    2,
                    "RENEW",
                    RenewRequest.class,
                    RenewReply.class,
                    toMetadataServer(CLIENT, PERSON));

    /** Ends a session, and releases its leases and file locks. */
    public static final Rpc<CloseSessionRequest, CloseSessionReply> CLOSE_SESSION =
            declare(
                    3,
                    "CLOSE_SESSION",
                    CloseSessionRequest.class,
                    CloseSessionReply.class,
                    toMetadataServer(CLIENT, PERSON));

    /** Applies a batch of namespace commands, in order and at most once. */
    public static final Rpc<SubmitRequest, SubmitReply> SUBMIT =
            declare(
                    4,
                    "SUBMIT",
                    SubmitRequest.class,
                    SubmitReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Resolves a name in a directory. */
    public static final Rpc<LookupRequest, LookupReply> LOOKUP =
            declare(
                    6,
                    "LOOKUP",
                    LookupRequest.class,
                    LookupReply.class,
                    toMetadataServer(CLIENT, PERSON));

    /** Reads an inode. */
    public static final Rpc<GetInodeRequest, GetInodeReply> GET_INODE =
            declare(
                    7,
                    "GET_INODE",
                    GetInodeRequest.class,
                    GetInodeReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Reads one page of a directory's entries. */
    public static final Rpc<ReadDirectoryRequest, ReadDirectoryReply> READ_DIRECTORY =
            declare(
                    8,
                    "READ_DIRECTORY",
                    ReadDirectoryRequest.class,
                    ReadDirectoryReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Acquires the lease on an inode. Waits for the recall of conflicting leases. */
    public static final Rpc<AcquireLeaseRequest, AcquireLeaseReply> ACQUIRE_LEASE =
            declare(
                    9,
                    "ACQUIRE_LEASE",
                    AcquireLeaseRequest.class,
                    AcquireLeaseReply.class,
                    toMetadataServer(CLIENT, PERSON));

    /** Acquires the leases on several inodes in one round trip. */
    public static final Rpc<AcquireLeasesRequest, AcquireLeasesReply> ACQUIRE_LEASES =
            declare(
                    114,
                    "ACQUIRE_LEASES",
                    AcquireLeasesRequest.class,
                    AcquireLeasesReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Tells a restarted server or a new leader which leases the session still holds. */
    public static final Rpc<ReclaimLeasesRequest, ReclaimLeasesReply> RECLAIM_LEASES =
            declare(
                    115,
                    "RECLAIM_LEASES",
                    ReclaimLeasesRequest.class,
                    ReclaimLeasesReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Tells the server which storage nodes a mount's write-back is waiting for. */
    public static final Rpc<NeededNodesRequest, NeededNodesReply> NEEDED_NODES =
            declare(
                    129,
                    "NEEDED_NODES",
                    NeededNodesRequest.class,
                    NeededNodesReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Begins to resume a suspended session. Waits for recalls. */
    public static final Rpc<ResumeRequest, ResumeReply> BEGIN_RESUME =
            declare(
                    116,
                    "BEGIN_RESUME",
                    ResumeRequest.class,
                    ResumeReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Completes the resumption of a suspended session. */
    public static final Rpc<ResumeRequest, ResumeReply> RESUME =
            declare(
                    117,
                    "RESUME",
                    ResumeRequest.class,
                    ResumeReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Describes the WRITE leases and the pins of a session to the process that continues it. */
    public static final Rpc<TakeOverRequest, TakeOverReply> TAKE_OVER =
            declare(
                    298,
                    "TAKE_OVER",
                    TakeOverRequest.class,
                    TakeOverReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Reserves a session for the spool that its mount has left. */
    public static final Rpc<ClaimSessionRequest, ClaimSessionReply> CLAIM_SESSION =
            declare(
                    299,
                    "CLAIM_SESSION",
                    ClaimSessionRequest.class,
                    ClaimSessionReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Ends another client's session by force. */
    public static final Rpc<EvictSessionRequest, EvictSessionReply> EVICT_SESSION =
            declare(
                    118,
                    "EVICT_SESSION",
                    EvictSessionRequest.class,
                    EvictSessionReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Returns or downgrades a lease. */
    public static final Rpc<ReturnLeaseRequest, ReturnLeaseReply> RETURN_LEASE =
            declare(
                    10,
                    "RETURN_LEASE",
                    ReturnLeaseRequest.class,
                    ReturnLeaseReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Returns or downgrades several leases. */
    public static final Rpc<ReturnLeasesRequest, ReturnLeasesReply> RETURN_LEASES =
            declare(
                    113,
                    "RETURN_LEASES",
                    ReturnLeasesRequest.class,
                    ReturnLeasesReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Gets the replicas, epochs and capabilities of a file's chunks, and allocates new chunks. */
    public static final Rpc<LayoutRequest, LayoutReply> LAYOUT =
            declare(
                    11,
                    "LAYOUT",
                    LayoutRequest.class,
                    LayoutReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    WAITS_FOR_NODES);

    /** Reports that the client has sealed chunks in their new epochs. */
    public static final Rpc<SealedRequest, SealedReply> SEALED =
            declare(
                    12,
                    "SEALED",
                    SealedRequest.class,
                    SealedReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Gets the capacity and usage for statfs(2). */
    public static final Rpc<StatfsRequest, StatfsReply> STATFS =
            declare(
                    13,
                    "STATFS",
                    StatfsRequest.class,
                    StatfsReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Asks a client to return leases. */
    public static final Rpc<RecallRequest, RecallReply> RECALL =
            declare(14, "RECALL", RecallRequest.class, RecallReply.class, toClient());

    /** Creates, describes or lists volumes. The handler checks who may create one. */
    public static final Rpc<VolumeRequest, VolumeReply> VOLUME =
            declare(
                    15,
                    "VOLUME",
                    VolumeRequest.class,
                    VolumeReply.class,
                    toMetadataServer(CLIENT, ADMIN, PERSON));

    /** Gets the state of the cluster, for {@code keelfs status} and the dashboard. */
    public static final Rpc<StatusRequest, StatusReply> STATUS =
            declare(
                    16,
                    "STATUS",
                    StatusRequest.class,
                    StatusReply.class,
                    toMetadataServer(CLIENT, ADMIN),
                    ROUTINE,
                    REPORTS_ON_NODES);

    /** Registers a storage node's store after a start or a reconnection. */
    public static final Rpc<RegisterNodeRequest, RegisterNodeReply> REGISTER_NODE =
            declare(
                    17,
                    "REGISTER_NODE",
                    RegisterNodeRequest.class,
                    RegisterNodeReply.class,
                    toMetadataServer(NODE),
                    ROUTINE);

    /** Reports a storage node's liveness, capacity and disk health. */
    public static final Rpc<HeartbeatRequest, HeartbeatReply> HEARTBEAT =
            declare(
                    18,
                    "HEARTBEAT",
                    HeartbeatRequest.class,
                    HeartbeatReply.class,
                    toMetadataServer(NODE),
                    ROUTINE);

    /**
     * Runs a batch of operations on sectors, with their data as payload. The metadata server uses
     * it to fence and seal chunks.
     */
    public static final Rpc<SectorBatchRequest, SectorBatchReply> SECTORS =
            declare(
                    19,
                    "SECTORS",
                    SectorBatchRequest.class,
                    SectorBatchReply.class,
                    toStorageNode(CLIENT, NODE, METADATA, PERSON));

    /** Deletes replicas. */
    public static final Rpc<DropChunksRequest, DropChunksReply> DROP_CHUNKS =
            declare(
                    20,
                    "DROP_CHUNKS",
                    DropChunksRequest.class,
                    DropChunksReply.class,
                    toStorageNode(METADATA));

    /** Lists the replicas that a storage node has, so that the server can find orphans. */
    public static final Rpc<ChunkReportRequest, ChunkReportReply> CHUNK_REPORT =
            declare(
                    21,
                    "CHUNK_REPORT",
                    ChunkReportRequest.class,
                    ChunkReportReply.class,
                    toMetadataServer(NODE),
                    ROUTINE,
                    ONE_AT_A_TIME);

    /** Acquires, releases or tests file locks. Never waits. */
    public static final Rpc<LockRequest, LockReply> LOCK =
            declare(
                    22,
                    "LOCK",
                    LockRequest.class,
                    LockReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Notifies a client about a file lock that it holds or is waiting for. */
    public static final Rpc<LockNoticeRequest, LockNoticeReply> LOCK_NOTICE =
            declare(23, "LOCK_NOTICE", LockNoticeRequest.class, LockNoticeReply.class, toClient());

    /** Removes a storage node whose store will not come back. */
    public static final Rpc<RemoveNodeRequest, NodeReply> REMOVE_NODE =
            declare(
                    90,
                    "REMOVE_NODE",
                    RemoveNodeRequest.class,
                    NodeReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Tells a storage node to copy, repair or catch up its replica of a chunk. */
    public static final Rpc<MoveChunkRequest, MoveChunkReply> MOVE_CHUNK =
            declare(
                    91,
                    "MOVE_CHUNK",
                    MoveChunkRequest.class,
                    MoveChunkReply.class,
                    toStorageNode(METADATA));

    /** Begins or ends the draining, replacement or maintenance of a storage node. */
    public static final Rpc<ChangeNodeRequest, NodeReply> CHANGE_NODE =
            declare(
                    92,
                    "CHANGE_NODE",
                    ChangeNodeRequest.class,
                    NodeReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Records the rack and host that a storage node claims. */
    public static final Rpc<AcceptNodeRequest, NodeReply> ACCEPT_NODE =
            declare(
                    300,
                    "ACCEPT_NODE",
                    AcceptNodeRequest.class,
                    NodeReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Sets the disk class of a storage node. */
    public static final Rpc<SetNodeClassRequest, NodeReply> SET_NODE_CLASS =
            declare(
                    310,
                    "SET_NODE_CLASS",
                    SetNodeClassRequest.class,
                    NodeReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Pauses or resumes healing, or sets its rate limit. */
    public static final Rpc<HealRequest, HealReply> HEAL =
            declare(95, "HEAL", HealRequest.class, HealReply.class, toMetadataServer(ADMIN));

    /** Starts a consistency check, or gets its next findings. */
    public static final Rpc<FsckRequest, FsckReply> FSCK =
            declare(
                    93,
                    "FSCK",
                    FsckRequest.class,
                    FsckReply.class,
                    toMetadataServer(ADMIN),
                    REPORTS_ON_NODES);

    /** Creates an invitation with which a host can join the cluster. */
    public static final Rpc<InviteRequest, InviteReply> INVITE =
            declare(
                    96,
                    "INVITE",
                    InviteRequest.class,
                    InviteReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Revokes the certificates of a name. */
    public static final Rpc<RevokeRequest, RevokeReply> REVOKE =
            declare(
                    97,
                    "REVOKE",
                    RevokeRequest.class,
                    RevokeReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Renews the caller's certificate. */
    public static final Rpc<RenewCertificateRequest, RenewCertificateReply> RENEW_CERTIFICATE =
            declare(
                    98,
                    "RENEW_CERTIFICATE",
                    RenewCertificateRequest.class,
                    RenewCertificateReply.class,
                    toMetadataServer(CLIENT, NODE, ADMIN, PERSON),
                    ONE_AT_A_TIME);

    /** Lists the issued certificates. */
    public static final Rpc<CertificatesRequest, CertificatesReply> CERTIFICATES =
            declare(
                    99,
                    "CERTIFICATES",
                    CertificatesRequest.class,
                    CertificatesReply.class,
                    toMetadataServer(ADMIN),
                    ROUTINE);

    /** Tells the leader about certificates that were issued on another metadata host. */
    public static final Rpc<RecordCertificatesRequest, RecordCertificatesReply>
            RECORD_CERTIFICATES =
                    declare(
                            100,
                            "RECORD_CERTIFICATES",
                            RecordCertificatesRequest.class,
                            RecordCertificatesReply.class,
                            toMetadataServer(METADATA),
                            ROUTINE);

    /** Gets the server's part of the explanation why a mount's calls are waiting. */
    public static final Rpc<ExplainRequest, ExplainReply> EXPLAIN =
            declare(
                    110,
                    "EXPLAIN",
                    ExplainRequest.class,
                    ExplainReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Gets a login link for the dashboard, or the token for the metrics. */
    public static final Rpc<DashboardRequest, DashboardReply> DASHBOARD =
            declare(
                    111,
                    "DASHBOARD",
                    DashboardRequest.class,
                    DashboardReply.class,
                    toMetadataServer(ADMIN));

    /** Makes the leader send a test alert. */
    public static final Rpc<TestAlertRequest, TestAlertReply> TEST_ALERT =
            declare(
                    119,
                    "TEST_ALERT",
                    TestAlertRequest.class,
                    TestAlertReply.class,
                    toMetadataServer(ADMIN));

    /** Gets diagnostic data from a process. The metadata server also sends it to clients. */
    public static final Rpc<DiagnoseRequest, DiagnoseReply> DIAGNOSE =
            declare(
                    112,
                    "DIAGNOSE",
                    DiagnoseRequest.class,
                    DiagnoseReply.class,
                    toMetadataServer(ADMIN).and(toStorageNode(ADMIN)));

    /** Reads the next piece of a metadata backup. */
    public static final Rpc<BackupRequest, BackupReply> BACKUP =
            declare(
                    130,
                    "BACKUP",
                    BackupRequest.class,
                    BackupReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Confirms or releases the hold that keeps a backup's chunks from being deleted. */
    public static final Rpc<BackupHoldRequest, BackupHoldReply> BACKUP_HOLD =
            declare(
                    132,
                    "BACKUP_HOLD",
                    BackupHoldRequest.class,
                    BackupHoldReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /**
     * Sets the key that encrypts backups. The command uses a metadata server's certificate for it.
     */
    public static final Rpc<SetBackupKeyRequest, SetBackupKeyReply> SET_BACKUP_KEY =
            declare(
                    131,
                    "SET_BACKUP_KEY",
                    SetBackupKeyRequest.class,
                    SetBackupKeyReply.class,
                    toMetadataServer(METADATA),
                    WAITS_FOR_NODES);

    /** Changes users, groups or their roles on volumes. */
    public static final Rpc<ChangePeopleRequest, ChangePeopleReply> CHANGE_PEOPLE =
            declare(
                    140,
                    "CHANGE_PEOPLE",
                    ChangePeopleRequest.class,
                    ChangePeopleReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Lists users and groups. */
    public static final Rpc<ListPeopleRequest, ListPeopleReply> LIST_PEOPLE =
            declare(
                    141,
                    "LIST_PEOPLE",
                    ListPeopleRequest.class,
                    ListPeopleReply.class,
                    toMetadataServer(ADMIN),
                    ROUTINE);

    /** Translates between the names of users and groups and their numeric ids. */
    public static final Rpc<ResolveNamesRequest, ResolveNamesReply> RESOLVE_NAMES =
            declare(
                    142,
                    "RESOLVE_NAMES",
                    ResolveNamesRequest.class,
                    ResolveNamesReply.class,
                    toMetadataServer(CLIENT, ADMIN, PERSON),
                    ROUTINE);

    /** Describes the calling user. */
    public static final Rpc<WhoAmIRequest, WhoAmIReply> WHO_AM_I =
            declare(
                    143,
                    "WHO_AM_I",
                    WhoAmIRequest.class,
                    WhoAmIReply.class,
                    toMetadataServer(PERSON),
                    ROUTINE);

    /** Reads the encrypted keys of a private volume. */
    public static final Rpc<ReadKeysRequest, ReadKeysReply> READ_KEYS =
            declare(
                    180,
                    "READ_KEYS",
                    ReadKeysRequest.class,
                    ReadKeysReply.class,
                    toMetadataServer(PERSON),
                    ROUTINE,
                    WAITS_FOR_NODES);

    /** Changes the members or the keys of a private volume. */
    public static final Rpc<ChangeKeysRequest, ChangeKeysReply> CHANGE_KEYS =
            declare(
                    181,
                    "CHANGE_KEYS",
                    ChangeKeysRequest.class,
                    ChangeKeysReply.class,
                    toMetadataServer(PERSON),
                    ONE_AT_A_TIME,
                    WAITS_FOR_NODES);

    /** Reserves quota headroom for a mount. */
    public static final Rpc<RoomRequest, RoomReply> ROOM =
            declare(
                    190,
                    "ROOM",
                    RoomRequest.class,
                    RoomReply.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE);

    /** Notifies a client that its quota reservations must be refreshed. */
    public static final Rpc<QuotaNoticeRequest, QuotaNoticeReply> QUOTA_NOTICE =
            declare(
                    191,
                    "QUOTA_NOTICE",
                    QuotaNoticeRequest.class,
                    QuotaNoticeReply.class,
                    toClient());

    /** Sets or removes a quota. */
    public static final Rpc<SetQuotaRequest, SetQuotaReply> SET_QUOTA =
            declare(
                    192,
                    "SET_QUOTA",
                    SetQuotaRequest.class,
                    SetQuotaReply.class,
                    toMetadataServer(CLIENT, ADMIN));

    /** Lists quotas with their usage. */
    public static final Rpc<ListQuotasRequest, ListQuotasReply> LIST_QUOTAS =
            declare(
                    193,
                    "LIST_QUOTAS",
                    ListQuotasRequest.class,
                    ListQuotasReply.class,
                    toMetadataServer(ADMIN),
                    ROUTINE);

    /** Gets the capabilities to read an erasure-coded chunk. */
    public static final Rpc<OpenPackRequest, PackGrant> OPEN_PACK =
            declare(
                    220,
                    "OPEN_PACK",
                    OpenPackRequest.class,
                    PackGrant.class,
                    toMetadataServer(CLIENT, PERSON),
                    WAITS_FOR_NODES);

    /** Allocates the fragments of a new erasure-coded chunk. */
    public static final Rpc<BeginPackRequest, PackGrant> BEGIN_PACK =
            declare(
                    221,
                    "BEGIN_PACK",
                    BeginPackRequest.class,
                    PackGrant.class,
                    toMetadataServer(CLIENT, PERSON),
                    ROUTINE,
                    WAITS_FOR_NODES);

    /** Replaces a replicated chunk with its erasure-coded form. */
    public static final Rpc<CommitPackRequest, CommitPackReply> COMMIT_PACK =
            declare(
                    222,
                    "COMMIT_PACK",
                    CommitPackRequest.class,
                    CommitPackReply.class,
                    toMetadataServer(CLIENT, PERSON));

    /** Tells a storage node to rebuild a fragment of an erasure-coded chunk. */
    public static final Rpc<RebuildRequest, RebuildReply> REBUILD =
            declare(
                    230,
                    "REBUILD",
                    RebuildRequest.class,
                    RebuildReply.class,
                    toStorageNode(METADATA));

    /** Gets the state of some replicas, and optionally scrubs them. */
    public static final Rpc<InspectChunksRequest, InspectChunksReply> INSPECT_CHUNKS =
            declare(
                    240,
                    "INSPECT_CHUNKS",
                    InspectChunksRequest.class,
                    InspectChunksReply.class,
                    toStorageNode(METADATA));

    /** Lists the replicas of a storage node, for fsck. */
    public static final Rpc<ListChunksRequest, ListChunksReply> LIST_CHUNKS =
            declare(
                    241,
                    "LIST_CHUNKS",
                    ListChunksRequest.class,
                    ListChunksReply.class,
                    toStorageNode(METADATA));

    /** Creates, deletes or schedules snapshots. */
    public static final Rpc<SnapshotRequest, SnapshotReply> SNAPSHOT =
            declare(
                    250,
                    "SNAPSHOT",
                    SnapshotRequest.class,
                    SnapshotReply.class,
                    toMetadataServer(CLIENT, ADMIN, PERSON),
                    WAITS_FOR_NODES);

    /** Reads or changes the state of a volume's mirror. */
    public static final Rpc<MirrorRequest, MirrorReply> MIRROR =
            declare(
                    254,
                    "MIRROR",
                    MirrorRequest.class,
                    MirrorReply.class,
                    toMetadataServer(CLIENT, ADMIN),
                    WAITS_FOR_NODES);

    /** Lists the snapshots of a volume. */
    public static final Rpc<ListSnapshotsRequest, ListSnapshotsReply> LIST_SNAPSHOTS =
            declare(
                    251,
                    "LIST_SNAPSHOTS",
                    ListSnapshotsRequest.class,
                    ListSnapshotsReply.class,
                    toMetadataServer(CLIENT, ADMIN, PERSON),
                    ONE_AT_A_TIME,
                    ROUTINE);

    /** Asks a client to write back its dirty data before a snapshot. */
    public static final Rpc<SyncMountRequest, SyncMountReply> SYNC_MOUNT =
            declare(252, "SYNC_MOUNT", SyncMountRequest.class, SyncMountReply.class, toClient());

    /** Asks a client to pause its writes while a snapshot is taken. */
    public static final Rpc<YieldRequest, YieldReply> YIELD =
            declare(253, "YIELD", YieldRequest.class, YieldReply.class, toClient());

    /** Reads one page of the differences between two states of a volume. */
    public static final Rpc<DiffRequest, DiffReply> DIFF =
            declare(
                    265,
                    "DIFF",
                    DiffRequest.class,
                    DiffReply.class,
                    toMetadataServer(CLIENT, ADMIN, PERSON),
                    ONE_AT_A_TIME);

    /** Waits for changes in a volume. */
    public static final Rpc<WatchRequest, WatchReply> WATCH =
            declare(
                    266,
                    "WATCH",
                    WatchRequest.class,
                    WatchReply.class,
                    toMetadataServer(CLIENT, ADMIN, PERSON));

    /**
     * Sends the data of a write ahead, as payload. The receiver may relay it to the other replicas.
     */
    public static final Rpc<PushRequest, PushReply> PUSH =
            declare(
                    295,
                    "PUSH",
                    PushRequest.class,
                    PushReply.class,
                    toStorageNode(CLIENT, NODE, PERSON));

    /** Gets the address of one storage node, or of all. */
    public static final Rpc<LocateNodeRequest, LocateNodeReply> LOCATE_NODE =
            declare(
                    296,
                    "LOCATE_NODE",
                    LocateNodeRequest.class,
                    LocateNodeReply.class,
                    toMetadataServer(CLIENT, NODE, METADATA, ADMIN, PERSON),
                    ROUTINE);

    /** Asks whether the servers that the caller needs are upgraded, so that it may be too. */
    public static final Rpc<UpgradeTurnRequest, UpgradeTurnReply> UPGRADE_TURN =
            declare(
                    297,
                    "UPGRADE_TURN",
                    UpgradeTurnRequest.class,
                    UpgradeTurnReply.class,
                    toMetadataServer(CLIENT, NODE, PERSON),
                    ROUTINE);

    /** Reads one page of the audit log. */
    public static final Rpc<AuditReadRequest, AuditReadReply> AUDIT_READ =
            declare(
                    160,
                    "AUDIT_READ",
                    AuditReadRequest.class,
                    AuditReadReply.class,
                    toMetadataServer(ADMIN));

    /** Verifies the hash chain of the audit log. */
    public static final Rpc<AuditVerifyRequest, AuditVerifyReply> AUDIT_VERIFY =
            declare(
                    161,
                    "AUDIT_VERIFY",
                    AuditVerifyRequest.class,
                    AuditVerifyReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Changes the password that encrypts a volume's key. */
    public static final Rpc<VolumePasswdRequest, VolumeChangeReply> VOLUME_PASSWD =
            declare(
                    205,
                    "VOLUME_PASSWD",
                    VolumePasswdRequest.class,
                    VolumeChangeReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Removes a volume. A user may remove only a private volume that they own. */
    public static final Rpc<VolumeRemoveRequest, VolumeChangeReply> VOLUME_REMOVE =
            declare(
                    206,
                    "VOLUME_REMOVE",
                    VolumeRemoveRequest.class,
                    VolumeChangeReply.class,
                    toMetadataServer(ADMIN, PERSON),
                    WAITS_FOR_NODES);

    /** Changes a volume's number of replicas. */
    public static final Rpc<VolumeSetRequest, VolumeChangeReply> VOLUME_SET =
            declare(
                    207,
                    "VOLUME_SET",
                    VolumeSetRequest.class,
                    VolumeChangeReply.class,
                    toMetadataServer(ADMIN),
                    WAITS_FOR_NODES);

    /** Asks any metadata server for the leader and the members of its group. */
    public static final Rpc<FindLeaderRequest, FindLeaderReply> FIND_LEADER =
            declare(
                    120,
                    "FIND_LEADER",
                    FindLeaderRequest.class,
                    FindLeaderReply.class,
                    toMetadataServer(CLIENT, NODE, METADATA, ADMIN, PERSON));

    /** Asks the leader to admit the calling metadata server to the Raft group. */
    public static final Rpc<AddMemberRequest, AddMemberReply> ADD_MEMBER =
            declare(
                    121,
                    "ADD_MEMBER",
                    AddMemberRequest.class,
                    AddMemberReply.class,
                    toMetadataServer(METADATA),
                    ROUTINE);

    /** Removes a metadata server from the Raft group. */
    public static final Rpc<RemoveMemberRequest, RemoveMemberReply> REMOVE_MEMBER =
            declare(
                    122,
                    "REMOVE_MEMBER",
                    RemoveMemberRequest.class,
                    RemoveMemberReply.class,
                    toMetadataServer(ADMIN));

    /** Records whether the cluster is meant to have only one metadata server. */
    public static final Rpc<SingleMetadataRequest, SingleMetadataReply> SINGLE_METADATA =
            declare(
                    133,
                    "SINGLE_METADATA",
                    SingleMetadataRequest.class,
                    SingleMetadataReply.class,
                    toMetadataServer(ADMIN));

    /** Carries a Raft message between metadata servers. */
    public static final Rpc<RaftRequest, RaftReply> RAFT =
            declare(123, "RAFT", RaftRequest.class, RaftReply.class, toRaftPort(METADATA));

    private Rpcs() {}

    /** Returns all calls, in the order of their declarations. */
    public static List<Rpc<?, ?>> all() {
        return Collections.unmodifiableList(ALL);
    }

    /** Returns the call with this number on the wire, or null if this release does not know it. */
    static @Nullable Rpc<?, ?> withNumber(int number) {
        return BY_NUMBER.get(number);
    }

    private static <Q extends Message, R extends Message> Rpc<Q, R> declare(
            int number,
            String name,
            Class<Q> request,
            Class<R> reply,
            AllowedRoles roles,
            Rpc.Trait... traits) {
        var rpc = new Rpc<>(number, name, request, reply, roles, Set.of(traits));
        Invariant.check(BY_NUMBER.put(number, rpc) == null, "two calls have the same number");
        ALL.add(rpc);
        return rpc;
    }
}
