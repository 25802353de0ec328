package org.keelfs.client.quorum;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.CounterSource;
import org.keelfs.register.Digest;
import org.keelfs.register.QuorumLost;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.WriteOutcome;
import org.keelfs.register.WriteRound;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.Replica;

@Timeout(value = 60, unit = TimeUnit.SECONDS)
class RoundDriverTest {
    private static final List<NodeId> NODES = List.of(new NodeId(1), new NodeId(2), new NodeId(3));
    private static final SectorRun RUN = new SectorRun(0, 1);
    private static final QuorumConfig CONFIG = new QuorumConfig(256, 400, 200, 20_000);
    private static final Layout LAYOUT =
            Layout.newBuilder()
                    .addAllReplicas(NODES.stream().map(RoundDriverTest::replica).toList())
                    .setExpiresMs(Long.MAX_VALUE)
                    .build();
    private static final long ATTEMPT_NS = 50_000_000;
    private static final long DEADLINE_NS = 2_000_000_000L;

    private final MemoryCluster cluster = new MemoryCluster(1);
    private final RoundTicker ticker = new RoundTicker(cluster.timer);
    private final NodeConnections nodes =
            new NodeConnections((_, _, port) -> cluster.nodes.get(port - 1), CONFIG);

    /** A chunk that tells of each request just before it is sent. */
    private final class Chunk extends OpenChunk {
        private volatile Consumer<NodeId> beforeSending = _ -> {};

        Chunk() {
            super(
                    new Shared(
                            cluster.layouts(1), nodes, ticker, CONFIG, _ -> {}, new AtomicLong()),
                    LAYOUT,
                    new ChunkGrant(
                            new ChunkId(7),
                            5,
                            new ReplicaSet(NODES),
                            new SectorRun(0, 256),
                            ChunkGrant.Mode.WRITE,
                            new SessionId(1)),
                    0);
            open(ChunkSession.created(grant(), new CounterSource()));
        }

        @Override
        void onSent(NodeId to) {
            beforeSending.accept(to);
        }
    }

    private static Replica replica(NodeId node) {
        return Replica.newBuilder().setNode(node.value()).setPort(node.value()).build();
    }

    @AfterEach
    void close() {
        ticker.close();
        nodes.close();
        cluster.close();
    }

    private WriteRound round(Chunk chunk, PayloadBuffer bytes) {
        var times = new RoundTimes(ATTEMPT_NS, System.nanoTime() + DEADLINE_NS);
        return new WriteRound(chunk.session(), RUN, chunk.session().nextTimestamp(), bytes, times);
    }

    private static CompletableFuture<WriteOutcome> start(
            RoundDriver<WriteOutcome> driver, PayloadBuffer bytes) {
        return driver.start().whenComplete((_, _) -> bytes.release());
    }

    /** The bytes of the round are given back at its end, and other rounds need the ticker. */
    @Test
    void aRoundMayEndWhileItsRequestsAreSentAgain() throws Exception {
        LAYOUT.getReplicasList().forEach(nodes::learn);
        cluster.nodes.forEach(node -> node.mood = MemoryNode.Mood.SILENT);
        var chunk = new Chunk();
        PayloadBuffer bytes = cluster.replies.allocate(Payload.STORED_SECTOR_BYTES);
        WriteRound round = round(chunk, bytes);
        var driver = new RoundDriver<>(chunk, round);
        CompletableFuture<WriteOutcome> written = start(driver, bytes);
        chunk.beforeSending =
                _ -> {
                    chunk.beforeSending = _ -> {};
                    var stored =
                            new SectorOutcome.Replied(new RegisterReply.Stored(1, Digest.EMPTY));
                    for (NodeId node : NODES) {
                        driver.onAnswer(node, round.request(), stored, PayloadBuffer.EMPTY);
                    }
                };
        assertInstanceOf(WriteOutcome.Stored.class, written.get());

        PayloadBuffer more = cluster.replies.allocate(Payload.STORED_SECTOR_BYTES);
        var next = start(new RoundDriver<>(chunk, round(chunk, more)), more);
        await("the next round ends at its deadline").until(next::isDone);
        assertInstanceOf(QuorumLost.class, next.get());
        await("all bytes are given back").until(() -> cluster.replies.bytesInUse() == 0);
    }

    /** The read of a lost pack waits as long as the write may take. */
    @Test
    void aWriterDoesNotWaitForALostPack() throws Exception {
        var uncovered = new Chunk().findUncovered(CompletableFuture::new);
        assertTrue(uncovered.get(CONFIG.operationTimeoutMs() / 2, TimeUnit.MILLISECONDS).isEmpty());
    }
}
