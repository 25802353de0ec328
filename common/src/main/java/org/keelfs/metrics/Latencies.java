package org.keelfs.metrics;

import java.util.List;
import java.util.stream.LongStream;

/** Durations in buckets, as a {@link LatencyHistogram} counted them. Immutable. */
public final class Latencies {
    /** The first bucket ends at 16 µs, the last but one at 69 s, and the last is open. */
    public static final int BUCKETS = 24;

    /** Bits of the first bucket's end, nanoseconds. */
    private static final int FIRST_BITS = 14;

    public static final Latencies NONE = new Latencies(new long[BUCKETS], 0);

    private final long[] counts;
    private final long sumNs;

    Latencies(long[] counts, long sumNs) {
        this.counts = counts;
        this.sumNs = sumNs;
    }

    /** Reads {@link #counts} of another process. Missing buckets are empty. */
    public static Latencies of(List<Long> counts, long sumNs) {
        var read = new long[BUCKETS];
        for (int i = 0; i < Math.min(BUCKETS, counts.size()); i++) {
            read[i] = counts.get(i);
        }
        return new Latencies(read, sumNs);
    }

    static int bucket(long ns) {
        int bits = Long.SIZE - Long.numberOfLeadingZeros(Math.max(0, ns));
        return Math.clamp(bits - FIRST_BITS, 0, BUCKETS - 1);
    }

    /** End of a bucket, nanoseconds. */
    static long endNs(int bucket) {
        return 1L << (FIRST_BITS + bucket);
    }

    /** Number of durations in each bucket. */
    public List<Long> counts() {
        return LongStream.of(counts).boxed().toList();
    }

    /** Number of durations. */
    public long count() {
        return LongStream.of(counts).sum();
    }

    /** All durations together. */
    public long sumNs() {
        return sumNs;
    }

    /**
     * Returns the counts added since {@code before}, or all counts if the histogram was reset in
     * between.
     */
    public Latencies since(Latencies before) {
        var more = new long[BUCKETS];
        for (int i = 0; i < BUCKETS; i++) {
            more[i] = counts[i] - before.counts[i];
            if (more[i] < 0) {
                return this;
            }
        }
        return new Latencies(more, sumNs - before.sumNs);
    }

    public Latencies plus(Latencies other) {
        var both = new long[BUCKETS];
        for (int i = 0; i < BUCKETS; i++) {
            both[i] = counts[i] + other.counts[i];
        }
        return new Latencies(both, sumNs + other.sumNs);
    }

    /**
     * A quantile of the durations, nanoseconds. 0 without durations.
     *
     * @param share from 0 to 1, such as 0.99
     */
    public long quantileNs(double share) {
        double left = share * count();
        for (int i = 0; i < BUCKETS; i++) {
            if (counts[i] > 0 && left <= counts[i]) {
                long start = i == 0 ? 0 : endNs(i - 1);
                return start + (long) ((endNs(i) - start) * left / counts[i]);
            }
            left -= counts[i];
        }
        return 0;
    }
}
