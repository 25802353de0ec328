package org.keelfs.metadata.gc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.base.SerialExecutor;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeRows;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.metadata.transaction.ReserveEpochsTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.wire.proto.MetadataProto.DropChunk;

/** Orders to delete chunks. No node answers here. */
class GarbageTest {
    private static final ReplicaSet LOST = set(1, 2, 3);
    private static final ReplicaSet OTHERS = set(4, 5, 6);
    private static final long SECOND_NS = 1_000_000_000L;

    @TempDir Path scratch;

    private final List<Throwable> fatal = new ArrayList<>();
    private final SerialExecutor serial = new SerialExecutor(fatal::add);

    /** Nodes that were asked to promise an epoch. */
    private final Set<NodeId> asked = new HashSet<>();

    /** Nodes that were silent for so long that their chunks move away. */
    private final Set<NodeId> lost = new HashSet<>();

    private LocalLog log;
    private Epochs epochs;
    private Garbage garbage;

    private static ReplicaSet set(int... nodes) {
        return new ReplicaSet(Arrays.stream(nodes).mapToObj(NodeId::new).toList());
    }

    /** A client of a node that cannot be reached. */
    private record Unreachable(NodeId node, Set<NodeId> asked) implements RpcClient {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            asked.add(node);
            return CompletableFuture.failedFuture(
                    new RpcException(RpcStatus.UNREACHABLE, "nobody is there"));
        }

        @Override
        public String address() {
            return node.toString();
        }

        @Override
        public boolean isConnected() {
            return false;
        }

