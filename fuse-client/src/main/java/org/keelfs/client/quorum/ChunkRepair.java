package org.keelfs.client.quorum;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ValueRun;
import org.keelfs.replicaset.CatchUp;
import org.keelfs.replicaset.CatchUpOutcome;
import org.keelfs.wire.SectorOutcome;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repairs the replicas of open chunks in the background. It brings replicas that missed writes up
 * to date (R5, R7), and rewrites sectors that a replica has lost or corrupted. Thread-safe.
 */
final class ChunkRepair {
    private static final Logger LOG = LoggerFactory.getLogger(ChunkRepair.class);

    /**
     * Maximum number of concurrent catch-ups: enough to keep a returning node busy, and few enough
     * to leave capacity for the mount's own work.
     */
    private static final int CATCH_UPS_MAX = 8;

    /**
     * A replica with outstanding replies is left alone for this long, because repairing a replica
     * that is merely slow would double its work.
     */
    private static final long LATE_NS = 30_000_000_000L;

    private record Target(OpenChunk chunk, NodeId node) {}

    private record Damage(OpenChunk chunk, SectorRun run, NodeId node) {}

    private final QuorumConfig config;
    private final NodeConnections nodes;
    private final ChunkOpener opener;
    private final Semaphore permits = new Semaphore(CATCH_UPS_MAX);
    private final Set<Target> underWay = ConcurrentHashMap.newKeySet();

    /** Replicas that are waiting for a permit. Every sweep rebuilds this queue. */
    private final Queue<Target> due = new ConcurrentLinkedQueue<>();

    private final Set<Damage> beingRepaired = ConcurrentHashMap.newKeySet();

    /** Replicas that were behind at the last sweep, and since when. Guarded by this. */
    private Map<Target, Long> behindSince = Map.of();

    ChunkRepair(QuorumConfig config, NodeConnections nodes, ChunkOpener opener) {
        this.config = config;
        this.nodes = nodes;
        this.opener = opener;
    }

    /** Starts catch-ups for the replicas that are behind. Call it every second. */
    synchronized void sweep(List<OpenChunk> open) {
        try {
            long nowNs = System.nanoTime();
            var behind = new HashMap<Target, Long>();
            due.clear();
            for (OpenChunk chunk : open) {
                if (chunk.grant().mode() == ChunkGrant.Mode.WRITE && chunk.stale() == 0) {
                    for (NodeId node : behind(chunk)) {
                        var target = new Target(chunk, node);
                        long since = behindSince.getOrDefault(target, nowNs);
                        behind.put(target, since);
                        maybeCatchUp(target, since, nowNs);
                    }
                }
            }
            behindSince = behind;
            startNext();
        } catch (RuntimeException e) {
            LOG.error("the search for replicas to repair failed", e);
        }
    }

    /**
     * Queues a catch-up if one is due. An unresponsive node is tried from time to time, so that its
     * return is noticed.
     */
    private void maybeCatchUp(Target target, long sinceNs, long nowNs) {
        if (nodes.link(target.node).isOverloaded()
                && target.chunk.hasMajorityWithout(
                        target.node,
                        other -> isSealed(target.chunk, other) && !nodes.isUnresponsive(other))) {
            return; // The metadata server has the node catch up at its own pace.
        }
        boolean late = target.chunk.isAwaited(target.node);
        if (late && opener.deadlines().progress().isUnderWay()) {
            return; // The data is still in flight.
        }
        long patienceNs = late ? LATE_NS : isSealed(target.chunk, target.node) ? 1 : 0;
        if (nowNs - sinceNs >= patienceNs) {
            due.add(target);
        }
    }

    private static List<NodeId> behind(OpenChunk chunk) {
        synchronized (chunk) {
            return chunk.session().behind();
        }
    }

    private static boolean isSealed(OpenChunk chunk, NodeId node) {
        synchronized (chunk) {
            return chunk.session().sealed(node);
        }
    }

    /**
     * Starts catch-ups for the chunk's lagging replicas without waiting for a sweep, because a
     * reader is waiting.
     */
    void catchUp(OpenChunk chunk) {
        if (!chunk.mayRepair()) {
            return;
        }
        for (NodeId node : behind(chunk)) {
            var target = new Target(chunk, node);
            if (permits.tryAcquire()) {
                catchUp(target);
            }
        }
    }

