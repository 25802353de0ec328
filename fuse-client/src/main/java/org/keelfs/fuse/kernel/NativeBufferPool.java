package org.keelfs.fuse.kernel;

import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A limited number of buffers of one size. Thread-safe. Give each taken buffer back once. */
final class NativeBufferPool {
    private final int capacity;
    private final Semaphore permits;
    private final ConcurrentLinkedDeque<NativeBuffer> idle = new ConcurrentLinkedDeque<>();

    NativeBufferPool(int capacity, int buffersMax) {
        this.capacity = capacity;
        this.permits = new Semaphore(buffersMax);
    }

    /** Waits for a free buffer. Only for threads that may wait. */
    NativeBuffer take() {
        permits.acquireUninterruptibly();
        return idleOrNew();
    }

    /** Waits for a free buffer for this many milliseconds. Returns null without one. */
    @Nullable NativeBuffer take(long timeoutMs) {
        try {
            return permits.tryAcquire(timeoutMs, TimeUnit.MILLISECONDS) ? idleOrNew() : null;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return null;
        }
    }

    /** A buffer without waiting, or null when all are taken. */
    @Nullable NativeBuffer maybeTake() {
        return permits.tryAcquire() ? idleOrNew() : null;
    }

    void give(NativeBuffer buffer) {
        idle.push(buffer);
        permits.release();
    }

    private NativeBuffer idleOrNew() {
        NativeBuffer buffer = idle.poll();
        return buffer != null ? buffer : new NativeBuffer(capacity);
    }
}