        @Override
        public void close() {}
    }

    @BeforeEach
    void open() {
        log = LocalLog.open(scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), fatal::add);
        wire(log, 6);
    }

    private void wire(MetadataLog counted, int nodeCount) {
        Clock clock = Clock.SYSTEM;
        epochs = ReserveEpochsTransaction.epochsOf(log);
        List<NodeRow> rows =
                IntStream.rangeClosed(1, nodeCount)
                        .mapToObj(i -> NodeRows.of(i, "node" + i))
                        .toList();
        var nodes = new NodeTable(rows, SECOND_NS, clock.nanoTime());
        var links =
                new NodeLinks(
                        row -> new Unreachable(row.id(), asked),
                        _ -> new CompletableFuture<>(),
                        nodes,
                        ByteString.copyFrom(new byte[32]));
        var keys = new CapabilityKeys(new byte[CapabilityKeys.KEY_BYTES]);
        var issuer = new CapabilityIssuer(keys, clock, 60_000);
        var fencer = new Fencer(log, serial, links, issuer);
        garbage =
                new Garbage(
                        new ServiceContext(counted, serial, clock),
                        nodes,
                        epochs,
                        fencer,
                        (_, _) -> false,
                        () -> lost,
                        _ -> false);
    }

    @AfterEach
    void close() {
        log.close();
        assertEquals(List.of(), fatal);
    }

    private record Put(List<GarbageRow> rows) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            rows.forEach(tables::putGarbage);
            return true;
        }
    }

    /** Most nodes of the first files are silent for long. Files elsewhere must go nevertheless. */
    @Test
    void chunksThatCannotBeFencedHoldUpNoOthers() {
        var rows = new ArrayList<GarbageRow>();
        for (int i = 1; i <= 100; i++) {
            rows.add(new GarbageRow(new ChunkId(i), true, 0, 1, LOST));
        }
        rows.add(new GarbageRow(new ChunkId(101), true, 0, 1, OTHERS));
        assertTrue(log.submit(new Put(rows)).join().result());
        for (int heartbeat = 0; heartbeat < 20; heartbeat++) {
            serial.execute(() -> assertTrue(garbage.dropsFor(new NodeId(4)).join().isEmpty()));
        }
        assertTrue(asked.containsAll(OTHERS.nodes()), "asked were only " + asked);
    }

    /** Each heartbeat reads only some rows. Rows that stay for days would delay all deletions. */
    @Test
    void aLostNodeLearnsOfDeletionsByItsReport() {
        var away = new NodeId(1);
        var chunk = new ChunkId(7);
        var unfenced = new GarbageRow(new ChunkId(8), true, 0, 1, LOST);
        assertTrue(log.submit(new PutChunk(new ChunkId(9), epochs.draw())).join().result());
        var rows = List.of(new GarbageRow(chunk, false, 0, 1, set(1)), unfenced);
        assertTrue(log.submit(new Put(rows)).join().result());
        Runnable heartbeat = () -> assertTrue(garbage.dropsFor(new NodeId(4)).join().isEmpty());

        serial.execute(heartbeat);
        assertEquals(rows, log.read(tables -> tables.garbageAfter(0, 9)), "it is only silent");

        lost.add(away);
        serial.execute(heartbeat);
        assertEquals(List.of(unfenced), log.read(tables -> tables.garbageAfter(0, 9)));
        var orders = garbage.onReport(away, List.of(chunk.value())).join();
        assertEquals(List.of(chunk.value()), orders.stream().map(DropChunk::getChunk).toList());
    }

    /** The log, which counts the rows of garbage that its readers get. */
    private MetadataLog counting(AtomicLong rows) {
        ClassLoader loader = getClass().getClassLoader();
        UnaryOperator<Tables> counted =
                tables ->
                        (Tables)
                                Proxy.newProxyInstance(
                                        loader,
                                        new Class<?>[] {Tables.class},
                                        (_, method, args) -> {
                                            Object result = method.invoke(tables, args);
                                            rows.addAndGet(
                                                    method.getName().equals("garbageAfter")
                                                                    && result
                                                                            instanceof List<?> page
                                                            ? page.size()
                                                            : 0);
                                            return result;
                                        });
        return (MetadataLog)
                Proxy.newProxyInstance(
                        loader,
                        new Class<?>[] {MetadataLog.class},
                        (_, method, args) -> {
                            if (!method.getName().equals("read")) {
                                return method.invoke(log, args);
                            }
                            @SuppressWarnings("unchecked")
                            var reader = (Function<Tables, Object>) args[0];
                            return log.read(reader.compose(counted));
                        });
    }

    @Test
    void theRowsThatADeletionReadsDoNotGrowWithTheNodes() {
        int chunks = 5_000;
        var read = new AtomicLong();
        wire(counting(read), 120);
        var rows =
                IntStream.rangeClosed(1, chunks)
                        .mapToObj(
                                i ->
                                        new GarbageRow(
                                                new ChunkId(i),
                                                false,
                                                0,
                                                1,
                                                set(1 + i % 40, 41 + i % 40, 81 + i % 40)))
                        .toList();
        assertTrue(log.submit(new Put(rows)).join().result());
        Awaitility.await()
                .pollInSameThread()
                .atMost(Duration.ofMinutes(1))
                .until(
                        () -> {
                            IntStream.rangeClosed(1, 120)
                                    .mapToObj(NodeId::new)
                                    .forEach(
                                            node ->
                                                    garbage.onDropped(
                                                            node,
                                                            garbage.dropsFor(node).join().stream()
                                                                    .map(
                                                                            drop ->
                                                                                    new ChunkId(
                                                                                            drop
                                                                                                    .getChunk()))
                                                                    .toList()));
                            return log.read(tables -> tables.garbageAfter(0, 1)).isEmpty();
                        });
        assertTrue(read.get() <= 12 * chunks, read + " rows");
    }

    @Test
    void aLongReportFindsItsOrphansAndFewWaitAtATime() {
        var member = new ChunkId(1_000);
        assertTrue(log.submit(new PutChunk(member, epochs.draw())).join().result());
        var reads = new LinkedBlockingQueue<Runnable>();
        var reports =
                new ChunkReports(
                        new ServiceContext(log, serial, Clock.SYSTEM), garbage, reads::add);
        List<Long> held = LongStream.rangeClosed(1, member.value()).boxed().toList();
        var answers =
                IntStream.range(0, 8).mapToObj(_ -> reports.check(new NodeId(1), held)).toList();
        assertEquals(
                RpcStatus.BUSY,
                assertThrows(RpcException.class, () -> reports.check(new NodeId(2), held).isDone())
                        .status());
        Awaitility.await()
                .until(
                        () -> {
                            for (Runnable read = reads.poll(); read != null; read = reads.poll()) {
                                read.run();
                            }
                            return answers.getLast().isDone();
                        });
        assertEquals(
                held.subList(0, 999),
                answers.getLast().join().stream().map(DropChunk::getChunk).toList());
    }

    private record PutChunk(ChunkId chunk, long epoch) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            tables.putCounter(Counter.CHUNK, chunk.value());
            tables.putChunk(
                    ChunkRow.created(chunk, InodeId.ROOT, 0, epoch, new byte[] {1}, LOST, 0));
            return true;
        }
    }

    /**
     * The node has promised the epoch of the move, and refuses orders of earlier ones: it would
     * keep the replica for as long as the file lives.
     */
    @Test
    void aNodeGivesAwayWhatAMoveLeftThereThatWasNeverCommitted() {
        var chunk = new ChunkId(7);
        assertTrue(log.submit(new PutChunk(chunk, epochs.draw())).join().result());
        long move = epochs.draw();
        var drawn = new ChunkTransaction(new ChunkChange.Fence(chunk, move));
        assertTrue(log.submit(drawn).join().result().getFirst().isPresent());
        var order = garbage.onReport(new NodeId(4), List.of(chunk.value())).join().getFirst();
        assertTrue(order.getTombstone());
        assertTrue(
                order.getFencedEpoch() >= move,
                "the order is of epoch " + order.getFencedEpoch() + ", the move of " + move);
    }
}
