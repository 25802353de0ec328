package org.keelfs.client.lease;

import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.RankedLock;
import org.keelfs.base.WaitRank;
import org.keelfs.client.lease.TimeSlices.Slice;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lease.LeaseHolder;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;

/**
 * The mount's lease on one inode. It wraps the {@link LeaseHolder} state machine with a lock and a
 * condition, so that threads can wait for a grant or for the lease's users to finish. The event
 * loop takes this lock too, so no thread may wait for anything else while it holds the lock.
 */
final class LeaseEntry implements AutoCloseable {
    /**
     * After a grant that the server marked as contended, the kernel caches nothing of the file for
     * this long.
     */
    private static final long CONTENDED_NS = 5_000_000_000L;

    /**
     * Delay between attempts to return a lease while the storage nodes or the server do not
     * respond.
     */
    private static final long RETURN_AGAIN_NS = 500_000_000;

    /** Time within which a process receives a reply, even on a busy host. */
    private static final long ANSWER_NS = 1_000_000_000;

    /**
     * How long a reply may still be in flight after a FORGET. The kernel forgets an inode only
     * after the process has received the reply, but it may have sent the FORGET before it looked up
     * the inode again.
     */
    private static final long ANSWER_AFTER_FORGET_NS = 50_000_000;

    /** An application in a loop makes its next call within this time. */
    private static final long IDLE_NS = Slice.SHORTEST.idleNs();

    private final RankedLock lock = new RankedLock(WaitRank.MONITOR, 0);

    final Condition changed = lock.newCondition();
    final LeaseHolder holder = new LeaseHolder();
    boolean acquiring;

    /** The latest {@link LeaseHolder#returnNumber} that a task has claimed. */
    private long claimedReturn;

    /** Removed from the table. A thread that still has this entry must look the inode up again. */
    boolean forgotten;

    /** An application is expected to use the lease again before this time. */
    private volatile long busyUntilNs = System.nanoTime();

    private volatile long contendedNs;

    /** Until this time, a reply with attributes may be in flight to an application. */
    private volatile long answeringUntilNs = System.nanoTime();

    /**
     * The kernel may keep attributes, or pages of closed handles. Volatile, because some threads
     * set it without the lock.
     */
    volatile boolean kernelMayKeep;

    /** Mode for new calls, as of the last unlock. Read without the lock. */
    private volatile LeaseMode usable = LeaseMode.NONE;

    private final AtomicLong gaps = new AtomicLong();

    /** The value of {@link #gaps} at the latest open(2), or -1 before the first. */
    private final AtomicLong gapsAtOpen = new AtomicLong(-1);

    /** Number of times that a suspension of the session has broken the lease. */
    final AtomicInteger breaks = new AtomicInteger();

    private final RecordedLease recorded;

    LeaseEntry(InodeId inode, MountRecord record) {
        this.recorded = new RecordedLease(inode, record);
    }

    /** Locks this entry, until {@link #close}. */
    LeaseEntry lock() {
        lock.lock();
        return this;
    }

    /** Unlocks, and publishes the mode to threads that read without the lock. */
    @Override
    public void close() {
        publish();
        lock.unlock();
    }

    private void publish() {
        recorded.update(holder);
        usable = holder.usable();
        if (holder.mode() == LeaseMode.NONE) {
            gaps.incrementAndGet();
        }
    }

    /**
     * Returns a counter that increases between the loss or return of a lease and the next grant.
     * Takes no lock.
     */
    long gaps() {
        return gaps.get();
    }

    /** Notes an open(2), and returns whether it is the first under the current lease. */
    boolean onOpen() {
        long now = gaps.get();
        return gapsAtOpen.getAndSet(now) != now;
    }

    /**
     * Returns whether applications may see state that is cached under {@code needed}. Takes no
     * lock.
     */
    boolean covers(LeaseMode needed) {
        return usable.covers(needed);
    }

    /**
     * Returns whether the kernel may cache the inode's state. If so, the next recall invalidates
     * the kernel's caches.
     */
    boolean tryLetKernelKeep() {
        if (isContended() || !covers(LeaseMode.READ)) {
            return false;
        }
        kernelMayKeep = true;
        // Check again, because a recall first makes the lease unusable and then reads
        // kernelMayKeep.
        return tryAnswer();
    }

    /**
     * Records that a reply is about to be sent, and returns whether the kernel may cache its
     * attributes.
     */
    boolean tryAnswer() {
        answeringUntilNs = System.nanoTime() + ANSWER_NS;
        return covers(LeaseMode.READ);
    }

