package org.keelfs.metadata.gc;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.ThrottledLog;
import org.keelfs.base.TokenBuckets;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.layout.rules.Fences;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Restores;
import org.keelfs.parity.FragmentLabel;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Instructs nodes to delete chunks that have no references. The instructions are sent in heartbeat
 * replies, and repeated until the node confirms the deletion. They are rate-limited so that a large
 * deletion does not delay other calls. Confined to the service's executor.
 */
public final class Garbage {
    private static final Logger LOG = LoggerFactory.getLogger(Garbage.class);

    /** Rows that one heartbeat reads at most. */
    private static final int PAGE_ROWS = 1_024;

    /** All heartbeats together read 10,000 rows a second at most. */
    private static final long ROW_NS = 100_000;

    /**
     * Pages read during one heartbeat of every node. Even a search of an empty table has to step
     * over deleted rows.
     */
    private static final int ROUND_PAGES = 8;

    /**
     * Limit on the deletions in one reply, multiplied by the number of nodes. Other calls wait for
     * the record that acknowledges them.
     */
    private static final int ROUND_DROPS = 4_096;

    /**
     * Time charged for one deletion, per node. This allows 33,000 deletions a second with 3 nodes,
     * and 6,250 with 16 or more.
     */
    private static final long ORDER_NS = 10_000;

    private static final int PACED_NODES_MAX = 16;

    /** Limits bursts, so that many nodes cannot all acknowledge at once. */
    private static final long BURST_NS = 100_000_000;

    private final ThrottledLog limited = new ThrottledLog(LOG::info);
    private final MetadataLog log;
    private final Executor executor;
    private final NodeTable nodes;
    private final Epochs epochs;
    private final Fencer fencer;
    private final BiPredicate<ChunkRow, NodeId> needed;
    private final Supplier<Set<NodeId>> lost;
    private final Predicate<ChunkId> pending;
    private final Clock clock;
    private final TokenBuckets reads = new TokenBuckets(ROW_NS, PAGE_ROWS);
    private final TokenBuckets orders = new TokenBuckets(ORDER_NS, BURST_NS / ORDER_NS);

    /**
     * The deletions to send with the next heartbeats of each node. The next pass repeats those that
     * get lost.
     */
    private final Map<NodeId, SequencedMap<ChunkId, Long>> queues = new HashMap<>();

    /** Nodes that were lost, and so have missed deletions. */
    private final Set<NodeId> reportsDue = new HashSet<>();

    /** The last chunk that the present pass has read. */
    private long cursor;

    private long heartbeats;

    private final Fences fences;
    private long orphans;

    /**
     * @param needed whether a replica that is not in the chunk's set must stay at its node
     * @param lost nodes that are removed, or unreachable for so long that their chunks are moved
     *     away
     * @param pending whether an id is that of a fragment which may still get a row
     */
    public Garbage(
            ServiceContext context,
            NodeTable nodes,
            Epochs epochs,
            Fencer fencer,
            BiPredicate<ChunkRow, NodeId> needed,
            Supplier<Set<NodeId>> lost,
            Predicate<ChunkId> pending) {
        this.lost = lost;
        this.pending = pending;
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.nodes = nodes;
        this.epochs = epochs;
        this.fencer = fencer;
        this.fences = new Fences(epochs);
        this.needed = needed;
    }

    /** The node has deleted these chunks. */
    public void onDropped(NodeId node, List<ChunkId> chunks) {
        if (!chunks.isEmpty()) {
            chunks.forEach(queueOf(node)::remove);
            submit(new DroppedTransaction(node, chunks));
        }
    }

    /** The next chunks that this node has to delete, following those of the last reply. */
    public CompletableFuture<List<DropChunk>> dropsFor(NodeId node) {
        if (log.read(Restores::isPending)) {
            queues.clear();
            return CompletableFuture.completedFuture(List.of());
        }
        int count = nodes.all().size();
        int weight = Math.min(count, PACED_NODES_MAX);
        int dropsMax = ROUND_DROPS / weight;
        SequencedMap<ChunkId, Long> queue = queueOf(node);
        if (queue.size() < dropsMax && heartbeats++ % Math.ceilDiv(count, ROUND_PAGES) == 0) {
            readPage();
        }
        long nowNs = clock.nanoTime();
        if (queue.isEmpty() || !orders.hasTokens("", nowNs)) {
            return CompletableFuture.completedFuture(List.of());
        }
        List<DropChunk> drops =
                log.read(
                        tables ->
                                Stream.generate(queue::pollFirstEntry)
                                        .limit(Math.min(dropsMax, queue.size()))
                                        .map(
                                                order ->
                                                        drop(
                                                                tables,
                                                                order.getKey(),
                                                                order.getValue()))
                                        .toList());
        orders.take("", (long) weight * drops.size(), nowNs);
        return durable(drops);
    }

    private SequencedMap<ChunkId, Long> queueOf(NodeId node) {
        return queues.computeIfAbsent(node, _ -> new LinkedHashMap<>());
    }

