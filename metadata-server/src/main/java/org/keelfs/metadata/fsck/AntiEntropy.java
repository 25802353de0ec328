package org.keelfs.metadata.fsck;

import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.keelfs.base.Plural;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Tables;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings nodes up to date that may have missed writes: compares all of their replicas, or those
 * that mounts have named, with the others, and repairs those that differ. A replica that does not
 * answer or stays behind is tried again. An interrupt ends it. Confined to its thread.
 */
final class AntiEntropy implements Runnable, TableCheck.Steps {
    private static final Logger LOG = LoggerFactory.getLogger(AntiEntropy.class);

    /** Opens nothing without a majority: only an administrator may give up the last writes. */
    private static final ReplicaRepair REPAIR = new ReplicaRepair(true, false);

    /** Pause after a failure. The same comparison is due again then. */
    private static final long RETRY_S = 30;

    private final Fsck.Parts parts;
    private final Set<NodeId> nodes;
    private final Set<ChunkId> chunks;
    private final Map<NodeId, Set<ChunkId>> unrepaired = new HashMap<>();
    private final ReplicaCheck check;
    private long stepNs;
    private long repaired;
    private long left;

    AntiEntropy(Fsck.Parts parts, Set<NodeId> nodes, Set<ChunkId> chunks) {
        this.parts = parts;
        this.nodes = nodes;
        this.chunks = chunks;
        this.check = new ReplicaCheck(parts.log(), parts.executor(), parts.query(), this);
    }

    @Override
    public void run() {
        long beganNs = parts.clock().nanoTime();
        stepNs = beganNs;
        try {
            try {
                compareChunks(beganNs);
                compareNodes(beganNs);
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

    private void compareChunks(long beganNs) throws InterruptedException {
        heal(check.suspicious().check(List.copyOf(chunks)));
        report(table -> table.onChunksCompared(chunks, beganNs), "Replicas were behind");
    }

    private void compareNodes(long beganNs) throws InterruptedException {
        if (!nodes.isEmpty()) {
            String names = new NodeNames(parts.log().readCommitted(Tables::nodes)).of(nodes);
            LOG.info("Comparing all replicas of {}", names);
            var all =
                    new ChunksOfNodes(
                            parts.log(),
                            nodes,
                            epoch(parts.healer()::settledEpoch),
                            () -> epoch(parts.epochs()::last));
            check.suspicious().run(all::next, this::heal);
            report(table -> table.onCompared(nodes, beganNs), names + " had missed writes");
        }
    }

    /** One task takes both results, so no status sees the comparison without what it has left. */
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

    private long epoch(Supplier<Long> onExecutor) {
        return CheckWaits.await(CompletableFuture.supplyAsync(onExecutor, parts.executor()));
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

    /** One chunk above the limit stands for all. */
    private void tryAgain(Verdict verdict) {
        for (NodeId node : verdict.toCompareAgain()) {
            Set<ChunkId> ids = unrepaired.computeIfAbsent(node, _ -> new HashSet<>());
            if (ids.size() <= NodeTable.MISSED_CHUNKS_MAX) {
                ids.add(verdict.row().id());
            }
        }
    }

    /** Leaves half of the time to others. */
    @Override
    public void onRows(int count) {
        CheckWaits.pause(Duration.ofNanos(parts.clock().nanoTime() - stepNs));
        stepNs = parts.clock().nanoTime();
    }
}