    private void startNext() {
        while (!due.isEmpty() && permits.tryAcquire()) {
            Target target = due.poll();
            if (target == null) {
                permits.release();
                return;
            }
            catchUp(target);
        }
    }

    /** Holds a permit until the catch-up ends. */
    private void catchUp(Target target) {
        OpenChunk chunk = target.chunk;
        NodeId node = target.node;
        if (!underWay.add(target)) {
            permits.release();
            return;
        }
        var round = new CatchUp(chunk.session(), node, opener.times(config.attemptMs()));
        var driver = new RoundDriver<>(chunk, round);
        var _ =
                driver.start()
                        .whenComplete(
                                (outcome, thrown) -> {
                                    driver.release();
                                    underWay.remove(target);
                                    permits.release();
                                    log(chunk, node, outcome, thrown);
                                    startNext();
                                });
    }

    private void log(
            OpenChunk chunk,
            NodeId node,
            @Nullable CatchUpOutcome outcome,
            @Nullable Throwable thrown) {
        if (thrown != null) {
            LOG.warn(
                    "{} of {} cannot catch up: {}",
                    chunk.id(),
                    nodes.name(node),
                    thrown.toString());
        } else {
            LOG.debug("{} at {} catches up: {}", chunk.id(), node, outcome);
        }
    }

    /**
     * Reads the run from another replica and writes it, with its original timestamps, to the
     * replicas that lost it.
     *
     * @param read reads the run and avoids the damaged replicas
     */
    void onDamaged(
            OpenChunk chunk,
            SectorRun run,
            List<NodeId> damaged,
            Supplier<CompletableFuture<ReadValues>> read) {
        if (!chunk.mayRepair()) {
            return; // The node has found the damage itself, and reports it.
        }
        for (NodeId node : damaged) {
            var damage = new Damage(chunk, run, node);
            if (!beingRepaired.add(damage)) {
                continue;
            }
            LOG.warn("{} {} is damaged at {}", chunk.id(), run, nodes.describe(List.of(node)));
            var _ =
                    read.get()
                            .whenComplete(
                                    (values, _) -> {
                                        beingRepaired.remove(damage);
                                        if (values != null) {
                                            giveBack(chunk, node, values);
                                            values.release();
                                        }
                                    });
        }
    }

    private void giveBack(OpenChunk chunk, NodeId node, ReadValues values) {
        if (values.source().equals(node)) {
            return;
        }
        for (ValueRun value : values.values()) {
            send(chunk, node, value, false);
        }
    }

    /**
     * Writes correct values to replicas that returned wrong bytes for the same timestamps. Their
     * checksums were valid, so either the damage occurred before the checksum was computed or the
     * replica is lying.
     */
    void repairSectors(OpenChunk chunk, ReadValues values, List<NodeId> bad) {
        if (!chunk.mayRepair()) {
            LOG.warn("{} at {} has bytes with a wrong tag", chunk.id(), nodes.describe(bad));
            return;
        }
        for (NodeId node : bad) {
            LOG.warn(
                    "{} at {} has bytes with a wrong tag; they are replaced",
                    chunk.id(),
                    nodes.describe(List.of(node)));
            for (ValueRun value : values.values()) {
                if (!value.isHole()) {
                    send(chunk, node, value, true);
                }
            }
        }
    }

    private void send(OpenChunk chunk, NodeId node, ValueRun value, boolean repair) {
        var write =
                new RegisterRequest.Write(
                        chunk.id(),
                        chunk.epoch(),
                        value.run(),
                        value.timestamp(),
                        value.payload(),
                        repair);
        NodeLink link = nodes.link(node);
        NodeLink.retain(write);
        link.send(chunk::capability, List.of(write), new RepairSink());
    }

    /** Only logs the result: the node's scrubber finds what is left. */
    private static final class RepairSink implements ReplySink {
        @Override
        public void onAnswer(
                NodeId from, RegisterRequest request, SectorOutcome answer, PayloadBuffer frame) {
            LOG.debug("{} at {} repaired: {}", request.chunk(), from, answer);
        }

        @Override
        public void onFailure(NodeId from, RegisterRequest request, String why) {
            LOG.warn("{} not repaired: {}", request.chunk(), why);
        }
    }
}
