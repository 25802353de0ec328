package org.keelfs.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Limits the seals of a process that compare timestamps and carry bytes. Each takes up to 8 MiB of
 * heap for an aged chunk, and as much for bytes in flight. Seals of equal replicas need no permit.
 * Thread-safe; never blocks.
 */
public final class SealPermits {
    /** So these seals take a sixth of the heap at most. */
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

    /** As many permits as the heap allows. */
    public SealPermits() {
        this(PERMITS_MAX);
    }

    /** The same with a lower limit, of at least 2. */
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
     * Whether a slow seal may keep its permit. While others wait, slow seals get half of the
     * permits: a malicious node can prolong a seal at will.
     */
    public synchronized boolean mayKeep(CompletableFuture<Void> permit) {
        return waiting.isEmpty()
                || slow.contains(permit)
                || (slow.size() < slowMax && slow.add(permit));
    }

    /** Gives a permit back. A wait for it ends as if it had come. */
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
