package org.keelfs.rpc;

import static org.keelfs.rpc.Rpc.Trait.ONE_AT_A_TIME;
import static org.keelfs.rpc.Rpc.Trait.REPORTS_ON_NODES;
import static org.keelfs.rpc.Rpc.Trait.ROUTINE;
import static org.keelfs.rpc.Rpc.Trait.WAITS_FOR_NODES;

import com.google.protobuf.Message;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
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
import org.keelfs.wire.proto.MetadataProto.StatfsReply;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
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
import org.keelfs.wire.proto.QuotaProto.QuotaTurnReply;
import org.keelfs.wire.proto.QuotaProto.QuotaTurnRequest;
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
 * All calls with the types of their messages. {@link RpcAuthority} says which role may make each
 * one.
 */
public final class Rpcs {
    private static final Map<RpcMethod, Rpc<?, ?>> ALL = new EnumMap<>(RpcMethod.class);

    /** Client to metadata server. */
    public static final Rpc<OpenSessionRequest, OpenSessionReply> OPEN_SESSION =
            add(
                    RpcMethod.OPEN_SESSION,
                    OpenSessionRequest.class,
                    OpenSessionReply.class,
                    WAITS_FOR_NODES);

    /** Client to metadata server. */
    public static final Rpc<RenewRequest, RenewReply> RENEW =
            add(RpcMethod.RENEW, RenewRequest.class, RenewReply.class);

    /** Client to metadata server. */
    public static final Rpc<CloseSessionRequest, CloseSessionReply> CLOSE_SESSION =
            add(RpcMethod.CLOSE_SESSION, CloseSessionRequest.class, CloseSessionReply.class);

