package org.keelfs.metadata.service;

import java.util.Set;
import org.keelfs.base.FsException;
import org.keelfs.base.SerialExecutor;
import org.keelfs.metadata.fsck.Fsck;
import org.keelfs.metadata.join.CertificateService;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lock.LockDriver;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.GetInodeRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.SealedReply;
import org.keelfs.wire.proto.MetadataProto.SealedRequest;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.SyncReply;
import org.keelfs.wire.proto.MetadataProto.SyncRequest;

/**
 * Takes all calls. They run one after another on the service's executor, which owns all state in
 * memory. The transport has already checked the role of the caller.
 */
public final class MetadataService implements RpcHandler {
    /** After a restore only the nodes know that the caller of such an order was revoked. */
    private static final Set<RpcMethod> ORDERS =
            Set.of(
                    RpcMethod.INVITE,
                    RpcMethod.REVOKE,
                    RpcMethod.REMOVE_NODE,
                    RpcMethod.CHANGE_NODE);

    private final SerialExecutor executor;
    private final MetadataLog log;
    private final Sessions sessions;
    private final LeaseDriver leases;
    private final LockDriver locks;
    private final Layouts layouts;
    private final SessionService sessionService;
    private final ReadService reads;
    private final SubmitService submits;
    private final ClusterService cluster;
    private final NodeService nodes;
    private final Fsck fsck;
    private final CertificateService certificates;
    private final LogMarks marks;
    private final ServerDisk disk;
    private final long incarnation;

    public MetadataService(
            SerialExecutor executor,
            MetadataLog log,
            Sessions sessions,
            LeaseDriver leases,
            LockDriver locks,
            Layouts layouts,
            SessionService sessionService,
            ReadService reads,
            SubmitService submits,
            ClusterService cluster,
            NodeService nodes,
            Fsck fsck,
            CertificateService certificates,
            LogMarks marks,
            ServerDisk disk,
            long incarnation) {
        this.executor = executor;
        this.log = log;
        this.sessions = sessions;
        this.leases = leases;
        this.locks = locks;
        this.layouts = layouts;
        this.sessionService = sessionService;
        this.reads = reads;
        this.submits = submits;
        this.cluster = cluster;
        this.nodes = nodes;
        this.fsck = fsck;
        this.certificates = certificates;
        this.marks = marks;
        this.disk = disk;
        this.incarnation = incarnation;
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        Runnable handling = decoded(rpc);
        executor.execute(
                () -> {
                    try {
                        if (ORDERS.contains(rpc.method())) {
                            requireNodesHeard();
                        }
                        handling.run();
                    } catch (RpcException | FsException refused) {
                        CallAnswers.fail(rpc, refused);
                    } catch (RuntimeException bug) {
                        CallAnswers.fail(rpc, bug);
                        // The tables change all or nothing, but leases do not. Only if they are
                        // broken now does the server end: mounts reclaim them after the restart.
                        leases.invariants();
                    }
                });
    }

    /** Decodes a call on the connection's event loop. The returned task runs on the executor. */
    private Runnable decoded(RpcRequest rpc) {
        return switch (rpc.method()) {
            case OPEN_SESSION -> {
                var request = rpc.decode(OpenSessionRequest.parser());
                yield () -> open(rpc, request);
            }
            case RENEW -> {
                var request = rpc.decode(RenewRequest.parser());
                yield () -> sessionService.renew(rpc, renewed(rpc, request), request);
            }
            case CLOSE_SESSION -> {
                var request = rpc.decode(CloseSessionRequest.parser());
                yield () -> {
                    var _ = session(rpc, request.getSession());
                    sessionService.close(rpc, request);
                };
            }
            case SUBMIT -> {
                var request = rpc.decode(SubmitRequest.parser());
                yield () -> submit(rpc, session(rpc, request.getSession()), request);
            }
            case SYNC -> {
                var request = rpc.decode(SyncRequest.parser());
                yield () -> sync(rpc, request);
            }
            case LOOKUP -> {
                var request = rpc.decode(LookupRequest.parser());
                yield () -> reads.lookup(rpc, session(rpc, request.getSession()), request);
            }
            case GET_INODE -> {
                var request = rpc.decode(GetInodeRequest.parser());
                yield () -> reads.getInode(rpc, session(rpc, request.getSession()), request);
            }
            case READ_DIRECTORY -> {
                var request = rpc.decode(ReadDirectoryRequest.parser());
                yield () -> reads.readDirectory(rpc, session(rpc, request.getSession()), request);
            }
            case ACQUIRE_LEASE -> {
                var request = rpc.decode(AcquireLeaseRequest.parser());
                requireAsked(request.getServerIncarnation());
                yield () -> reads.acquire(rpc, session(rpc, request.getSession()), request);
            }
            case RETURN_LEASE -> {
                var request = rpc.decode(ReturnLeaseRequest.parser());
                yield () ->
                        sessionService.returnLease(
                                rpc, session(rpc, request.getSession()), request);
            }
            case RETURN_LEASES -> {
                var request = rpc.decode(ReturnLeasesRequest.parser());
                yield () ->
                        sessionService.returnLeases(
                                rpc, session(rpc, request.getSession()), request);
            }
            case LAYOUT -> {
                var request = rpc.decode(LayoutRequest.parser());
                yield () -> layout(rpc, session(rpc, request.getSession()), request);
            }
            case SEALED -> {
                var request = rpc.decode(SealedRequest.parser());
                yield () -> sealed(rpc, session(rpc, request.getSession()), request);
            }
            case LOCK -> {
                var request = rpc.decode(LockRequest.parser());
                yield () -> lock(rpc, session(rpc, request.getSession()), request);
            }
            case STATFS -> {
                var request = rpc.decode(StatfsRequest.parser());
                yield () -> cluster.statfs(rpc, session(rpc, request.getSession()).volume());
            }
            case VOLUME, STATUS, HEAL, EXPLAIN, DIAGNOSE -> cluster.decoded(rpc);
            case REGISTER_NODE, HEARTBEAT, CHUNK_REPORT, REMOVE_NODE, CHANGE_NODE ->
                    nodes.decoded(rpc);
            case FSCK -> fsck.decoded(rpc);
            case INVITE, REVOKE, CERTIFICATES, RENEW_CERTIFICATE -> certificates.decoded(rpc);
            case RECALL, LOCK_NOTICE, SECTORS, DROP_CHUNKS, MOVE_CHUNK, DASHBOARD ->
                    throw new RpcException(
                            RpcStatus.REFUSED, "a metadata server takes no " + rpc.method());
        };
    }

