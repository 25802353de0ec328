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
import org.keelfs.lease.LeaseHolder;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;

/**
 * The lease on one inode, with the lock that guards it. The event loop takes this lock too, so no
 * thread may wait for anything else while it holds the lock.
 */
final class LeaseEntry implements AutoCloseable {
    /**
     * After a grant that the server marked as contended, the kernel caches nothing of the file for
     * this long.
     */
    private static final long CONTENDED_NS = 5_000_000_000L;

    /** Pause between attempts to return a lease while the nodes or the server do not answer. */
    private static final long RETURN_AGAIN_NS = 500_000_000;

    /** In this time a program takes an answer, also on a busy host. */
    private static final long ANSWER_NS = 1_000_000_000;

    /**
     * The kernel forgets an inode after the program has taken the answer. The kernel may have sent
     * this before it asked for the inode again, so an answer may still be on its way for this long.
     */
    private static final long ANSWER_AFTER_FORGET_NS = 50_000_000;

    /** A program in a loop comes back within this time. */
    private static final long IDLE_NS = Slice.SHORTEST.idleNs();

    private final RankedLock lock = new RankedLock(WaitRank.MONITOR, 0);

    final Condition changed = lock.newCondition();
    final LeaseHolder holder = new LeaseHolder();
    boolean acquiring;

    /** The latest {@link LeaseHolder#returnNumber} that a task has claimed. */
    private long claimedReturn;

    /** Removed from the table. A thread that still has this entry must look the inode up again. */
    boolean forgotten;

    /** A program is expected to use the lease again before this time. */
    private volatile long busyUntilNs = System.nanoTime();

    private volatile long contendedNs;

    /** Until then an answer with attributes may be on its way to a program. */
    private volatile long answeringUntilNs = System.nanoTime();

    /**
     * The kernel may keep attributes, or pages of closed handles. Volatile, because some threads
     * set it without the lock.
     */
    volatile boolean kernelMayKeep;

    /** Mode for new calls, as of the last unlock. Read without the lock. */
    private volatile LeaseMode usable = LeaseMode.NONE;

    private final AtomicLong gaps = new AtomicLong();

    /** How often a suspension has ended the lease. */
    final AtomicInteger breaks = new AtomicInteger();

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
        usable = holder.usable();
        if (holder.mode() == LeaseMode.NONE) {
            gaps.incrementAndGet();
        }
    }

    /** A number that grows between the end of a lease and the next grant. Takes no lock. */
    long gaps() {
        return gaps.get();
    }

    /** Whether programs may see state that is cached under {@code needed}. Takes no lock. */
    boolean covers(LeaseMode needed) {
        return usable.covers(needed);
    }

    /** Whether the kernel may keep cached state. The next recall then empties its caches. */
    boolean tryLetKernelKeep() {
        if (isContended() || !covers(LeaseMode.READ)) {
            return false;
        }
        kernelMayKeep = true;
        // Check again: a recall first ends the cover, and then looks for the mark.
        return tryAnswer();
    }

    /** Whether an answer may tell attributes that the kernel keeps. */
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

    /** Whether a program may still have to take an answer with attributes. */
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

    /** {@link LeaseHolder#tryLook}. */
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
            if (busyUntilNs - System.nanoTime() < IDLE_NS) {
                expectUse(IDLE_NS);
            }
            if (holder.isIdle() || (!kernelIo && holder.isWithoutCalls())) {
                changed.signalAll();
            }
        }
    }

    /**
     * Waits for a change. The caller has the lock, and other threads get it meanwhile.
     *
     * @param leftNs until the deadline of the caller
     * @param maxNs returns after this time even without a change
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

    /** {@link LeaseHolder#endLostReturn}. */
    boolean endLostReturn(long number) {
        try (LeaseEntry _ = lock()) {
            changed.signalAll();
            return holder.endLostReturn(number);
        }
    }

    /**
     * Waits for the end of all calls that use a recalled lease. I/O of the kernel goes on. Returns
     * false when the lease was lost meanwhile.
     */
    boolean awaitEndOfCalls(long number) {
        try (LeaseEntry _ = lock()) {
            while (!holder.isWithoutCalls() && holder.isReturnPending(number)) {
                changed.awaitUninterruptibly();
            }
            return holder.isReturnPending(number);
        }
    }

    /** A program will most likely use the lease again within this time. Takes no lock. */
    void expectUse(long withinNs) {
        busyUntilNs = System.nanoTime() + withinNs;
    }

    /**
     * {@link LeaseHolder#onRecall}. A busy writer may go on for a moment, if the lease goes from
     * writer to writer: a move of the lease costs as much as a hundred small changes. Between a
     * reader and a writer, only an earned slice counts.
     *
     * @param earned {@link TimeSlices#earned}
     */
    boolean onRecall(long generation, LeaseMode keep, @Nullable Slice earned) {
        boolean begins = holder.onRecall(generation, keep);
        if (begins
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
     * Accepts no new use, and waits for the last user. Returns false when the lease was lost
     * meanwhile.
     */
    boolean closeAndAwaitUsers(long number) {
        try (LeaseEntry _ = lock()) {
            if (!holder.isReturnPending(number)) {
                return false;
            }
            holder.beginClosing();
            publish();
            while (!holder.isIdle() && holder.isReturnPending(number)) {
                changed.awaitUninterruptibly();
            }
            return holder.isReturnPending(number);
        }
    }

    long generation() {
        try (LeaseEntry _ = lock()) {
            return holder.generation();
        }
    }

    /**
     * Pauses before the next attempt to return the lease. Returns false when the lease was lost, or
     * the mount ends.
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
     * The server answered a return.
     *
     * @param onReadKept runs before the next use, if READ stays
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
        contendedNs = grant.getContended() ? System.nanoTime() | 1 : 0;
    }

    boolean isContended() {
        return contendedNs != 0 && System.nanoTime() - contendedNs < CONTENDED_NS;
    }
}
