package org.keelfs.client.quorum;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ValueRun;
import org.keelfs.wire.SectorOutcome;

/**
 * Chooses the replicas to read from (DESIGN, "Near replicas"). Thread-safe; never blocks.
 *
 * <p>The nearest node is first, unless it is busy: slow, and much slower than farther nodes. The
 * comparison tells a busy node from a slow link of this client, which delays all nodes alike.
 * Within the rack, and among the other racks, HDDs come last.
 */
final class ReadSources {
    /**
     * A node is busy if it is this many times slower than farther ones. A smaller difference is not
     * worth the traffic between racks.
     */
    private static final int BUSY_FACTOR = 3;

    /**
     * Outstanding reads are counted in whole MiB, so that small neighbouring reads go to one node,
     * in one frame.
     */
    private static final int MIB_SECTORS = 256;

    private static final Comparator<RankedSource> BEST_FIRST =
            Comparator.comparing(RankedSource::failing)
                    .thenComparing(RankedSource::busy)
                    .thenComparing(source -> source.distance == Distance.OTHER)
                    .thenComparing(RankedSource::isHdd)
                    .thenComparing(RankedSource::distance)
                    .thenComparing(RankedSource::suspect)
                    .thenComparingInt(RankedSource::unansweredMib);

    private final Function<NodeId, Distance> distances;
    private final Predicate<NodeId> isHdd;

    /**
     * A node whose pace (see {@link ReadTimer}) is better than this is never compared. The default
     * is 25 ms for a MiB, or 5 ms for a small read.
     */
    private final long slowNs;

    @GuardedBy("this")
    private final Map<NodeId, NodeReads> nodes = new HashMap<>();

    /**
     * One timer for all nodes at a distance, so that the number of reads needed for a comparison
     * does not grow with the cluster.
     */
    @GuardedBy("this")
    private final Map<Distance, ReadTimer> groups = new EnumMap<>(Distance.class);

    private final Map<Distance, LongAdder> bytes = new ConcurrentHashMap<>();

    private static final class NodeReads {
        final ReadTimer timer = new ReadTimer();

        /** Changes only while no read is outstanding. */
        Distance group = Distance.OTHER;

        int unansweredSectors;
    }

    /**
     * A replica with the criteria by which it is ranked.
     *
     * @param failing whether the node is suspect, and a slow link does not explain its lateness
     */
    private record RankedSource(
            NodeId node,
            boolean failing,
            boolean busy,
            Distance distance,
            boolean isHdd,
            boolean suspect,
            int unansweredMib) {}

    ReadSources(
            Function<NodeId, Distance> distances, Predicate<NodeId> isHdd, QuorumConfig config) {
        this.isHdd = isHdd;
        this.distances = distances;
        this.slowNs = config.lateMs() * 1_000_000 / 4 / ReadTimer.MIB_LOAD;
    }

    /** The nodes in order of preference. Equal ones are rotated by {@code turn}. */
    List<NodeId> order(List<NodeId> sources, int turn, Predicate<NodeId> isSuspect, long nowNs) {
        var plain = new ArrayList<RankedSource>(sources.size());
        var ranked = new ArrayList<RankedSource>(sources.size());
        synchronized (this) {
            for (int i = 0; i < sources.size(); i++) {
                NodeId node = sources.get(Math.floorMod(turn + i, sources.size()));
                boolean suspect = isSuspect.test(node);
                plain.add(
                        new RankedSource(
                                node,
                                suspect,
                                false,
                                distances.apply(node),
                                isHdd.test(node),
                                suspect,
                                reads(node).unansweredSectors / MIB_SECTORS));
            }
            for (RankedSource source : plain) {
                ranked.add(compared(source, plain, nowNs));
            }
        }
        ranked.sort(BEST_FIRST);
        return ranked.stream().map(RankedSource::node).toList();
    }

    /** Compares a source with the farther ones, if there are any. */
    @GuardedBy("this")
    private RankedSource compared(RankedSource source, List<RankedSource> all, long nowNs) {
        boolean hasFarther = false;
        long fartherNs = Long.MAX_VALUE;
        for (RankedSource other : all) {
            if (other.distance.compareTo(source.distance) > 0) {
                hasFarther = true;
                if (!other.suspect) {
                    fartherNs = Math.min(fartherNs, group(other.distance).expectedNs(nowNs));
                }
            }
        }
        ReadTimer timer = reads(source.node).timer;
        if (!hasFarther || !timer.isKnown(nowNs)) {
            return source;
        }
        long paceNs = Math.max(timer.provenNs(nowNs), source.suspect ? timer.runningNs(nowNs) : 0);
        boolean busy = (source.suspect || paceNs > slowNs) && paceNs / BUSY_FACTOR > fartherNs;
        // On a slow link, a node is late merely because it gets the reads.
        return new RankedSource(
                source.node,
                source.suspect && busy,
                busy,
                source.distance,
                source.isHdd,
                source.suspect,
                source.unansweredMib);
    }

    /** Records a request. Each call must be followed by one {@link #onSettled}. */
    void onSent(NodeId node, RegisterRequest request, long nowNs) {
        if (request instanceof RegisterRequest.Read read) {
            synchronized (this) {
                NodeReads reads = reads(node);
                if (reads.timer.isIdle()) {
                    reads.group = distances.apply(node);
                }
                reads.unansweredSectors += read.run().count();
                reads.timer.onSent(node, read, nowNs);
                group(reads.group).onSent(node, read, nowNs);
            }
        }
    }

    /**
     * Records the outcome of a request.
     *
     * @param answer the node's reply, or null if the request has failed
     */
    void onSettled(
            NodeId node, RegisterRequest request, @Nullable SectorOutcome answer, long nowNs) {
        boolean answered = count(node, answer);
        if (request instanceof RegisterRequest.Read read) {
            synchronized (this) {
                NodeReads reads = reads(node);
                reads.unansweredSectors -= read.run().count();
                reads.timer.onSettled(node, read, answered, nowNs);
                group(reads.group).onSettled(node, read, answered, nowNs);
            }
        }
    }

    /** Counts the bytes of a reply, and returns whether it contains values. */
    boolean count(NodeId node, @Nullable SectorOutcome answer) {
        if (!(answer instanceof SectorOutcome.Replied(RegisterReply.Values(var values)))) {
            return false;
        }
        long sum = 0;
        for (ValueRun value : values) {
            sum += value.isHole() ? 0 : (long) value.run().count() * Payload.STORED_SECTOR_BYTES;
        }
        bytes(distances.apply(node)).add(sum);
        return true;
    }

    /** Bytes of stored sectors that have come from nodes at this distance. */
    long bytesFrom(Distance distance) {
        return bytes(distance).sum();
    }

    private LongAdder bytes(Distance distance) {
        return bytes.computeIfAbsent(distance, _ -> new LongAdder());
    }

    @GuardedBy("this")
    private NodeReads reads(NodeId node) {
        return nodes.computeIfAbsent(node, _ -> new NodeReads());
    }

    @GuardedBy("this")
    private ReadTimer group(Distance distance) {
        return groups.computeIfAbsent(distance, _ -> new ReadTimer());
    }
}