    /** A renewal over a second connection must not draw the recalls to it. */
    private Session renewed(RpcRequest rpc, RenewRequest request) {
        long id = request.getSession();
        return request.getAside() ? sessions.require(id, rpc.peer()) : session(rpc, id);
    }

    private Session session(RpcRequest rpc, long id) {
        Session session = sessions.require(id, rpc.peer());
        if (!leases.isOpen(session.id())) {
            throw new RpcException(RpcStatus.SESSION_GONE, "session " + id + " is over");
        }
        sessionService.attach(session, rpc.peer());
        return session;
    }

    /**
     * Refuses a call that was sent to an earlier start of this server. This start may not know all
     * that the session did, and a refusal by it would make the mount lose data.
     */
    private void requireAsked(long asked) {
        if (asked != 0 && asked != incarnation) {
            throw new RpcException(RpcStatus.BUSY, "the metadata server has restarted once more");
        }
    }

    private void open(RpcRequest rpc, OpenSessionRequest request) {
        requireNodesHeard();
        sessionService.open(rpc, request);
    }

    /** Only the nodes can tell that the database is an older copy. */
    private void requireNodesHeard() {
        if (!marks.hasHeardMost()) {
            throw new RpcException(
                    RpcStatus.BUSY,
                    "the metadata server has started, and waits for the storage nodes");
        }
    }

    private void submit(RpcRequest rpc, Session session, SubmitRequest request) {
        if (disk.holdsBack(request)) {
            throw new RpcException(RpcStatus.BUSY, "the disk of the metadata server is full");
        }
        submits.submit(rpc, session, request);
    }

    private void sync(RpcRequest rpc, SyncRequest request) {
        if (request.getServerIncarnation() != incarnation) {
            rpc.fail(
                    RpcStatus.BUSY,
                    "the metadata server has restarted: send what was not synced again first");
            return;
        }
        CallAnswers.send(
                rpc,
                log.sync(request.getPosition())
                        .thenApply(
                                synced ->
                                        SyncReply.newBuilder().setSyncedPosition(synced).build()));
    }

    /** A file that a mount has just made may have no row yet. */
    private void lock(RpcRequest rpc, Session session, LockRequest request) {
        var inode = new InodeId(request.getInode());
        if (log.read(t -> NamespaceReads.isOfOtherVolume(t, session.volume(), inode))) {
            throw new RpcException(RpcStatus.REFUSED, inode + " is in another volume");
        }
        locks.request(rpc, session, request);
    }

    private void layout(RpcRequest rpc, Session session, LayoutRequest request) {
        requireNodesHeard();
        var asker = new Layouts.Asker(session.id(), session.volume(), session.subject());
        CallAnswers.send(rpc, layouts.layout(asker, request));
    }

    private void sealed(RpcRequest rpc, Session session, SealedRequest request) {
        CallAnswers.send(
                rpc,
                layouts.sealed(session.id(), new ChunkId(request.getChunk()), request.getEpoch())
                        .thenApply(
                                accepted ->
                                        SealedReply.newBuilder().setAccepted(accepted).build()));
    }
}
