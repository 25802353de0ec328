package org.keelfs.metadata.service;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.base.Clock;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.gc.RemovalDriver;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lock.LockDriver;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.MissedWriteTracker;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.snapshot.DeviceFences;
import org.keelfs.metadata.transaction.EndSessionTransaction;
import org.keelfs.metadata.transaction.SuspendTransaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.Evicted;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.RecallRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the decisions of the lease table: sends lease recalls to mounts, and suspends or
 * evicts sessions. A suspension or an eviction is made durable in the log before the session's
 * leases and locks can go to others. Confined to the service's executor.
 */
public final class SessionEnds implements LeaseDriver.Port {
    private static final Logger LOG = LoggerFactory.getLogger(SessionEnds.class);

    /**
     * A mount pins a file 5 to 6 s after open(2), so a file with a lease younger than this may be
     * open without a pin. Older leases get no provisional pin, because a sleeping host would
     * otherwise retain the space of every file that it has ever listed.
     */
    private static final long RECENT_LEASE_NS = 10_000_000_000L;

    private final ThrottledLog limited =
            new ThrottledLog(System::nanoTime, TimeUnit.SECONDS.toNanos(5), LOG::warn);
    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final Epochs epochs;
    private final RecallExtensions excuses;
    private final Sessions sessions;
    private final LeaseTable table;
    private final LockDriver locks;
    private final RemovalDriver removals;
    private final MissedWriteTracker missedWrites;
    private final DeviceFences devices;
    private final Map<SessionId, CompletableFuture<Void>> ending = new HashMap<>();

    /*
     * Sessions whose process has exited, as shown by another process now holding the mount's lock.
     * Nothing is left that could send a late write, so their chunks need no fencing. Otherwise,
     * removing the files of a killed mount would cost a round of promises for each chunk.
     */
    private final Set<SessionId> replaced = new HashSet<>();
    private boolean anyEvicted;

    public SessionEnds(
            ServiceContext context,
            Epochs epochs,
            RecallExtensions excuses,
            Sessions sessions,
            LeaseTable table,
            LockDriver locks,
            RemovalDriver removals,
            MissedWriteTracker missedWrites,
            DeviceFences devices) {
        this.devices = devices;
        this.missedWrites = missedWrites;
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.epochs = epochs;
        this.excuses = excuses;
        this.sessions = sessions;
        this.table = table;
        this.locks = locks;
        this.removals = removals;
        this.anyEvicted = log.read(Evicted::isAny);
    }

    /**
     * Records the writes that storage nodes have missed, which a mount reports with a renewal or
     * when it closes its session.
     */
    CompletableFuture<Long> onMissedWrites(Session session, MountReport report) {
        return missedWrites.onReport(
                session.privileges().role() == VolumeRole.READER
                        ? MountReport.getDefaultInstance()
                        : report);
    }

    /** Handles a closed connection. The mounts that used it may be dead. */
    void onClosed(RpcPeer peer) {
        sessions.budgets()
                .runNow(
                        peer.commonName(),
                        () -> missedWrites.onUnresponsive(sessions.detach(peer)));
    }

    /** Whether any session has ever been evicted whose process may still write. */
    boolean isAnyEvicted() {
        return anyEvicted;
    }

    /**
     * Evicts the sessions of a mount that has started again, unless they have ended. The returned
     * future completes when their ends are recorded.
     */
    CompletableFuture<Void> replace(List<Session> before, LeaseDriver leases) {
        List<CompletableFuture<Void>> gone = new ArrayList<>();
        for (Session old : before) {
            if (sessions.find(old.id()) == null) {
                continue;
            }
            // The process of a session that is already ending may still be alive.
            if (table.isActive(old.id())) {
                replaced.add(old.id());
            }
            gone.add(ending.computeIfAbsent(old.id(), _ -> new CompletableFuture<>()));
            leases.evictNow(old.id(), "its mount has started again");
        }
        return CompletableFuture.allOf(gone.toArray(CompletableFuture<?>[]::new));
    }

