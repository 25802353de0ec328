package org.keelfs.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * An asynchronous semaphore that bounds the memory used by concurrent seals in a process. A seal
 * settles a chunk's contents at the start of an epoch. If it has to compare timestamps and copy
 * data, it takes up to 8 MiB of heap for an aged chunk, and as much again for data in flight. Seals
 * of identical replicas need no permit. Thread-safe; never blocks.
 */
public final class SealPermits {
    /** Chosen so that the seals with a permit take at most a sixth of the heap. */
    private static final long HEAP_BYTES_PER_PERMIT = 48 << 20;

    /** More seals would only share the same disks. */
    private static final int PERMITS_MAX = 16;

    @GuardedBy("this")
    private final LinkedHashSet<CompletableFuture<Void>> waiting = new LinkedHashSet<>();

    @GuardedBy("this")
    private int free;

    @GuardedBy("this")
    private final Set<CompletableFuture<Void>> slow = new HashSet<>();

    private final int slowMax;

    /** Creates as many permits as the heap allows. */
    public SealPermits() {
        this(PERMITS_MAX);
    }

    /**
     * Creates as many permits as the heap allows, up to the given limit, which must be at least 2.
     */
    public SealPermits(int permitsMax) {
        free = Math.clamp(Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_PERMIT, 2, permitsMax);
        slowMax = free / 2;
    }

    /**
     * Completes when the caller has a permit. Pass the result to {@link #release} once, in any
     * case.
     */
    public synchronized CompletableFuture<Void> acquire() {
        var permit = new CompletableFuture<Void>();
        if (free > 0) {
            free--;
            permit.complete(null);
        } else {
            waiting.add(permit);
        }
        return permit;
    }

    /**
     * Returns whether a slow seal may keep its permit. While others are waiting, slow seals get
     * only half of the permits, because a malicious node can prolong a seal at will.
     */
    public synchronized boolean mayKeep(CompletableFuture<Void> permit) {
        return waiting.isEmpty()
                || slow.contains(permit)
                || (slow.size() < slowMax && slow.add(permit));
    }

    /** Returns a permit. If it has not been granted yet, its future completes as if it had. */
    public void release(CompletableFuture<Void> permit) {
        CompletableFuture<Void> next = permit;
        synchronized (this) {
            slow.remove(permit);
            if (!waiting.remove(permit)) {
                if (waiting.isEmpty()) {
                    free++;
                } else {
                    next = waiting.removeFirst();
                }
            }
        }
        next.complete(null);
    }
}