    /** FORGET: the kernel does not know the inode any more. */
    void onForgotten() {
        long soonNs = System.nanoTime() + ANSWER_AFTER_FORGET_NS;
        if (answeringUntilNs - soonNs > 0) {
            answeringUntilNs = soonNs;
        }
    }

    /** Returns whether a reply with attributes may still be in flight to an application. */
    boolean mayBeAnswering() {
        return System.nanoTime() - answeringUntilNs < 0;
    }

    /** Whether a thread waits for a change. The caller has the lock. */
    boolean isAwaited() {
        return lock.hasWaiters(changed);
    }

    /** Uses the lease if its mode is enough, else returns null. */
    @Nullable LeaseUse tryUse(LeaseMode needed, boolean kernelIo) {
        if (!holder.tryUse(needed, kernelIo)) {
            return null;
        }
        return kernelIo ? this::endIo : this::endCall;
    }

    /** Uses the lease if its mode is enough, or is DIRECT and the options accept that. */
    @Nullable LeaseUse tryUse(LeaseMode needed, boolean kernelIo, LeaseOptions options) {
        boolean direct = options.acceptsDirect() && holder.tryUse(LeaseMode.DIRECT, false);
        return direct ? new DirectUse() : tryUse(needed, kernelIo);
    }

    private final class DirectUse implements LeaseUse {
        @Override
        public boolean isDirect() {
            return true;
        }

        @Override
        public void close() {
            endCall();
        }
    }

    /**
     * Starts a brief read of cached state, or returns null if {@link LeaseHolder#tryLook} refuses
     * it.
     */
    @Nullable LeaseUse tryLook(LeaseMode needed) {
        return holder.tryLook(needed) ? this::endIo : null;
    }

    private void endCall() {
        endUse(false);
    }

    private void endIo() {
        endUse(true);
    }

    private void endUse(boolean kernelIo) {
        try (LeaseEntry _ = lock()) {
            holder.endUse(kernelIo);
            busyUntilNs = System.nanoTime() + IDLE_NS;
            if (holder.isIdle() || (!kernelIo && holder.isWithoutCalls())) {
                changed.signalAll();
            }
        }
    }

