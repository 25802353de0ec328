package org.keelfs.metadata.fsck;

import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.keelfs.base.Plural;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Tables;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings nodes that may have missed writes up to date. It compares all of their replicas, or only
 * those that mounts have reported, with the other replicas, and repairs those that differ. A
 * replica that does not respond or remains stale is retried later. An interrupt cancels the run.
 * Confined to its thread.
 */
final class AntiEntropy implements Runnable, TableCheck.Steps {
    private static final Logger LOG = LoggerFactory.getLogger(AntiEntropy.class);

    /**
     * Never opens a chunk without a majority, because only an administrator may decide to give up
     * the latest writes.
     */
    private static final ReplicaRepair REPAIR = new ReplicaRepair(true, false);

    /** Pause after a failure. The same comparison is due again then. */
    private static final long RETRY_S = 30;

    /**
     * A full comparison of nodes runs for this long before it yields to more urgent comparisons.
     */
    private static final long TURN_NS = 2_000_000_000L;

    /** Maximum nesting depth of comparisons that preempt each other. */
    private static final int DEPTH_MAX = 3;

    /** The daily comparison takes a tenth of the time. */
    private static final int ROUTINE_PAUSE_FACTOR = 9;

    private final Fsck.Parts parts;
    private final Set<NodeId> nodes;
    private final Set<ChunkId> chunks;
    private final Map<NodeId, Set<ChunkId>> unrepaired = new HashMap<>();
    private final ReplicaCheck check;
    private long stepNs;
    private final int depth;
    private long turnNs;

    /**
     * Until this time no other node may preempt this comparison, so that a node which is due
     * repeatedly gets only half of the time.
     */
    private long ownUntilNs;

    private boolean isRoutine;
    private long repaired;
    private long left;

    AntiEntropy(Fsck.Parts parts, Set<NodeId> nodes, Set<ChunkId> chunks) {
        this(parts, nodes, chunks, 1);
    }

    private AntiEntropy(Fsck.Parts parts, Set<NodeId> nodes, Set<ChunkId> chunks, int depth) {
        this.depth = depth;
        this.parts = parts;
        this.nodes = nodes;
        this.chunks = chunks;
        this.check = new ReplicaCheck(parts.log(), parts.executor(), parts.query(), this);
    }

    @Override
    public void run() {

        try {
            try {
                compare();
            } catch (CancellationException e) {
                throw e;
            } catch (RuntimeException e) {
                LOG.warn("Comparing replicas has failed. The next try is in {} s", RETRY_S, e);
                CheckWaits.pause(Duration.ofSeconds(RETRY_S));
            }
        } catch (CancellationException | InterruptedException _) {
            LOG.debug("The replicas will be compared later");
        }
    }

    private void compare() throws InterruptedException {
        long beganNs = parts.clock().nanoTime();
        stepNs = beganNs;
        ownUntilNs = beganNs;
        compareChunks(beganNs);
        if (!nodes.isEmpty()) {
            compareNodes(beganNs);
        }
    }

    private void compareChunks(long beganNs) throws InterruptedException {
        heal(check.suspicious().check(List.copyOf(chunks)));
        report(
                table -> table.comparisons().onChunksCompared(chunks, beganNs),
                "Replicas were out of date");
    }

    private void compareNodes(long beganNs) throws InterruptedException {
        long settledEpoch = onExecutor(parts.healer()::settledEpoch);
        isRoutine =
                onExecutor(() -> nodes.stream().noneMatch(parts.nodes().comparisons()::wasAway));
        Set<NodeId> done = new HashSet<>();
        for (List<NodeId> members :
                nodes.stream()
                        .gather(Gatherers.windowFixed(NodeTable.COMPARED_TOGETHER))
                        .toList()) {
            Set<NodeId> batch = new LinkedHashSet<>(members);
            String names = new NodeNames(parts.log().readCommitted(Tables::nodes)).of(batch);
            LOG.info("Comparing all replicas of {}", names);
            var all =
                    new ChunksOfNodes(
                            parts.log(),
                            batch,
                            done,
                            settledEpoch,
                            () -> onExecutor(parts.epochs()::last));
            turnNs = parts.clock().nanoTime();
            check.suspicious()
                    .run(
                            all::next,
                            found -> {
                                heal(found);
                                serveUrgent(batch, beganNs);
                            });
            report(
                    table -> table.comparisons().onCompared(batch, beganNs),
                    names + " had missed writes");
            done.addAll(batch);
        }
    }

