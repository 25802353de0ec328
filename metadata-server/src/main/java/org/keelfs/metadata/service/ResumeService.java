package org.keelfs.metadata.service;

import java.util.List;
import java.util.Map;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.metadata.access.SessionPermissions.Use;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lock.LockDriver;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.transaction.StampTransaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.EarlyChunks;
import org.keelfs.namespace.Suspensions;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.wire.proto.MetadataProto.EvictSessionReply;
import org.keelfs.wire.proto.MetadataProto.EvictSessionRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimedLease;
import org.keelfs.wire.proto.MetadataProto.ResumeReply;
import org.keelfs.wire.proto.MetadataProto.ResumeRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a suspended session resume. While a session is suspended, others may break its leases and
 * locks, so on resumption this class recalls the leases that it needs and decides for each one
 * whether the inode has changed in between. To detect conflicting locks, it also records a
 * suspension epoch on each inode that another session locks (docs/design/suspension.md). Confined
 * to the service's executor.
 */
public final class ResumeService {
    private static final Logger LOG = LoggerFactory.getLogger(ResumeService.class);

    /** Size of the cache of durable epoch stamps. An entry takes about 100 bytes. */
    private static final int STAMPS_MAX = 10_000;

    private final ServiceContext context;
    private final MetadataLog log;
    private final SessionGate gate;
    private final SessionService sessions;
    private final LeaseDriver leases;
    private final LeaseTable table;
    private final LockDriver locks;

    /** The suspension epochs that are known to be durably recorded on locked inodes. */
    private final Map<StampTransaction, Long> durableStamps = BoundedMap.lru(STAMPS_MAX);

    public ResumeService(
            ServiceContext context,
            SessionGate gate,
            SessionService sessions,
            LeaseDriver leases,
            LockDriver locks) {
        this.context = context;
        this.log = context.log();
        this.gate = gate;
        this.sessions = sessions;
        this.leases = leases;
        this.table = leases.table();
        this.locks = locks;
    }

    void addTo(RpcRoutes routes) {
        routes.add(Rpcs.BEGIN_RESUME, this::begin);
        routes.add(Rpcs.RESUME, this::resume);
        routes.add(Rpcs.EVICT_SESSION, this::evict);
    }

    boolean isResuming(Session session) {
        return table.isResuming(session.id());
    }

    private List<InodeId> writable(Session session, ResumeRequest request) {
        List<InodeId> inodes =
                request.getInodesList().stream()
                        .map(InodeId::new)
                        .filter(id -> !id.isInSnapshot())
                        .toList();
        return List.copyOf(gate.allowed(session, inodes, Use.WRITE));
    }

    /**
     * Begins a resumption by recalling the leases that the session needs. Files that it has already
     * lost to a change are skipped, because a recall would gain nothing.
     */
    private void begin(RpcRequest rpc, ResumeRequest request) {
        Session session = sessions.requireOpen(rpc, request.getSession());
        sessions.requireAsked(request.getSession(), request.getServerIncarnation());
        if (isResuming(session)) {
            rpc.reply(begun(session));
            return;
        }
        if (table.isGrace()) {
            throw new RpcException(RpcStatus.BUSY, "mounts have yet to reclaim their leases");
        }
        leases.requireCapacity();
        List<LeaseNeed> needs =
                writable(session, request).stream()
                        .filter(id -> ifBroken(session, id) != LeaseVerdict.LOST)
                        .map(LeaseNeed::write)
                        .toList();
        leases.beginResume(
                session.id(),
                needs,
                new LeaseDriver.CallWaiter() {
                    @Override
                    public void granted(long token, List<LeaseState> states) {
                        rpc.reply(begun(session));
                        if (needs.isEmpty()) {
                            leases.applied(token); // Treated as a command if it needs no lease.
                        }
                    }

                    @Override
                    public void refused() {
                        rpc.fail(RpcStatus.SESSION_GONE, "the session is over");
                    }

                    @Override
                    public RpcRequest call() {
                        return rpc;
                    }
                });
    }

    private ResumeReply begun(Session session) {
        var reply = ResumeReply.newBuilder();
        log.read(tables -> tables.provisionalPinsOf(session.id()))
                .forEach(inode -> reply.addProvisionalPins(inode.value()));
        return reply.build();
    }

    /**
     * Returns the verdict on a lease that was broken during the suspension and is now granted
     * again.
     */
    private LeaseVerdict ifBroken(Session session, InodeId id) {
        long epoch = table.suspendedAt(session.id());
        return log.read(
                tables -> {
                    if (!Suspensions.isChanged(tables, id, epoch)) {
                        return LeaseVerdict.UNCHANGED;
                    }
                    boolean isDirectory =
                            tables.inode(id) instanceof InodeRow row && row.isDirectory();
                    return isDirectory || !Suspensions.isWritten(tables, id, epoch)
                            ? LeaseVerdict.CHANGED
                            : LeaseVerdict.LOST;
                });
    }

    private boolean wasBroken(Session session, LeaseState held) {
        return held.since() >= table.suspendedAt(session.id());
    }