    /**
     * Waits for the entry to change. The caller holds the lock, which is released during the wait.
     *
     * @param leftNs time until the caller's deadline
     * @param maxNs time after which this method returns even without a change
     */
    @SuppressWarnings("WaitNotInLoop") // the loop is the caller's
    void awaitChange(long leftNs, long maxNs, InodeId inode) {
        publish();
        try {
            if (leftNs <= 0) {
                throw new FsException(Errno.EIO, inode + ": no lease within the deadline");
            }
            boolean _ = changed.await(Math.min(leftNs, maxNs), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted while waiting for a lease");
        }
    }

    long ioWhileRecalled() {
        try (LeaseEntry _ = lock()) {
            return holder.ioWhileRecalled();
        }
    }

    /**
     * Makes the calling task the only one that runs the current return. A task can start so late
     * that its lease is lost, and the next lease is recalled with a task of its own.
     *
     * @return the {@link LeaseHolder#returnNumber}, or 0 when the task has nothing to do
     */
    long claimReturn() {
        try (LeaseEntry _ = lock()) {
            long number = holder.returnNumber();
            if (number == claimedReturn || !holder.isReturnPending(number)) {
                return 0;
            }
            claimedReturn = number;
            return number;
        }
    }

    /** Calls {@link LeaseHolder#endLostReturn} under the lock, and wakes waiting threads. */
    boolean endLostReturn(long number) {
        try (LeaseEntry _ = lock()) {
            changed.signalAll();
            return holder.endLostReturn(number);
        }
    }

    /**
     * Waits until all calls that use a recalled lease have finished. Kernel I/O may continue.
     * Returns false if the lease was lost in the meantime.
     */
    boolean awaitEndOfCalls(long number) {
        try (LeaseEntry _ = lock()) {
            while (!holder.isWithoutCalls() && holder.isReturnPending(number)) {
                changed.awaitUninterruptibly();
            }
            return holder.isReturnPending(number);
        }
    }

    /**
     * Passes a recall to {@link LeaseHolder#onRecall}. If the lease passes from one writer to
     * another, a busy writer may keep it a little longer, because a transfer costs as much as a
     * hundred small changes. Between a reader and a writer, the lease is kept only if {@code
     * earned} allows it.
     *
     * @param earned the result of {@link TimeSlices#earned}
     */
    boolean onRecall(long generation, LeaseMode keep, @Nullable Slice earned) {
        boolean begins = holder.onRecall(generation, keep);
        if (begins
                && !holder.mode().isShared()
                && (earned == null
                        ? keep == LeaseMode.NONE
                                && holder.mode() == LeaseMode.WRITE
                                && isContended()
                        : holder.mode() != LeaseMode.NONE)
                && isBusy(Objects.requireNonNullElse(earned, Slice.SHORTEST))) {
            holder.beginLastTimeSlice();
        }
        return begins;
    }

    private boolean isBusy(Slice slice) {
        return !holder.isIdle() || System.nanoTime() - busyUntilNs < slice.idleNs() - IDLE_NS;
    }

    /** Waits until the writer pauses, or its time slice is over. */
    void awaitEndOfTimeSlice(@Nullable Slice earned) {
        Slice slice = Objects.requireNonNullElse(earned, Slice.SHORTEST);
        long beganNs = System.nanoTime();
        while (true) {
            try (LeaseEntry _ = lock()) {
                if (!holder.isInLastTimeSlice()
                        || !isBusy(slice)
                        || System.nanoTime() - beganNs >= slice.lengthNs()) {
                    holder.endTimeSlice();
                    return;
                }
            }
            LockSupport.parkNanos(Math.max(IDLE_NS, slice.idleNs() / 4));
        }
    }

    /**
     * Refuses new uses of the lease, and waits for the last user to finish. Returns false if the
     * lease was lost in the meantime.
     */
    boolean closeAndAwaitUsers(long number) {
        try (LeaseEntry _ = lock()) {
            refuseUses(number);
            while (!holder.isIdle() && holder.isReturnPending(number)) {
                changed.awaitUninterruptibly();
            }
            return holder.isReturnPending(number);
        }
    }

    /** Refuses new uses of the lease, unless this return is over. */
    void refuseUses(long number) {
        try (LeaseEntry _ = lock()) {
            if (holder.isReturnPending(number)) {
                holder.beginClosing();
                publish();
            }
        }
    }

    /** Closes the lease unless {@link #ioWhileRecalled} differs, and returns whether it did. */
    boolean closeIfIoIs(long number, long expected) {
        try (LeaseEntry _ = lock()) {
            if (holder.ioWhileRecalled() != expected) {
                return false;
            }
            refuseUses(number);
            return true;
        }
    }

    long generation() {
        try (LeaseEntry _ = lock()) {
            return holder.generation();
        }
    }

    /**
     * Pauses before the next attempt to return the lease. Returns false if the lease was lost or
     * the mount is shutting down.
     */
    boolean awaitNextReturn(long number) {
        try (LeaseEntry _ = lock()) {
            long leftNs = RETURN_AGAIN_NS;
            while (leftNs > 0 && holder.isReturnPending(number)) {
                leftNs = changed.awaitNanos(leftNs);
            }
            return holder.isReturnPending(number);
        } catch (InterruptedException e) {
            return false;
        }
    }

    /**
     * Drops the lease on a new inode that the server did not grant. Returns false when there is
     * none.
     */
    boolean loseUngranted() {
        try (LeaseEntry _ = lock()) {
            boolean made = holder.isGrantPending();
            if (made) {
                holder.onLost();
                changed.signalAll();
            }
            return made;
        }
    }

    /**
     * Applies the server's reply to a return.
     *
     * @param onReadKept runs before the next use if the mount keeps a READ lease
     * @return whether the lease was still being returned
     */
    boolean onReturned(long generation, LeaseGrant left, Runnable onReadKept) {
        try (LeaseEntry _ = lock()) {
            boolean returned =
                    holder.onReturned(
                            generation, WireModes.fromWire(left.getMode()), left.getGeneration());
            if (returned && holder.mode() == LeaseMode.READ) {
                onReadKept.run();
            }
            changed.signalAll();
            return returned;
        }
    }

    void noteContended(LeaseGrant grant) {
        boolean contended = grant.getContended() || holder.mode() == LeaseMode.DIRECT;
        contendedNs = contended ? System.nanoTime() | 1 : 0;
    }

    boolean isContended() {
        return contendedNs != 0 && System.nanoTime() - contendedNs < CONTENDED_NS;
    }
}