    /**
     * Runs urgent comparisons in between. A comparison of many nodes takes hours, and missed writes
     * and nodes that have come back must not wait for it.
     */
    private void serveUrgent(Set<NodeId> batch, long beganNs) throws InterruptedException {
        long nowNs = parts.clock().nanoTime();
        if (nowNs - turnNs < TURN_NS) {
            return;
        }
        Set<NodeId> returned =
                onExecutor(() -> parts.nodes().comparisons().returnedSince(beganNs, nowNs)).stream()
                        .filter(
                                node ->
                                        depth < DEPTH_MAX
                                                && nowNs - ownUntilNs >= 0
                                                && (isRoutine || !batch.contains(node)))
                        .collect(Collectors.toSet());
        Set<ChunkId> missed = onExecutor(() -> parts.nodes().comparisons().chunksToCompare(nowNs));
        if (!returned.isEmpty() || !missed.isEmpty()) {
            new AntiEntropy(parts, returned, missed, depth + 1).compare();
            stepNs = parts.clock().nanoTime();
            ownUntilNs = returned.isEmpty() || isRoutine ? ownUntilNs : 2 * stepNs - nowNs;
        }
        turnNs = parts.clock().nanoTime();
    }

    /**
     * Reports the completion and the unrepaired chunks in a single task, so that the status never
     * shows one without the other.
     */
    private void report(Consumer<NodeTable> compared, String what) {
        Map<NodeId, Set<ChunkId>> again = Map.copyOf(unrepaired);
        CheckWaits.await(
                CompletableFuture.runAsync(
                        () -> {
                            compared.accept(parts.nodes());
                            long nowNs = parts.clock().nanoTime();
                            again.forEach(
                                    (node, ids) ->
                                            ids.forEach(
                                                    id ->
                                                            parts.nodes()
                                                                    .comparisons()
                                                                    .onUnrepaired(
                                                                            node, id, nowNs)));
                        },
                        parts.executor()));
        if (repaired + left > 0) {
            LOG.info("{}: {} repaired, {} left", what, Plural.of(repaired, "chunk"), left);
        }
        unrepaired.clear();
        repaired = 0;
        left = 0;
    }

    private <T> T onExecutor(Supplier<T> task) {
        return CheckWaits.await(CompletableFuture.supplyAsync(task, parts.executor()));
    }

    private void heal(List<Verdict> found) throws InterruptedException {
        List<Verdict> behind =
                found.stream().filter(v -> REPAIR.isPossible(v) && !v.isMoving()).toList();
        List<Verdict> bad = new ReplicaHealer(parts, check, REPAIR, this).heal(behind);
        repaired += behind.size() - bad.size();
        left += bad.size();
        bad.forEach(this::tryAgain);
        Set<Verdict> tried = Set.copyOf(behind);
        found.stream().filter(verdict -> !tried.contains(verdict)).forEach(this::tryAgain);
    }

    /**
     * Remembers a chunk for another comparison. The set may exceed the limit by one, which means
     * that all chunks of the node must be compared.
     */
    private void tryAgain(Verdict verdict) {
        for (NodeId node : verdict.toCompareAgain()) {
            Set<ChunkId> ids = unrepaired.computeIfAbsent(node, _ -> new HashSet<>());
            if (ids.size() <= NodeTable.MISSED_CHUNKS_MAX) {
                ids.add(verdict.row().id());
            }
        }
    }

    /** Leaves at least half of the time to others. */
    @Override
    public void onRows(int count) {
        long tookNs = parts.clock().nanoTime() - stepNs;
        CheckWaits.pause(
                Duration.ofNanos(
                        Math.max(
                                tookNs,
                                isRoutine ? Math.min(TURN_NS, ROUTINE_PAUSE_FACTOR * tookNs) : 0)));
        stepNs = parts.clock().nanoTime();
    }
}
