package org.keelfs.client.quorum;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto.MissedWrite;
import org.keelfs.wire.proto.MetadataProto.MountReport;

/**
 * This mount's report on the nodes, for the metadata server: the writes that they did not
 * acknowledge, and the nodes that it cannot reach. A mount repairs only the chunks that it has
 * open, and only on nodes that it reaches. The server repairs the rest. Thread-safe.
 */
public final class MissedWrites {
    /**
     * A node is probed for this long after its last failed request, and no longer because it may
     * have been removed.
     */
    private static final long PROBED_NS = TimeUnit.MINUTES.toNanos(5);

    /** Closed connections fail their calls at once. This bounds the wait on a busy host. */
    private static final long SETTLE_NS = TimeUnit.SECONDS.toNanos(1);

    private static final long POLL_INTERVAL_NS = TimeUnit.MILLISECONDS.toNanos(1);

    /**
     * A node whose last request got no reply.
     *
     * @param atNs time of the last failed request
     * @param confirmed whether a probe has failed too
     */
    private record Failing(long atNs, boolean confirmed) {}

    private final Map<NodeId, Failing> failing = new ConcurrentHashMap<>();
    private final AtomicInteger writesInFlight = new AtomicInteger();

    @GuardedBy("this")
    private final Set<MissedWrite> unreported = new LinkedHashSet<>();

    /** The missed writes in the last report, which the server has not acknowledged yet. */
    @GuardedBy("this")
    private final Set<MissedWrite> reported = new LinkedHashSet<>();

    void onSent(RegisterRequest request) {
        if (request instanceof RegisterRequest.Write) {
            writesInFlight.incrementAndGet();
        }
    }

    /**
     * Records the outcome of a request.
     *
     * @param answer the node's reply, or null if none will come
     * @param excused whether a refused write needs no repair
     */
    void onSettled(
            NodeId node, RegisterRequest request, @Nullable SectorOutcome answer, boolean excused) {
        if (answer == null) {
            failing.merge(
                    node,
                    new Failing(System.nanoTime(), false),
                    (was, now) -> new Failing(now.atNs, was.confirmed));
        } else {
            failing.remove(node);
        }
        if (request instanceof RegisterRequest.Write) {
            if (!excused && !(answer instanceof SectorOutcome.Replied(RegisterReply.Stored _))) {
                add(
                        node,
                        request.chunk().value(),
                        answer instanceof SectorOutcome.Replied(var reply)
                                && (reply instanceof RegisterReply.Stale
                                        || reply instanceof RegisterReply.Unsealed));
            }
            writesInFlight.decrementAndGet();
        }
    }

    private synchronized void add(NodeId node, long chunk, boolean epochChanged) {
        var missed =
                MissedWrite.newBuilder()
                        .setNode(node.value())
                        .setChunk(chunk)
                        .setEpochChanged(epochChanged)
                        .build();
        boolean fits =
                unreported.size()
                        < MessageLimits.REPORTED_MISSES_MAX - MessageLimits.REPORTED_NODES_MAX;
        unreported.add(
                fits || unreported.contains(missed)
                        ? missed
                        : missed.toBuilder().clearChunk().clearEpochChanged().build());
    }

    /** Returns the nodes that did not reply to their last request. */
    List<NodeId> toProbe() {
        long nowNs = System.nanoTime();
        failing.values().removeIf(each -> nowNs - each.atNs > PROBED_NS);
        return List.copyOf(failing.keySet());
    }

    void onProbed(NodeId node, boolean answered) {
        failing.computeIfPresent(node, (_, was) -> answered ? null : new Failing(was.atNs, true));
    }

    /** Adds to a report. Each missed write is repeated until {@link #onReported}. */
    public synchronized MountReport addTo(MountReport report) {
        var next = unreported.iterator();
        while (next.hasNext() && reported.size() < MessageLimits.REPORTED_MISSES_MAX) {
            reported.add(next.next());
            next.remove();
        }
        List<Integer> unreachable =
                failing.entrySet().stream()
                        .filter(each -> each.getValue().confirmed)
                        .map(each -> each.getKey().value())
                        .limit(MessageLimits.REPORTED_NODES_MAX)
                        .toList();
        return report.toBuilder()
                .addAllMissed(reported)
                .addAllUnreachableNodes(unreachable)
                .build();
    }

    /** The server has this report. */
    public synchronized void onReported(MountReport report) {
        report.getMissedList().forEach(reported::remove);
    }

    /** Waits until the connections, which were just closed, have failed their last writes. */
    public void awaitSettled() {
        long untilNs = System.nanoTime() + SETTLE_NS;
        while (writesInFlight.get() > 0 && System.nanoTime() - untilNs < 0) {
            LockSupport.parkNanos(POLL_INTERVAL_NS);
        }
    }
}