    /** Client to metadata server. */
    public static final Rpc<SubmitRequest, SubmitReply> SUBMIT =
            add(RpcMethod.SUBMIT, SubmitRequest.class, SubmitReply.class, ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<LookupRequest, LookupReply> LOOKUP =
            add(RpcMethod.LOOKUP, LookupRequest.class, LookupReply.class);

    /** Client to metadata server. */
    public static final Rpc<GetInodeRequest, GetInodeReply> GET_INODE =
            add(RpcMethod.GET_INODE, GetInodeRequest.class, GetInodeReply.class, ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<ReadDirectoryRequest, ReadDirectoryReply> READ_DIRECTORY =
            add(
                    RpcMethod.READ_DIRECTORY,
                    ReadDirectoryRequest.class,
                    ReadDirectoryReply.class,
                    ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<AcquireLeaseRequest, AcquireLeaseReply> ACQUIRE_LEASE =
            add(
                    RpcMethod.ACQUIRE_LEASE,
                    AcquireLeaseRequest.class,
                    AcquireLeaseReply.class,
                    ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<AcquireLeasesRequest, AcquireLeasesReply> ACQUIRE_LEASES =
            add(
                    RpcMethod.ACQUIRE_LEASES,
                    AcquireLeasesRequest.class,
                    AcquireLeasesReply.class,
                    ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<ReclaimLeasesRequest, ReclaimLeasesReply> RECLAIM_LEASES =
            add(
                    RpcMethod.RECLAIM_LEASES,
                    ReclaimLeasesRequest.class,
                    ReclaimLeasesReply.class,
                    ROUTINE);

    /** Client to metadata server. Release 0.2.0 refuses it. */
    public static final Rpc<NeededNodesRequest, NeededNodesReply> NEEDED_NODES =
            add(RpcMethod.NEEDED_NODES, NeededNodesRequest.class, NeededNodesReply.class, ROUTINE);

    /** Client to metadata server. Waits for recalls. */
    public static final Rpc<ResumeRequest, ResumeReply> BEGIN_RESUME =
            add(RpcMethod.BEGIN_RESUME, ResumeRequest.class, ResumeReply.class, ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<ResumeRequest, ResumeReply> RESUME =
            add(RpcMethod.RESUME, ResumeRequest.class, ResumeReply.class, ROUTINE);

    /** Admin to metadata server. */
    public static final Rpc<EvictSessionRequest, EvictSessionReply> EVICT_SESSION =
            add(
                    RpcMethod.EVICT_SESSION,
                    EvictSessionRequest.class,
                    EvictSessionReply.class,
                    WAITS_FOR_NODES);

    /** Client to metadata server. */
    public static final Rpc<ReturnLeaseRequest, ReturnLeaseReply> RETURN_LEASE =
            add(RpcMethod.RETURN_LEASE, ReturnLeaseRequest.class, ReturnLeaseReply.class, ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<ReturnLeasesRequest, ReturnLeasesReply> RETURN_LEASES =
            add(
                    RpcMethod.RETURN_LEASES,
                    ReturnLeasesRequest.class,
                    ReturnLeasesReply.class,
                    ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<LayoutRequest, LayoutReply> LAYOUT =
            add(RpcMethod.LAYOUT, LayoutRequest.class, LayoutReply.class, WAITS_FOR_NODES);

    /** Client to metadata server. */
    public static final Rpc<SealedRequest, SealedReply> SEALED =
            add(RpcMethod.SEALED, SealedRequest.class, SealedReply.class, ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<StatfsRequest, StatfsReply> STATFS =
            add(RpcMethod.STATFS, StatfsRequest.class, StatfsReply.class, ROUTINE);

    /** Metadata server to client, on the client's connection. */
    public static final Rpc<RecallRequest, RecallReply> RECALL =
            add(RpcMethod.RECALL, RecallRequest.class, RecallReply.class);

    /** Admin to metadata server. */
    public static final Rpc<VolumeRequest, VolumeReply> VOLUME =
            add(RpcMethod.VOLUME, VolumeRequest.class, VolumeReply.class);

    /** Admin to metadata server. */
    public static final Rpc<StatusRequest, StatusReply> STATUS =
            add(
                    RpcMethod.STATUS,
                    StatusRequest.class,
                    StatusReply.class,
                    ROUTINE,
                    REPORTS_ON_NODES);

    /** Node to metadata server. */
    public static final Rpc<RegisterNodeRequest, RegisterNodeReply> REGISTER_NODE =
            add(
                    RpcMethod.REGISTER_NODE,
                    RegisterNodeRequest.class,
                    RegisterNodeReply.class,
                    ROUTINE);

    /** Node to metadata server. */
    public static final Rpc<HeartbeatRequest, HeartbeatReply> HEARTBEAT =
            add(RpcMethod.HEARTBEAT, HeartbeatRequest.class, HeartbeatReply.class, ROUTINE);

    /** Client or node to node, with payload. */
    public static final Rpc<SectorBatchRequest, SectorBatchReply> SECTORS =
            add(RpcMethod.SECTORS, SectorBatchRequest.class, SectorBatchReply.class);

    /** Metadata server to node. */
    public static final Rpc<DropChunksRequest, DropChunksReply> DROP_CHUNKS =
            add(RpcMethod.DROP_CHUNKS, DropChunksRequest.class, DropChunksReply.class);

    /** Node to metadata server. */
    public static final Rpc<ChunkReportRequest, ChunkReportReply> CHUNK_REPORT =
            add(
                    RpcMethod.CHUNK_REPORT,
                    ChunkReportRequest.class,
                    ChunkReportReply.class,
                    ROUTINE,
                    ONE_AT_A_TIME);

    /** File locks. Never waits. */
    public static final Rpc<LockRequest, LockReply> LOCK =
            add(RpcMethod.LOCK, LockRequest.class, LockReply.class, ROUTINE);

    /** Metadata server to client, on the client's connection. */
    public static final Rpc<LockNoticeRequest, LockNoticeReply> LOCK_NOTICE =
            add(RpcMethod.LOCK_NOTICE, LockNoticeRequest.class, LockNoticeReply.class);

    /** Admin to metadata server. */
    public static final Rpc<RemoveNodeRequest, NodeReply> REMOVE_NODE =
            add(RpcMethod.REMOVE_NODE, RemoveNodeRequest.class, NodeReply.class, WAITS_FOR_NODES);

    /** Metadata server to node. */
    public static final Rpc<MoveChunkRequest, MoveChunkReply> MOVE_CHUNK =
            add(RpcMethod.MOVE_CHUNK, MoveChunkRequest.class, MoveChunkReply.class);

    /** Admin to metadata server. */
    public static final Rpc<ChangeNodeRequest, NodeReply> CHANGE_NODE =
            add(RpcMethod.CHANGE_NODE, ChangeNodeRequest.class, NodeReply.class, WAITS_FOR_NODES);

    /** Admin to metadata server: records the rack and host that a node claims. */
    public static final Rpc<AcceptNodeRequest, NodeReply> ACCEPT_NODE =
            add(RpcMethod.ACCEPT_NODE, AcceptNodeRequest.class, NodeReply.class, WAITS_FOR_NODES);

    /** Admin to metadata server. */
    public static final Rpc<HealRequest, HealReply> HEAL =
            add(RpcMethod.HEAL, HealRequest.class, HealReply.class);

    /** Admin to metadata server. */
    public static final Rpc<FsckRequest, FsckReply> FSCK =
            add(RpcMethod.FSCK, FsckRequest.class, FsckReply.class, REPORTS_ON_NODES);

    /** Admin to metadata server. */
    public static final Rpc<InviteRequest, InviteReply> INVITE =
            add(RpcMethod.INVITE, InviteRequest.class, InviteReply.class, WAITS_FOR_NODES);

    /** Admin to metadata server. */
    public static final Rpc<RevokeRequest, RevokeReply> REVOKE =
            add(RpcMethod.REVOKE, RevokeRequest.class, RevokeReply.class, WAITS_FOR_NODES);

    /** Every role to metadata server. */
    public static final Rpc<RenewCertificateRequest, RenewCertificateReply> RENEW_CERTIFICATE =
            add(
                    RpcMethod.RENEW_CERTIFICATE,
                    RenewCertificateRequest.class,
                    RenewCertificateReply.class,
                    ONE_AT_A_TIME);

    /** Admin to metadata server. */
    public static final Rpc<CertificatesRequest, CertificatesReply> CERTIFICATES =
            add(
                    RpcMethod.CERTIFICATES,
                    CertificatesRequest.class,
                    CertificatesReply.class,
                    ROUTINE);

    /** Metadata server to the leader. */
    public static final Rpc<RecordCertificatesRequest, RecordCertificatesReply>
            RECORD_CERTIFICATES =
                    add(
                            RpcMethod.RECORD_CERTIFICATES,
                            RecordCertificatesRequest.class,
                            RecordCertificatesReply.class,
                            ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<ExplainRequest, ExplainReply> EXPLAIN =
            add(RpcMethod.EXPLAIN, ExplainRequest.class, ExplainReply.class, ROUTINE);

    /** Admin to metadata server. */
    public static final Rpc<DashboardRequest, DashboardReply> DASHBOARD =
            add(RpcMethod.DASHBOARD, DashboardRequest.class, DashboardReply.class);

    /** Admin to server and node, server to client. */
    public static final Rpc<DiagnoseRequest, DiagnoseReply> DIAGNOSE =
            add(RpcMethod.DIAGNOSE, DiagnoseRequest.class, DiagnoseReply.class);

    /** Admin to metadata server. */
    public static final Rpc<BackupRequest, BackupReply> BACKUP =
            add(RpcMethod.BACKUP, BackupRequest.class, BackupReply.class, WAITS_FOR_NODES);

    /** Admin to metadata server. */
    public static final Rpc<BackupHoldRequest, BackupHoldReply> BACKUP_HOLD =
            add(
                    RpcMethod.BACKUP_HOLD,
                    BackupHoldRequest.class,
                    BackupHoldReply.class,
                    WAITS_FOR_NODES);

    /** A command with the certificate of a metadata server, to the leader. */
    public static final Rpc<SetBackupKeyRequest, SetBackupKeyReply> SET_BACKUP_KEY =
            add(
                    RpcMethod.SET_BACKUP_KEY,
                    SetBackupKeyRequest.class,
                    SetBackupKeyReply.class,
                    WAITS_FOR_NODES);

    /** Admin to metadata server. */
    public static final Rpc<ChangePeopleRequest, ChangePeopleReply> CHANGE_PEOPLE =
            add(
                    RpcMethod.CHANGE_PEOPLE,
                    ChangePeopleRequest.class,
                    ChangePeopleReply.class,
                    WAITS_FOR_NODES);

    /** Admin to metadata server. */
    public static final Rpc<ListPeopleRequest, ListPeopleReply> LIST_PEOPLE =
            add(RpcMethod.LIST_PEOPLE, ListPeopleRequest.class, ListPeopleReply.class, ROUTINE);

    /** Client, user or admin to metadata server. */
    public static final Rpc<ResolveNamesRequest, ResolveNamesReply> RESOLVE_NAMES =
            add(
                    RpcMethod.RESOLVE_NAMES,
                    ResolveNamesRequest.class,
                    ResolveNamesReply.class,
                    ROUTINE);

    /** User to metadata server. */
    public static final Rpc<WhoAmIRequest, WhoAmIReply> WHO_AM_I =
            add(RpcMethod.WHO_AM_I, WhoAmIRequest.class, WhoAmIReply.class, ROUTINE);

    /** User to metadata server. */
    public static final Rpc<ReadKeysRequest, ReadKeysReply> READ_KEYS =
            add(
                    RpcMethod.READ_KEYS,
                    ReadKeysRequest.class,
                    ReadKeysReply.class,
                    ROUTINE,
                    WAITS_FOR_NODES);

    /** User to metadata server. */
    public static final Rpc<ChangeKeysRequest, ChangeKeysReply> CHANGE_KEYS =
            add(
                    RpcMethod.CHANGE_KEYS,
                    ChangeKeysRequest.class,
                    ChangeKeysReply.class,
                    ONE_AT_A_TIME,
                    WAITS_FOR_NODES);

    /** Client to metadata server. */
    public static final Rpc<RoomRequest, RoomReply> ROOM =
            add(RpcMethod.ROOM, RoomRequest.class, RoomReply.class, ROUTINE);

    /** Metadata server to client, on the client's connection. */
    public static final Rpc<QuotaNoticeRequest, QuotaNoticeReply> QUOTA_NOTICE =
            add(RpcMethod.QUOTA_NOTICE, QuotaNoticeRequest.class, QuotaNoticeReply.class);

    /** Admin to metadata server. */
    public static final Rpc<SetQuotaRequest, SetQuotaReply> SET_QUOTA =
            add(RpcMethod.SET_QUOTA, SetQuotaRequest.class, SetQuotaReply.class);

    /** Admin to metadata server. */
    public static final Rpc<ListQuotasRequest, ListQuotasReply> LIST_QUOTAS =
            add(RpcMethod.LIST_QUOTAS, ListQuotasRequest.class, ListQuotasReply.class, ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<QuotaTurnRequest, QuotaTurnReply> QUOTA_TURN =
            add(RpcMethod.QUOTA_TURN, QuotaTurnRequest.class, QuotaTurnReply.class, ROUTINE);

    /** Client to metadata server. */
    public static final Rpc<OpenPackRequest, PackGrant> OPEN_PACK =
            add(RpcMethod.OPEN_PACK, OpenPackRequest.class, PackGrant.class, WAITS_FOR_NODES);

    /** Client to metadata server. */
    public static final Rpc<BeginPackRequest, PackGrant> BEGIN_PACK =
            add(
                    RpcMethod.BEGIN_PACK,
                    BeginPackRequest.class,
                    PackGrant.class,
                    ROUTINE,
                    WAITS_FOR_NODES);

    /** Client to metadata server. */
    public static final Rpc<CommitPackRequest, CommitPackReply> COMMIT_PACK =
            add(RpcMethod.COMMIT_PACK, CommitPackRequest.class, CommitPackReply.class);

    /** Metadata server to node. */
    public static final Rpc<RebuildRequest, RebuildReply> REBUILD =
            add(RpcMethod.REBUILD, RebuildRequest.class, RebuildReply.class);

    /** Metadata server to node. */
    public static final Rpc<InspectChunksRequest, InspectChunksReply> INSPECT_CHUNKS =
            add(RpcMethod.INSPECT_CHUNKS, InspectChunksRequest.class, InspectChunksReply.class);

    /** Metadata server to node. */
    public static final Rpc<ListChunksRequest, ListChunksReply> LIST_CHUNKS =
            add(RpcMethod.LIST_CHUNKS, ListChunksRequest.class, ListChunksReply.class);

    /** Client to metadata server. */
    public static final Rpc<SnapshotRequest, SnapshotReply> SNAPSHOT =
            add(RpcMethod.SNAPSHOT, SnapshotRequest.class, SnapshotReply.class, WAITS_FOR_NODES);

    /** Client to metadata server. */
    public static final Rpc<ListSnapshotsRequest, ListSnapshotsReply> LIST_SNAPSHOTS =
            add(
                    RpcMethod.LIST_SNAPSHOTS,
                    ListSnapshotsRequest.class,
                    ListSnapshotsReply.class,
                    ONE_AT_A_TIME,
                    ROUTINE);

    /** Metadata server to client, on the client's connection. */
    public static final Rpc<SyncMountRequest, SyncMountReply> SYNC_MOUNT =
            add(RpcMethod.SYNC_MOUNT, SyncMountRequest.class, SyncMountReply.class);

    /** Metadata server to client, on the client's connection. */
    public static final Rpc<YieldRequest, YieldReply> YIELD =
            add(RpcMethod.YIELD, YieldRequest.class, YieldReply.class);

    /** Client to metadata server. */
    public static final Rpc<DiffRequest, DiffReply> DIFF =
            add(RpcMethod.DIFF, DiffRequest.class, DiffReply.class, ONE_AT_A_TIME);

    /** Client to metadata server. */
    public static final Rpc<WatchRequest, WatchReply> WATCH =
            add(RpcMethod.WATCH, WatchRequest.class, WatchReply.class);

    /** Client or node to node, with payload. */
    public static final Rpc<PushRequest, PushReply> PUSH =
            add(RpcMethod.PUSH, PushRequest.class, PushReply.class);

    /** Any role to metadata server: the address of one storage node, or of all. */
    public static final Rpc<LocateNodeRequest, LocateNodeReply> LOCATE_NODE =
            add(RpcMethod.LOCATE_NODE, LocateNodeRequest.class, LocateNodeReply.class, ROUTINE);

    /** Admin to metadata server. */
    public static final Rpc<AuditReadRequest, AuditReadReply> AUDIT_READ =
            add(RpcMethod.AUDIT_READ, AuditReadRequest.class, AuditReadReply.class);

    /** Admin to metadata server. */
    public static final Rpc<AuditVerifyRequest, AuditVerifyReply> AUDIT_VERIFY =
            add(
                    RpcMethod.AUDIT_VERIFY,
                    AuditVerifyRequest.class,
                    AuditVerifyReply.class,
                    WAITS_FOR_NODES);

    /** Admin to metadata server. */
    public static final Rpc<VolumePasswdRequest, VolumeChangeReply> VOLUME_PASSWD =
            add(
                    RpcMethod.VOLUME_PASSWD,
                    VolumePasswdRequest.class,
                    VolumeChangeReply.class,
                    WAITS_FOR_NODES);

    /** Admin, or the owner of a private volume. */
    public static final Rpc<VolumeRemoveRequest, VolumeChangeReply> VOLUME_REMOVE =
            add(
                    RpcMethod.VOLUME_REMOVE,
                    VolumeRemoveRequest.class,
                    VolumeChangeReply.class,
                    WAITS_FOR_NODES);

    /** Admin to metadata server. */
    public static final Rpc<VolumeSetRequest, VolumeChangeReply> VOLUME_SET =
            add(
                    RpcMethod.VOLUME_SET,
                    VolumeSetRequest.class,
                    VolumeChangeReply.class,
                    WAITS_FOR_NODES);

    /** Every role to any metadata server. */
    public static final Rpc<FindLeaderRequest, FindLeaderReply> FIND_LEADER =
            add(RpcMethod.FIND_LEADER, FindLeaderRequest.class, FindLeaderReply.class);

    /** New metadata server to the leader. */
    public static final Rpc<AddMemberRequest, AddMemberReply> ADD_MEMBER =
            add(RpcMethod.ADD_MEMBER, AddMemberRequest.class, AddMemberReply.class, ROUTINE);

    /** Admin to metadata server. */
    public static final Rpc<RemoveMemberRequest, RemoveMemberReply> REMOVE_MEMBER =
            add(RpcMethod.REMOVE_MEMBER, RemoveMemberRequest.class, RemoveMemberReply.class);

    /** Between metadata servers, at their Raft ports. */
    public static final Rpc<RaftRequest, RaftReply> RAFT =
            add(RpcMethod.RAFT, RaftRequest.class, RaftReply.class);

    private Rpcs() {}

    /** The call that has this method. */
    public static Rpc<?, ?> of(RpcMethod method) {
        return Objects.requireNonNull(ALL.get(method));
    }

    private static <Q extends Message, R extends Message> Rpc<Q, R> add(
            RpcMethod method, Class<Q> request, Class<R> reply, Rpc.Trait... traits) {
        var rpc = new Rpc<>(method, request, reply, Set.of(traits));
        ALL.put(method, rpc);
        return rpc;
    }
}