    /**
     * Cleans up after the end of a session has been recorded.
     *
     * @param freeLeases releases the session's leases to other sessions
     */
    void onEnded(SessionId id, Runnable freeLeases) {
        sessions.remove(id);
        removals.onSessionEnded(id);
        freeLeases.run();
        locks.sessionEnded(id);
    }

    // ---- callbacks of the lease driver ----

    @Override
    public void recall(SessionId holder, List<LeaseDriver.Recalled> recalls) {
        Session session = sessions.find(holder);
        RpcPeer peer = session == null ? null : session.peer();
        if (peer == null) {
            return; // The recall is sent again when the mount connects.
        }
        for (int from = 0; from < recalls.size(); from += MessageLimits.RECALLS_MAX) {
            RecallRequest.Builder request = RecallRequest.newBuilder().setSession(holder.value());
            int end = Math.min(recalls.size(), from + MessageLimits.RECALLS_MAX);
            for (LeaseDriver.Recalled recalled : recalls.subList(from, end)) {
                if (recalled.object() instanceof Leasable.Locks) {
                    locks.recall(holder, recalled.object(), recalled.generation(), recalled.keep());
                    continue;
                }
                request.addRecalls(
                        Recall.newBuilder()
                                .setInode(recalled.object().inode().value())
                                .setGeneration(recalled.generation())
                                .setKeep(Wire.encode(recalled.keep())));
            }
            // The mount responds by returning the lease. If it does not, the lease table repeats
            // the recall.
            if (request.getRecallsCount() > 0) {
                peer.tell(Rpcs.RECALL, request.build());
            }
        }
    }

    @Override
    public boolean excuses(SessionId id, InodeId inode, boolean progressed, long waitedNs) {
        return sessions.find(id) instanceof Session session
                && excuses.hold(session, inode, progressed, waitedNs);
    }

    @Override
    public void suspend(SessionId id, String why, Consumer<LeaseDriver.RecordedSuspension> done) {
        Session session = sessions.find(id);
        LOG.warn(
                "Session {} ({}) is suspended: {}",
                id,
                session == null ? "gone" : session.description(),
                why);
        missedWrites.onEvicted(id, session != null && session.peer() != null);
        anyEvicted = true;
        if (session != null) {
            session.activity().onSuspended();
        }
        long _ = epochs.draw(); // The first epoch of a term is the incarnation of the server.
        long fresh = epochs.draw();
        List<InodeId> maybeOpen =
                table.recentlyGranted(id, RECENT_LEASE_NS, MessageLimits.PROVISIONAL_PINS_MAX);
        long nowMs = clock.wallNs() / 1_000_000;
        var _ =
                log.submitSynced(new SuspendTransaction(id, fresh, nowMs, maybeOpen))
                        .whenCompleteAsync(
                                (epoch, failure) -> {
                                    if (failure != null) {
                                        LOG.error(
                                                "The suspension of session {} is not recorded",
                                                id,
                                                failure);
                                    } else if (sessions.find(id) instanceof Session open) {
                                        devices.fenceAfter(open);
                                        locks.suspended(id);
                                        done.accept(
                                                new LeaseDriver.RecordedSuspension(epoch, fresh));
                                    }
                                },
                                executor);
    }

    @Override
    public void evict(SessionId id, String why, Runnable done) {
        Session session = sessions.find(id);
        limited.say(
                session == null ? id : session.subject(), "Session " + id + " is evicted: " + why);
        missedWrites.onEvicted(id, session != null && session.peer() != null);
        boolean dead = replaced.remove(id);
        anyEvicted |= !dead;
        var _ =
                log.submitSynced(new EndSessionTransaction(id, !dead))
                        .whenCompleteAsync(
                                (_, failure) -> {
                                    if (failure != null) {
                                        LOG.error(
                                                "The end of session {} is not recorded",
                                                id,
                                                failure);
                                        return;
                                    }
                                    if (session != null) {
                                        devices.fenceAfter(session);
                                    }
                                    onEnded(id, done);
                                    CompletableFuture<Void> waiting = ending.remove(id);
                                    if (waiting != null) {
                                        waiting.complete(null);
                                    }
                                },
                                executor);
    }
}
