package org.keelfs.client.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;

/**
 * Allocates memory pages for cached sectors. If no page is free, it evicts clean sectors that have
 * not been used recently. Thread-safe.
 */
final class CleanCache {
    /*
     * Eviction uses CLOCK over blocks [1]: a hand cycles through the blocks and spares each one
     * that was used since its last visit. This approximates LRU, and a hit touches no shared
     * state. The hand skips a block whose file is locked, because the caller may hold another
     * file's lock, and waiting would require a lock order.
     *
     * [1] Corbato: A paging experiment with the Multics system, 1968.
     */

    /** The pause between attempts while every page is dirty or in flight. */
    private static final long RETRY_NS = 1_000_000;

    /** The most pages by which one {@link #resize} shrinks the cache, which is 16 MiB. */
    private static final int SHRINK_FRAMES_MAX = 4_096;

    private final PagePool pool;

    @GuardedBy("this")
    private final ArrayDeque<PageBlock> clock = new ArrayDeque<>();

    CleanCache(PagePool pool) {
        this.pool = pool;
    }

    /** Adds a block to the clock. The caller holds its file's lock. */
    void add(PageBlock block) {
        if (block.queued) {
            return;
        }
        block.queued = true;
        putBack(block);
    }

    /** Allocates this many pages, or returns null if they are not available now. */
    @Nullable PageList tryTake(int count) {
        var list = new PageList(count);
        for (int attempt = 0; attempt < 3; attempt++) {
            if (pool.take(list.frames, count)) {
                list.count = count;
                return list;
            }
            evict(count);
        }
        return null;
    }

    /** Allocates this many pages, waiting if necessary. Throws EIO at the deadline. */
    PageList take(int count, long deadlineNs) {
        for (; ; ) {
            PageList list = tryTake(count);
            if (list != null) {
                return list;
            }
            if (System.nanoTime() - deadlineNs >= 0) {
                throw new FsException(Errno.EIO, "no space for " + Plural.of(count, "sector"));
            }
            if (Thread.currentThread().isInterrupted()) {
                throw new FsException(Errno.EINTR, "interrupted while waiting for memory");
            }
            LockSupport.parkNanos(RETRY_NS);
        }
    }

    void give(PageList list) {
        pool.give(list.frames, 0, list.count);
        list.count = 0;
    }

    /**
     * Removes dropped blocks from the clock, because each keeps its file in memory. It also limits
     * the number of blocks that hold only zeros and therefore have no pages.
     */
    void bound() {
        int surplus = forgetDropped() - pool.pagesMax();
        if (surplus > 0) {
            var freed = new PageList(PageBlock.SECTORS);
            for (int left = 2 * surplus; left > 0; left--) {
                sweep(freed);
            }
            give(freed);
        }
    }

    /**
     * Changes the number of pages that may occupy memory. The limit falls by at most {@link
     * #SHRINK_FRAMES_MAX} per call, so that callers of {@link #take} need not wait for a long
     * eviction.
     */
    void resize(int frames) {
        int limit = Math.max(frames, pool.residentCount() - SHRINK_FRAMES_MAX);
        int surplus = pool.usedCount() - limit;
        if (surplus > 0) {
            evict(surplus);
        }
        pool.limit(limit);
    }

    /** Returns the number of blocks that are left. */
    private synchronized int forgetDropped() {
        clock.removeIf(PageBlock::isDropped);
        return clock.size();
    }

    synchronized int size() {
        return clock.size();
    }

    private void evict(int count) {
        var freed = new PageList(count + PageBlock.SECTORS);
        // Make up to two rounds: the first clears the reference bits, and the second evicts pages.
        for (int left = 2 * size(); left > 0 && freed.count < count; left--) {
            sweep(freed);
        }
        give(freed);
    }

    /** Moves the hand by one block. */
    private void sweep(PageList freed) {
        PageBlock block = poll();
        if (block == null) {
            return;
        }
        FilePages file = block.file;
        if (!file.lock.tryLock()) {
            putBack(block);
            return;
        }
        try {
            if (block.referenced) {
                block.referenced = false;
            } else {
                file.dropIn(block, block.present & ~block.dirty, freed);
            }
            block.queued = !block.isEmpty();
            if (block.queued) {
                putBack(block);
            }
        } finally {
            file.lock.unlock();
        }
    }

    private synchronized @Nullable PageBlock poll() {
        return clock.pollFirst();
    }

    private synchronized void putBack(PageBlock block) {
        clock.addLast(block);
    }
}
