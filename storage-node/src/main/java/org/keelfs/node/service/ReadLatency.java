package org.keelfs.node.service;

/**
 * Tells whether short reads have lately come from the page cache or a very fast disk. Only then may
 * they run on an event loop, which would otherwise give the disk one read at a time. Thread-safe;
 * of two concurrent samples, one may be lost.
 */
final class ReadLatency {
    private static final long QUICK_NS = 200_000;

    /** A single pause of the thread does not make the disk slow. */
    private static final long SAMPLE_NS_MAX = 8 * QUICK_NS;

    private static final int SAMPLES_AVERAGED = 16;

    private volatile long averageNs;

    void add(long ns) {
        long before = averageNs;
        averageNs = before + (Math.min(ns, SAMPLE_NS_MAX) - before) / SAMPLES_AVERAGED;
    }

    boolean isQuick() {
        return averageNs < QUICK_NS;
    }
}
