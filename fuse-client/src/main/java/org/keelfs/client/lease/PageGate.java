package org.keelfs.client.lease;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;

/**
 * Lets a recall drop the pages of a file that applications fill again as fast as the kernel drops
 * them. A page that outlived the lease would be stale, and a store into it would undo the writes of
 * other hosts.
 *
 * <p>The recall cannot just hold all fills back, because each keeps its pages locked, and an
 * invalidation of those pages waits for it. So it drops one range at a time. A fill within a range
 * that has yet to be dropped passes, and its own range is dropped later. Any other fill waits, and
 * gets its data under the next lease. Thread-safe.
 */
public final class PageGate {
    /** A waiting fill may occupy the place in the kernel's queue that another one needs. */
    private static final long WAIT_NS = 1_000_000_000L;

    /** Bytes of the file, from {@code offset} to before {@code end}. */
    record Range(long offset, long end) {
        static final Range ALL = new Range(0, Long.MAX_VALUE);

        /** As {@link KernelCache#invalidateData} takes it. */
        long length() {
            return equals(ALL) ? 0 : end - offset;
        }

        boolean overlaps(Range other) {
            return offset < other.end && other.offset < end;
        }
    }

    /** The recall of a lost lease may still be running when the next one begins. */
    private final ReentrantLock turn = new ReentrantLock();

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition opened = lock.newCondition();

    /** The ranges that may have pages. The first is being dropped. Empty while the gate is open. */
    private final Deque<Range> filled = new ArrayDeque<>();

    private volatile boolean isClosed;

    /** Called before a request that puts these bytes into the kernel's cache uses the lease. */
    public void pass(Call call, long offset, int length) {
        if (!isClosed) {
            return;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        var range = new Range(offset, offset + length);
        lock.lock();
        try {
            long leftNs = WAIT_NS;
            while (isClosed && leftNs > 0 && filled.stream().noneMatch(range::overlaps)) {
                leftNs = opened.awaitNanos(leftNs);
            }
            if (isClosed && length > 0) {
                filled.addLast(range);
            }
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted during a lease recall", e);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Drops ranges until the kernel has no page left.
     *
     * @param closeLease ends the use of the lease, before any further fill passes; must not wait
     */
    void dropAll(Consumer<Range> drop, Runnable closeLease) {
        turn.lock();
        lock.lock();
        try {
            isClosed = true;
            filled.add(Range.ALL);
            for (; !filled.isEmpty(); filled.removeFirst()) {
                Range next = filled.getFirst();
                lock.unlock();
                try {
                    drop.accept(next);
                } finally {
                    lock.lock();
                }
            }
            closeLease.run();
        } finally {
            isClosed = false;
            filled.clear();
            opened.signalAll();
            lock.unlock();
            turn.unlock();
        }
    }
}
