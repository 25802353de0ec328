package org.keelfs.client.activity;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.keelfs.metrics.Latencies;
import org.keelfs.metrics.LatencyHistogram;

/**
 * Counts the operations of applications on a mount, with their latencies and bytes, both in total
 * and per application thread. Thread-safe; counting one operation costs about 0.1 µs.
 */
public final class Activity {
    /**
     * The kinds of operations that are reported separately. A MountReport lists them in this order.
     */
    public enum Kind {
        READ,
        WRITE,
        /** fsync(2) and fdatasync(2). */
        FSYNC,
        /** Metadata operations: lookup, create, rename, stat and the like. */
        METADATA
    }

    /** Threads to remember, about 300 bytes each. */
    private static final int THREADS_MAX = 4_096;

    /** Above {@link #THREADS_MAX}, threads that were idle for this time are forgotten. */
    private static final long IDLE_NS = TimeUnit.SECONDS.toNanos(30);

    /** The counters of one application thread. */
    private static final class ThreadCounters {
        final LongAdder operations = new LongAdder();
        final LongAdder readBytes = new LongAdder();
        final LongAdder writtenBytes = new LongAdder();
        volatile long lastNs;
    }

    /** The operations of a thread since its first one. */
    public record Done(int thread, long operations, long readBytes, long writtenBytes) {}

    private final Supplier<List<WaitingCall>> underWay;
    private final Map<Kind, LatencyHistogram> latencies;
    private final LongAdder readBytes = new LongAdder();
    private final LongAdder writtenBytes = new LongAdder();
    private final ConcurrentHashMap<Integer, ThreadCounters> threads = new ConcurrentHashMap<>();

    /**
     * @param underWay supplies the operations that are currently blocked
     */
    public Activity(Supplier<List<WaitingCall>> underWay) {
        this.underWay = underWay;
        this.latencies =
                Map.of(
                        Kind.READ, new LatencyHistogram(),
                        Kind.WRITE, new LatencyHistogram(),
                        Kind.FSYNC, new LatencyHistogram(),
                        Kind.METADATA, new LatencyHistogram());
    }

    /**
     * Counts a completed operation.
     *
     * @param bytes the bytes read or written, or 0 for the other kinds
     * @param sinceNs the {@link System#nanoTime} at which it began
     */
    public void done(Kind kind, int thread, long bytes, long sinceNs) {
        long nowNs = System.nanoTime();
        histogram(kind).add(nowNs - sinceNs);
        ThreadCounters use = threads.get(thread);
        if (use == null) {
            use = newThread(thread, nowNs);
        }
        use.lastNs = nowNs;
        use.operations.increment();
        if (kind == Kind.READ) {
            readBytes.add(bytes);
            use.readBytes.add(bytes);
        } else if (kind == Kind.WRITE) {
            writtenBytes.add(bytes);
            use.writtenBytes.add(bytes);
        }
    }

    private ThreadCounters newThread(int thread, long nowNs) {
        if (threads.size() >= THREADS_MAX) {
            threads.values().removeIf(use -> nowNs - use.lastNs > IDLE_NS);
        }
        var use = new ThreadCounters();
        // If too many threads are busy, new ones are not tracked.
        return threads.size() >= THREADS_MAX ? use : threads.computeIfAbsent(thread, _ -> use);
    }

    private LatencyHistogram histogram(Kind kind) {
        return java.util.Objects.requireNonNull(latencies.get(kind));
    }

    /** The latencies of the completed operations. */
    public Latencies latencies(Kind kind) {
        return histogram(kind).read();
    }

    /** The bytes of the completed reads or writes, or 0 for the other kinds. */
    public long bytes(Kind kind) {
        return switch (kind) {
            case READ -> readBytes.sum();
            case WRITE -> writtenBytes.sum();
            case FSYNC, METADATA -> 0;
        };
    }

    /** The counters of each application thread. */
    public Stream<Done> threads() {
        return threads.entrySet().stream()
                .map(
                        entry -> {
                            ThreadCounters use = entry.getValue();
                            return new Done(
                                    entry.getKey(),
                                    use.operations.sum(),
                                    use.readBytes.sum(),
                                    use.writtenBytes.sum());
                        });
    }

    /** The operations that are currently blocked. */
    public List<WaitingCall> underWay() {
        return underWay.get();
    }
}
