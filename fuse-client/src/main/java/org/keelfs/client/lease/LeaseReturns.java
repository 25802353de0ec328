package org.keelfs.client.lease;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.client.meta.CarriedReturn;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.model.InodeId;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Returns leases to the metadata server when it recalls them (DESIGN, "Leases"), and reclaims them
 * after a server restart. Each recall runs as a separate task, which waits for the lease's users,
 * invalidates the kernel's caches, flushes the inode and sends the return. The users of a lease
 * never wait for another lease, so these waits cannot form a cycle. No lock is held while waiting.
 */
public final class LeaseReturns {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseReturns.class);

    /** Maximum number of leases that are returned concurrently at an unmount. */
    private static final int LAST_RETURNS_MAX = 256;

    /** How long an unmount waits for an unresponsive server. */
    private static final long LAST_ANSWER_S = 5;

    private final MetadataSession session;
    private final ReturnQueue queue;
    private final LeaseEntries entries;
    private final TimeSlices slices;
    private final KernelCache kernel;
    private final RecallTarget target;

    /**
     * Set at unmount. A lease that cannot be returned from then on is released with the session.
     */
    private volatile boolean ending;

    /**
     * The recalls that wait for the end of a takeover, or null. Guarded by this object's monitor.
     */
    private @Nullable List<Recall> postponed;

    /** Sends the request that returns a lease, like {@link ReturnQueue#send}. */
    private interface Sender {
        ReturnLeaseReply send(ReturnLeaseRequest request, Consumer<ReturnLeaseReply> onArrival);
    }

    /**
     * Creates the recall handler of a mount.
     *
     * @param target flushes the files
     */
    public LeaseReturns(
            MetadataSession session, Leases leases, KernelCache kernel, RecallTarget target) {
        this.session = session;
        this.queue = new ReturnQueue(session);
        this.entries = leases.entries;
        this.slices = leases.slices;
        this.kernel = kernel;
        this.target = target;
    }

    /** Postpones all recalls until {@link #endPostponing}. */
    public synchronized void postponeRecalls() {
        postponed = new ArrayList<>();
    }

    /** Begins the returns for the recalls so far. */
    public synchronized void endPostponing() {
        List<Recall> recalls = Objects.requireNonNullElse(postponed, List.of());
        postponed = null;
        onRecalls(recalls);
    }

    /** The server recalls leases. On the event loop. */
    public synchronized void onRecalls(List<Recall> recalls) {
        if (postponed != null) {
            // The server repeats its recalls, so those of a long wait need not all be kept.
            recalls.stream()
                    .limit(MessageLimits.RECALLS_MAX - postponed.size())
                    .forEach(postponed::add);
            return;
        }
        var leaving = new LinkedHashMap<InodeId, LeaseEntry>();
        for (Recall recall : recalls) {
            InodeId inode = new InodeId(recall.getInode());
            try (LeaseEntry entry = entries.locked(inode)) {
                LeaseMode keep = WireModes.fromWire(recall.getKeep());
                if (entry.onRecall(
                        recall.getGeneration(),
                        keep,
                        slices.earned(inode, keep, System.nanoTime()))) {
                    leaving.put(inode, entry);
                }
            }
        }
        if (leaving.size() > 1) {
            session.execute(() -> giveBackTogether(leaving));
            session.execute(target::beforeMoreRecalls);
        } else {
            leaving.forEach((inode, entry) -> session.execute(() -> giveBack(inode, entry)));
        }
    }

    private void giveBackTogether(Map<InodeId, LeaseEntry> leaving) {
        try {
            target.beforeReturns(leaving.keySet());
        } finally {
            var recalled = new CountDownLatch(leaving.size());
            leaving.forEach(
                    (inode, entry) ->
                            session.execute(() -> giveBack(inode, entry, queued(recalled))));
        }
    }

    /**
     * Reclaims all leases from a restarted server within its grace period. Uses that have already
     * begun continue.
     */
    public void reclaimAll(RestartedServer server) {
        dropShared();
        new LeaseReclaim(session, entries, this, server).run();
    }

    /**
     * Gives up all leases in a shared mode, as a restart of the server and a suspension require.
     * Calls that are using one notice this through {@link Leases#watchHeld}. Never waits.
     */
    public void dropShared() {
        for (var each : entries.all().entrySet()) {
            try (LeaseEntry entry = each.getValue().lock()) {
                if (entry.holder.mode().isShared()) {
                    entry.holder.onBroken();
                    entry.changed.signalAll();
                    session.execute(() -> target.onDropped(each.getKey()));
                }
            }
        }
    }

    /** Begins to return a DIRECT lease that the mount no longer needs. Never waits. */
    public void giveBackDirect(InodeId inode) {
        if (entries.get(inode) instanceof LeaseEntry entry
                && beginReturn(entry, LeaseMode.DIRECT)) {
            session.execute(() -> giveBack(inode, entry));
        }
    }

    /**
     * Begins to return a WRITE lease that other mounts keep recalling, before the next recall.
     * Never waits.
     *
     * @return null if the mount has no such lease
     */
    public synchronized @Nullable CarriedReturn giveBackContended(InodeId inode) {
        if (postponed != null
                || session.leasesLeftNs() == 0
                || !(entries.get(inode) instanceof LeaseEntry entry)
                || !entry.isContended()
                || !beginReturn(entry, LeaseMode.WRITE)) {
            return null;
        }
        var carried = new CarriedReturn();
        Sender sender =
                (request, onArrival) ->
                        carried.send(request, onArrival) instanceof ReturnLeaseReply reply
                                ? reply
                                : queue.send(request, new CountDownLatch(1), onArrival);
        session.execute(() -> giveBack(inode, entry, sender));
        return carried;
    }

    private static boolean beginReturn(LeaseEntry entry, LeaseMode ifHeld) {
        try (LeaseEntry _ = entry.lock()) {
            return entry.holder.mode() == ifHeld && entry.holder.giveBack();
        }
    }

    /**
     * Asks the server for its verdict on each lease after a suspension ({@link
     * LeaseReclaim#judge}).
     */
    public Map<InodeId, LeaseVerdict> judgeAll(RestartedServer server, Collection<InodeId> queued) {
        return new LeaseReclaim(session, entries, this, server).judge(queued);
    }

    /** The server granted no lease on an inode that this mount created: drops all state of it. */
    public void onGrantMissing(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        if (entry == null || !entry.loseUngranted()) {
            return; // The inode was removed here, or the lease was lost with the session.
        }
        LOG.error("{}: the server gave no lease on a new inode", inode);
        onLost(inode);
    }

    /** The server refuses a lease that this mount has used. Never waits. */
    void onLost(InodeId inode) {
        target.onLost(inode);
        session.execute(() -> kernel.invalidateData(inode, 0, 0));
    }

    /** Runs all steps of a recall (DESIGN, "A lease recall"). */
    void giveBack(InodeId inode, LeaseEntry entry) {
        giveBack(inode, entry, queued(new CountDownLatch(1)));
    }

    private Sender queued(CountDownLatch recalled) {
        return (request, onArrival) -> queue.send(request, recalled, onArrival);
    }

    /** Runs a recall, unless another task has already claimed it. */
    private void giveBack(InodeId inode, LeaseEntry entry, Sender sender) {
        long number = entry.claimReturn();
        if (number == 0) {
            return;
        }
        try {
            runReturn(inode, entry, number, sender);
        } finally {
            if (entry.endLostReturn(number)) {
                session.execute(() -> giveBack(inode, entry));
            }
        }
    }

    /** Runs the steps of a return. If the lease is lost, it stops after the current step. */
    private void runReturn(InodeId inode, LeaseEntry entry, long number, Sender sender) {
        LeaseMode held = entry.holder.mode();
        entry.awaitEndOfTimeSlice(slices.earned(inode, entry.holder.keep(), System.nanoTime()));
        if (held.covers(LeaseMode.READ) && !target.mayBeDirectory(inode)) {
            slices.onReturning(inode, System.nanoTime());
        }
        // A call may be opening the file for writing. READ must not stay in that case.
        if (!entry.awaitEndOfCalls(number)) {
            return;
        }
        LeaseMode keep = target.modeToKeep(inode, entry.holder.keep());
        if (held.covers(LeaseMode.READ)) {
            KernelInvalidation.run(kernel, target, inode, entry, number, keep);
        }
        // A later lease may be recalled by now, and has a task of its own.
        if (!entry.closeAndAwaitUsers(number)) {
            return;
        }
        // Retry until the server replies, because only the server can terminate a session.
        ReturnLeaseRequest.Builder request = null;
        Level level = Level.WARN;
        do {
            if (request == null) {
                request = prepared(inode, held, keep, entry.generation(), level);
                level = Level.DEBUG;
            }
            if (request != null && trySendReturn(inode, entry, number, request, sender)) {
                maybeForget(inode, entry);
                return;
            }
        } while (!ending && entry.awaitNextReturn(number));
    }

    /**
     * Flushes the inode and builds the request that returns its lease. Returns null if the storage
     * nodes or the server did not respond, or if dirty data is waiting for free space.
     */
    private ReturnLeaseRequest.@Nullable Builder prepared(
            InodeId inode, LeaseMode held, LeaseMode keep, long generation, Level ofFailure) {
        try {
            var request =
                    ReturnLeaseRequest.newBuilder()
                            .setInode(inode.value())
                            .setGeneration(generation)
                            .setKeep(WireModes.toWire(keep));
            target.beforeReturn(inode, held, keep, request);
            return request;
        } catch (FsException e) {
            LOG.atLevel(ofFailure)
                    .log("{}: the lease cannot be returned yet: {}", inode, e.getMessage());
            return null;
        }
    }

    /**
     * Sends the return, and reports whether the server has taken the lease back. A retry reuses the
     * request, because the writes with an unknown outcome were known only when the request was
     * built.
     */
    private boolean trySendReturn(
            InodeId inode,
            LeaseEntry entry,
            long number,
            ReturnLeaseRequest.Builder request,
            Sender sender) {
        try (LeaseEntry _ = entry.lock()) {
            if (!entry.holder.isReturnPending(number)) {
                return false;
            }
            entry.holder.onReturnSent(WireModes.fromWire(request.getKeep()));
            request.setGeneration(entry.holder.generation());
        }
        ReturnLeaseRequest sent = request.build();
        var taken = new AtomicBoolean();
        try {
            LeaseGrant left =
                    sender.send(sent, reply -> taken.set(onReturned(inode, entry, sent, reply)))
                            .getLease();
            boolean lessThanAsked =
                    WireModes.fromWire(request.getKeep()) != LeaseMode.NONE
                            && !WireModes.fromWire(left.getMode()).covers(LeaseMode.READ);
            if (lessThanAsked) {
                target.forget(inode);
                session.execute(() -> target.onDropped(inode));
            }
        } catch (FsException e) {
            LOG.warn("{}: the lease cannot be returned yet: {}", inode, e.getMessage());
        }
        return taken.get();
    }

    private boolean onReturned(
            InodeId inode, LeaseEntry entry, ReturnLeaseRequest request, ReturnLeaseReply reply) {
        LeaseGrant left = reply.getLease();
        slices.onReturned(inode, System.nanoTime());
        if (WireModes.fromWire(left.getMode()).covers(WireModes.fromWire(request.getKeep()))) {
            // The server leaves more than was asked if the return was sent twice, and a grant in
            // between was lost. The mount goes on with the mode of its request, as the kernel still
            // has those pages.
            left = left.toBuilder().setMode(request.getKeep()).build();
        }
        return entry.onReturned(request.getGeneration(), left, () -> target.onReadKept(inode));
    }

    private void maybeForget(InodeId inode, LeaseEntry entry) {
        try (LeaseEntry _ = entry.lock()) {
            entries.maybeForget(inode, entry);
        }
    }

    /**
     * Returns all WRITE and DIRECT leases at unmount, and waits until that is done. If the server
     * does not respond, the remaining leases are released with the session.
     */
    public void giveBackAll() {
        ending = true;
        int left = giveBackEach();
        if (left > 0) {
            LOG.warn(
                    "The server is unreachable: {} with the session",
                    Plural.of(left, "lease ends", "leases end"));
        }
    }

    /**
     * Returns the WRITE and DIRECT leases, and waits until that is done or has made no progress for
     * {@value #LAST_ANSWER_S} s.
     *
     * @return the number of leases that were not dealt with
     */
    private int giveBackEach() {
        var leaving = new ConcurrentLinkedQueue<>(entries.all().entrySet());
        int left = leaving.size();
        var done = new Semaphore(0);
        for (int i = 0; i < Math.min(left, LAST_RETURNS_MAX); i++) {
            session.execute(() -> giveBackEach(leaving, done));
        }
        try {
            while (left > 0 && done.tryAcquire(LAST_ANSWER_S, TimeUnit.SECONDS)) {
                left--;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        leaving.clear();
        return left;
    }

    private void giveBackEach(Queue<Map.Entry<InodeId, LeaseEntry>> leaving, Semaphore done) {
        for (var next = leaving.poll(); next != null; next = leaving.poll()) {
            try {
                LeaseMode mode = next.getValue().holder.mode();
                if ((mode == LeaseMode.WRITE || mode == LeaseMode.DIRECT)
                        && beginReturn(next.getValue(), mode)) {
                    giveBack(next.getKey(), next.getValue());
                }
            } finally {
                done.release();
            }
        }
    }
}