    /**
     * Decides which leases a resuming session keeps. The other holders have returned their leases
     * by now, so all of their changes are already stamped on the inodes.
     */
    void judge(RpcRequest rpc, Session session, ReclaimLeasesRequest request) {
        var reply = ReclaimLeasesReply.newBuilder();
        for (ReclaimedLease claimed : request.getLeasesList()) {
            var id = new InodeId(claimed.getInode());
            LeaseState held = leases.held(session.id(), id);
            LeaseVerdict verdict;
            if (held.mode().covers(claimed.getWrite() ? LeaseMode.WRITE : LeaseMode.READ)) {
                verdict = wasBroken(session, held) ? ifBroken(session, id) : LeaseVerdict.KEPT;
            } else {
                // No other session can know an inode whose creation is still queued in this mount.
                verdict =
                        claimed.getWrite()
                                        && log.read(
                                                tables ->
                                                        EarlyChunks.areAllowed(
                                                                tables, session.id(), id))
                                ? LeaseVerdict.KEPT
                                : LeaseVerdict.LOST;
            }
            if (verdict == LeaseVerdict.LOST) {
                leases.drop(session.id(), id);
            }
            reply.addVerdicts(verdict.ordinal())
                    .addGenerations(verdict == LeaseVerdict.LOST ? 0 : held.generation());
        }
        // The mount discards dirty data based on this reply, so the epoch stamps behind it must be
        // durable.
        CallReplies.send(rpc, log.syncRead().thenApply(_ -> reply.build()));
    }

    /**
     * Whether a resuming session has lost its locks on this inode.
     *
     * @param onlyShared whether all of its locks are shared, in which case other shared locks do
     *     not conflict
     */
    boolean hasLostLocks(Session session, InodeId inode, boolean onlyShared) {
        if (!isResuming(session) || locks.holds(session.id(), inode)) {
            return false;
        }
        long epoch = table.suspendedAt(session.id());
        return log.read(tables -> Suspensions.isLocked(tables, inode, epoch, onlyShared));
    }

    /**
     * Returns true if the inode may be locked now. Otherwise records the latest suspension epoch on
     * the inode, so that a suspended session can detect the conflict later, and runs {@code again}
     * once that is durable.
     */
    boolean isEpochRecordedElse(RpcRequest rpc, InodeId inode, boolean exclusive, Runnable again) {
        var stamping = new StampTransaction(inode, exclusive);
        long stamp = log.read(tables -> tables.counter(Counter.SUSPENDED_AT));
        if (inode.isInSnapshot() || durableStamps.getOrDefault(stamping, 0L) >= stamp) {
            return true;
        }
        var _ =
                log.submit(stamping)
                        .thenCompose(_ -> log.syncRead())
                        .thenRunAsync(
                                () -> {
                                    durableStamps.put(stamping, stamp);
                                    again.run();
                                },
                                context.executor())
                        .exceptionally(
                                failure -> {
                                    CallReplies.fail(rpc, failure);
                                    return null;
                                });
        return false;
    }

    private void resume(RpcRequest rpc, ResumeRequest request) {
        Session session = sessions.requireReclaiming(rpc, request.getSession());
        sessions.requireAsked(request.getSession(), request.getServerIncarnation());
        if (!isResuming(session)) {
            rpc.reply(ResumeReply.getDefaultInstance()); // The first reply was lost.
            return;
        }
        SessionId id = session.id();
        List<InodeId> late =
                writable(session, request).stream()
                        .map(inode -> leases.held(id, inode))
                        .filter(held -> held.mode() == LeaseMode.WRITE && wasBroken(session, held))
                        .map(LeaseState::inode)
                        .toList();
        long nowNs = context.clock().wallNs();
        table.onReclaimsEnded(id);
        locks.resumed(id);
        CallReplies.send(
                rpc,
                log.submitSynced(tables -> Suspensions.resume(tables, id, late, nowNs))
                        .thenApplyAsync(
                                _ -> {
                                    table.onResumed(id, context.clock().nanoTime());
                                    LOG.info(
                                            "Session {} ({}) has resumed",
                                            id,
                                            session.description());
                                    return ResumeReply.getDefaultInstance();
                                },
                                context.executor()));
    }

    /**
     * Evicts a session on request. Only a suspended session can be evicted, because the mount of
     * any other may still be using its leases.
     */
    private void evict(RpcRequest rpc, EvictSessionRequest request) {
        var id = new SessionId(request.getSession());
        var reply = EvictSessionReply.newBuilder();
        if (table.isSuspended(id)) {
            leases.evictNow(id, "at the request of " + rpc.peer().commonName());
        } else if (table.isOpen(id)) {
            table.onWanted(id, context.clock().nanoTime());
            reply.setErrno(Errno.EBUSY.number())
                    .setMessage("session " + id.value() + " is in use: unmount it on its host");
        } else {
            reply.setErrno(Errno.ENOENT.number())
                    .setMessage("there is no session " + id.value() + " (see keelfs session list)");
        }
        CallReplies.send(
                rpc, log.syncRead().thenApplyAsync(_ -> reply.build(), context.executor()));
    }
}
