package org.keelfs.metadata.nodes;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Futures;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.model.NodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Periodically counts how many chunks have their replicas on which nodes ({@link CensusCount}).
 * Each query combines the last count with the nodes that are alive now, to tell for example how
 * many chunks lack replicas, or what the removal of a node would lose. Confined to the service's
 * executor.
 */
public final class ReplicaCensus {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaCensus.class);

    /** Pause between two counts. */
    private static final long PAUSE_NS = 5_000_000_000L;

    /**
     * The pause is also at least this multiple of the count's duration, because release 0.1.0
     * created an unbounded number of node sets.
     */
    private static final int PAUSE_FACTOR = 20;

    /**
     * The chunks that the cluster would lose without a node.
     *
     * @param held chunks that have a replica there
     * @param withoutMajority of these, the chunks that could not be used any more
     * @param lost of those, the chunks without any replica
     */
    public record Loss(long held, long withoutMajority, long lost) {}

    /**
     * Chunks whose replicas are closer together than they have to be.
     *
     * @param racks chunks with two replicas in one rack, although there are enough racks
     * @param hosts of the others, chunks with two replicas on one host, although there are enough
     *     hosts
     */
    public record Crowded(long racks, long hosts) {}

    private final ServiceContext context;
    private final NodeTable nodes;
    private final Executor thread;

    /** Actions that wait for a count which has not begun yet. */
    private final List<Consumer<CensusCount>> waiting = new ArrayList<>();

    private CensusCount counted;
    private long dueNs;
    private @Nullable Shortage shortage;

    /** The totals for the status, and the responsive nodes for which they were computed. */
    private record Shortage(
            Set<NodeId> answering,
            SortedMap<Short, Long> chunks,
            long incompletePacks,
            long unreadablePacks) {}

    private boolean counting;
    private boolean complete;

    /**
     * @param thread runs the counts, so that applications do not wait for them
     */
    public ReplicaCensus(ServiceContext context, NodeTable nodes, Executor thread) {
        this.context = context;
        this.nodes = nodes;
        this.thread = thread;
        this.dueNs = context.clock().nanoTime();
        this.counted = new CensusCount(nodes, dueNs);
    }

    /** Begins the next count when it is due. */
    public void tick() {
        if (context.clock().nanoTime() - dueNs >= 0) {
            maybeCount();
        }
    }

    /** Runs the action when all present chunks have been counted. */
    public void afterNextCount(Consumer<CensusCount> action) {
        waiting.add(action);
        maybeCount();
    }

    private void maybeCount() {
        if (counting) {
            return;
        }
        counting = true;
        var served = List.copyOf(waiting);
        waiting.clear();
        var count = new CensusCount(nodes, context.clock().nanoTime());
        MetadataLog log = context.log();
        // The count reads committed rows, and a caller has to see all that was done before its
        // call.
        var committed = served.isEmpty() ? CompletableFuture.completedFuture(0L) : log.syncRead();
        var _ =
                committed
                        .thenApplyAsync(
                                _ -> {
                                    long beganNs = context.clock().nanoTime();
                                    var _ = log.readCommitted(count::read);
                                    return context.clock().nanoTime() - beganNs;
                                },
                                thread)
                        .whenComplete(
                                (tookNs, failure) ->
                                        context.executor()
                                                .execute(
                                                        () ->
                                                                onCounted(
                                                                        count,
                                                                        failure == null
                                                                                ? tookNs
                                                                                : 0,
                                                                        served,
                                                                        failure)));
    }

    private void onCounted(
            CensusCount count,
            long tookNs,
            List<Consumer<CensusCount>> served,
            @Nullable Throwable failure) {
        counting = false;
        dueNs =
                context.clock().nanoTime()
                        + Math.clamp(PAUSE_FACTOR * tookNs, PAUSE_NS, PAUSE_FACTOR * PAUSE_NS);
        if (failure != null) {
            LOG.warn("Counting the chunks has failed: {}", Futures.cause(failure).toString());
            waiting.addAll(served);
            return;
        }
        counted = count;
        shortage = null;
        nodes.placement().onCounted(count.copysets);
        complete = true;
        served.forEach(action -> action.accept(count));
        if (!waiting.isEmpty()) {
            maybeCount();
        }
    }

    /** Whether all chunks were counted since the server started. */
    public boolean isComplete() {
        return complete;
    }

    /**
     * Chunks with fewer replicas than they should have.
     *
     * @param left replicas on living nodes
     * @param of replicas in the set
     */
    public record Short(int left, int of) {}

    /** How many chunks miss replicas, those with the fewest first. */
    public SortedMap<Short, Long> shortOfReplicas() {
        return shortage().chunks;
    }

    /** See {@link PackCensus#incomplete}. */
    public long incompletePacks() {
        return shortage().incompletePacks;
    }

    /** See {@link PackCensus#unreadable}. */
    public long unreadablePacks() {
        return shortage().unreadablePacks;
    }

    private Shortage shortage() {
        long nowNs = context.clock().nanoTime();
        Set<NodeId> answering =
                nodes.living(nowNs).stream()
                        .filter(node -> nodes.answers(node, nowNs))
                        .collect(Collectors.toSet());
        if (shortage != null && shortage.answering.equals(answering)) {
            return shortage;
        }
        SortedMap<Short, Long> chunks =
                new TreeMap<>(Comparator.comparingInt(Short::left).thenComparing(Short::of));
        for (NodeSetShare share : counted.chunks) {
            int left = share.left(answering::contains);
            if (left < share.size()) {
                chunks.merge(new Short(left, share.size()), share.count(), Long::sum);
            }
        }
        shortage =
                new Shortage(
                        answering,
                        Collections.unmodifiableSortedMap(chunks),
                        packs().incomplete(),
                        packs().unreadable());
        return shortage;
    }

    /** Chunks that have no majority, because too many of their replicas are non-voting. */
    public long nonVotingChunks() {
        return counted.nonVotingChunks;
    }

    private long count(Predicate<NodeSetShare> which) {
        return NodeSetShare.sum(counted.chunks, which);
    }

    /** The erasure-coded chunks (packs) of the last count. */
    public PackCensus packs() {
        return new PackCensus(counted, nodes, context.clock());
    }

    /** The chunks whose replicas are needlessly close together, as of the last count. */
    public Crowded crowded() {
        return new Crowded(counted.crowdedRacks, counted.crowdedHosts);
    }

    /** Chunks and packs that are on this store and on another one with the same certificate. */
    public long sharingCertificate(NodeId id) {
        return counted.sharingCertificate.getOrDefault(id, 0L);
    }

    /** Chunks on this node that have a replica on each of the targets already. */
    public long withoutTarget(NodeId drained, Set<NodeId> targets) {
        return count(each -> each.has(drained) && targets.stream().allMatch(each::has));
    }

    /** The loss that removing this node would cause. Only replicas on usable nodes count. */
    public Loss lossOf(NodeId removed, Set<NodeId> usable) {
        Predicate<NodeId> stays = node -> !node.equals(removed) && usable.contains(node);
        return new Loss(
                count(each -> each.has(removed)),
                count(each -> each.has(removed) && each.left(stays) <= each.size() / 2),
                count(each -> each.has(removed) && each.left(stays) == 0));
    }
}