    /**
     * Reads the next page of garbage rows. One cursor serves all nodes, so the cost does not grow
     * with their number.
     */
    private void readPage() {
        long nowNs = clock.nanoTime();
        if (!reads.hasTokens("", nowNs)) {
            return;
        }
        List<GarbageRow> rows = log.read(tables -> tables.garbageAfter(cursor, PAGE_ROWS));
        reads.take("", rows.size(), nowNs);
        cursor = rows.size() < PAGE_ROWS ? 0 : rows.getLast().chunk().value();
        if (rows.isEmpty()) {
            return;
        }
        log.read(fences::nextGarbage).forEach(this::fence);
        for (GarbageRow row : rows) {
            for (NodeId node : row.replicas().nodes()) {
                if (fences.mayDrop(row) && queueOf(node).size() < MessageLimits.DROPS_MAX) {
                    queueOf(node).put(row.chunk(), row.floor());
                }
            }
        }
        leaveOutLost(rows);
    }

    /** Notices lost nodes. Called several times a second. */
    public void tick() {
        Set<NodeId> away = lost.get();
        reportsDue.addAll(away);
        queues.keySet()
                .removeIf(node -> away.contains(node) && !nodes.isAlive(node, clock.nanoTime()));
    }

    /** Whether a node has come back that was lost. True once for each return. */
    public boolean takeReportDue(NodeId node) {
        return nodes.isAlive(node, clock.nanoTime()) && reportsDue.remove(node);
    }

    /**
     * Syncs the log before the node gets the instruction, because a node cannot bring a deleted
     * chunk back.
     */
    private CompletableFuture<List<DropChunk>> durable(List<DropChunk> drops) {
        return drops.isEmpty()
                ? CompletableFuture.completedFuture(drops)
                : log.syncRead().thenApply(_ -> drops);
    }

    /**
     * Builds the instruction to delete a chunk. A chunk that was converted to an erasure-coded
     * chunk (pack) leaves a tombstone that names the pack, so that a restored database can find it.
     */
    private static DropChunk drop(Tables tables, ChunkId chunk, long epoch) {
        var drop = DropChunk.newBuilder().setChunk(chunk.value()).setFencedEpoch(epoch);
        if (tables.packs().packed(chunk) instanceof PackedChunkRow packed
                && tables.packs().pack(packed.pack()) instanceof PackRow pack) {
            drop.setPack(PackCodec.encode(FragmentLabel.nameOf(pack)));
        }
        return drop.build();
    }

    /**
     * Treats lost nodes as if they had deleted their chunks, because otherwise the rows would pile
     * up and delay the deletions on all other nodes. A lost node that comes back gets its deletions
     * in response to its chunk report. A row that is not fenced yet keeps the node, which may be
     * needed for the fence.
     */
    private void leaveOutLost(List<GarbageRow> rows) {
        Set<NodeId> away = lost.get();
        Map<NodeId, List<ChunkId>> chunks = new HashMap<>();
        for (GarbageRow row : rows) {
            for (NodeId id : row.replicas().nodes()) {
                NodeTable.Node node = nodes.node(id);
                if (node == null
                        || node.row().gone()
                        || (away.contains(id) && fences.mayDrop(row))) {
                    chunks.computeIfAbsent(id, _ -> new ArrayList<>()).add(row.chunk());
                }
            }
        }
        chunks.forEach(this::onDropped);
    }

    private void fence(ChunkRow chunk) {
        var _ =
                fencer.fence(List.of(Optional.of(chunk)))
                        .whenCompleteAsync(
                                (fenced, failure) -> {
                                    fences.onRoundEnded(chunk.id());
                                    if (failure == null) {
                                        submit(new ChunkTransaction(fenced));
                                    } else {
                                        limited.say(
                                                "fence",
                                                chunk.id()
                                                        + " is not dropped yet: "
                                                        + failure.getMessage());
                                    }
                                },
                                executor);
    }

    /** Of the chunks that a node reports, those that it must delete. */
    public CompletableFuture<List<DropChunk>> onReport(NodeId node, List<Long> held) {
        List<DropChunk> drops =
                log.read(
                        tables ->
                                held.stream()
                                        .map(id -> orphan(tables, node, new ChunkId(id)))
                                        .filter(Objects::nonNull)
                                        .toList());
        orphans += drops.stream().filter(drop -> !drop.hasPack()).count();
        return durable(drops);
    }

    /** Replicas that nodes reported without being members, since the start. */
    public long orphans() {
        return orphans;
    }

    private @Nullable DropChunk orphan(Tables tables, NodeId node, ChunkId id) {
        if (Restores.isPending(tables) || Restores.refusal(tables, id) != null) {
            return null; // The row may be older than the replica.
        }
        ChunkRow row = tables.chunk(id);
        if (row != null) {
            // The node may have promised the epoch of a move that was never committed.
            return row.replicas().contains(node) || needed.test(row, node)
                    ? null
                    : DropChunk.newBuilder()
                            .setChunk(id.value())
                            .setFencedEpoch(row.epoch())
                            .setTombstone(true)
                            .build();
        }
        if (pending.test(id) || tables.packs().packOf(id) != null) {
            return null;
        }
        boolean known = Long.compareUnsigned(id.value(), tables.counter(Counter.CHUNK)) <= 0;
        boolean waits = tables.garbage(id) != null;
        // An id that was never allocated means that this server has lost data. Such a chunk is
        // left alone.
        if (!known || waits) {
            return null;
        }
        // The chunk's last epoch was deleted with its row, so use the cluster's last epoch, which
        // is at least as high.
        return drop(tables, id, epochs.last());
    }

    private void submit(org.keelfs.metadata.log.Transaction<?> command) {
        var _ =
                log.submit(command)
                        .whenComplete(
                                (_, failure) -> {
                                    if (failure != null) {
                                        LOG.warn("{} failed", command.kind(), failure);
                                    }
                                });
    }
}
