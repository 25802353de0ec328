package org.keelfs.client.quorum;

import java.util.ArrayDeque;
import java.util.Collections;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterRequest;

/**
 * Measures the pace of reads at one node, or at a group of nodes, so that {@link ReadSources} can
 * avoid a busy node. A state machine that is guarded by {@link ReadSources}.
 *
 * <p>The pace is the latency of a read divided by the load that was outstanding when it was sent
 * (Little's law), so that a deep read-ahead does not make a node seem slow. Only one read is timed
 * at a time, so that one stall spoils only one sample.
 */
final class ReadTimer {
    /** A read has a load of 1, and 1 more for each 256 KiB. */
    private static final int LOAD_SECTORS = 64;

    /** The load of a read of 1 MiB. */
    static final int MIB_LOAD = 5;

    /** This many slow samples in a row are not a coincidence. */
    private static final int SAMPLES = 3;

    /**
     * Samples are valid for the time that it takes to read this many MiB, so that few reads are
     * needed to renew them on a link of any speed.
     */
    private static final int VALID_MIB = 32;

    private static final long VALID_NS_MIN = 3_000_000_000L;
    private static final long VALID_NS_MAX = 60_000_000_000L;

    /** The newest first. */
    private final ArrayDeque<Long> samples = new ArrayDeque<>(SAMPLES);

    private long leastNs;
    private long sampledNs;
    private int load;
    private @Nullable TimedRead timed;

    private record TimedRead(NodeId node, RegisterRequest.Read read, long sentNs, int load) {
        long paceNs(long nowNs) {
            return (nowNs - sentNs) / load;
        }
    }

    private static int loadOf(RegisterRequest.Read read) {
        return 1 + read.run().count() / LOAD_SECTORS;
    }

    void onSent(NodeId node, RegisterRequest.Read read, long nowNs) {
        load += loadOf(read);
        if (timed == null) {
            timed = new TimedRead(node, read, nowNs, load);
        }
    }

    /** Records that a read has finished. A failure invalidates all samples. */
    void onSettled(NodeId node, RegisterRequest.Read read, boolean answered, long nowNs) {
        load -= loadOf(read);
        if (timed != null && timed.node.equals(node) && timed.read.equals(read)) {
            if (samples.size() == SAMPLES) {
                samples.removeLast();
            }
            samples.addFirst(timed.paceNs(nowNs));
            leastNs = Collections.min(samples);
            sampledNs = nowNs;
            timed = null;
        }
        if (!answered) {
            samples.clear();
        }
    }

    boolean isIdle() {
        return load == 0;
    }

    /** Whether a read is being timed, or the samples are valid. */
    boolean isKnown(long nowNs) {
        long validNs = Math.clamp(leastNs * MIB_LOAD * VALID_MIB, VALID_NS_MIN, VALID_NS_MAX);
        return timed != null || (!samples.isEmpty() && nowNs - sampledNs < validNs);
    }

    /** Returns the best recent pace, or 0 if the samples are too few or too old. */
    long provenNs(long nowNs) {
        return samples.size() == SAMPLES && isKnown(nowNs) ? leastNs : 0;
    }

    /** The pace of the read that is being timed, so far. */
    long runningNs(long nowNs) {
        return timed == null ? 0 : timed.paceNs(nowNs);
    }

    /** Returns the pace to expect of the next read, or 0 if a read should be sent to find out. */
    long expectedNs(long nowNs) {
        if (timed == null && provenNs(nowNs) == 0) {
            return 0;
        }
        return Math.max(runningNs(nowNs), samples.isEmpty() ? 0 : samples.getFirst());
    }
}
