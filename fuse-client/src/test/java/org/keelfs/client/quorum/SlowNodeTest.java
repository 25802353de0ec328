package org.keelfs.client.quorum;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.client.quorum.ChunkIo.ChunkLookup;
import org.keelfs.model.InodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterRequest;

/** Which nodes a reader asks. Requests are counted, not time. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class SlowNodeTest {
    /** A mount reads each MiB of a chunk from another node. */
    private static final int TURN_SECTORS = 256;

    private static final QuorumConfig CONFIG =
            new QuorumConfig(3 * TURN_SECTORS, 30_000, 15_000, 40_000);

    @AutoClose private final MemoryCluster cluster = new MemoryCluster(4);
    @AutoClose private final ChunkIo mount = cluster.mount(CONFIG);
    private final MemoryNode first = cluster.nodes.getFirst();
    private final AtomicInteger readsOfFirst = new AtomicInteger();
    private OpenChunk chunk;

    @BeforeEach
    void writeAChunk() {
        var want = ChunkLookup.create(new InodeId(7), 0, new byte[] {1});
        chunk = Objects.requireNonNull(mount.open(List.of(want)).join().getFirst().chunk());
        for (int turn = 0; turn < 3; turn++) {
            var bytes = cluster.replies.allocate(Payload.STORED_SECTOR_BYTES);
            var _ =
                    mount.write(chunk, sector(turn), mount.nextTimestamp(chunk), bytes, _ -> {})
                            .join();
        }
        await().until(() -> !chunk.awaitsAnswer());
        first.refusal =
                request -> {
                    readsOfFirst.addAndGet(request instanceof RegisterRequest.Read ? 1 : 0);
                    return false;
                };
    }

    private static SectorRun sector(int turn) {
        return new SectorRun(turn * TURN_SECTORS, 1);
    }

    /** One read for each node. */
    private CompletableFuture<Void> readInTurn() {
        var reads = new CompletableFuture<?>[3];
        for (int turn = 0; turn < 3; turn++) {
            reads[turn] =
                    mount.read(chunk, sector(turn), List.of()).thenAccept(ReadValues::release);
        }
        return CompletableFuture.allOf(reads);
    }

    private long operations() {
        return cluster.nodes.stream().mapToLong(node -> node.operations.get()).sum();
    }

    @Test
    void aReadUnderALeaseAsksOneNode() {
        long before = operations();
        readInTurn().join();
        await().until(() -> !chunk.awaitsAnswer());
        assertEquals(3, operations() - before);
        assertEquals(1, readsOfFirst.get());
    }

    /** Its later writes would go to another object, which a replica may not have heard of. */
    @Test
    void aChunkThatTheMountHasForgottenIsReadFromAMajority() {
        mount.forget(new InodeId(7));
        long before = operations();
        readInTurn().join();
        await().until(() -> !chunk.awaitsAnswer());
        assertEquals(3 * 2, operations() - before);
    }

    @Test
    void aReadAfterTheTimeOfTheLeaseAsksTwoOfThreeHealthyNodes() {
        cluster.leaseInTime = false;
        long before = operations();
        readInTurn().join();
        await().until(() -> !chunk.awaitsAnswer());
        assertEquals(3 * 2, operations() - before);
        assertEquals(1, readsOfFirst.get());
    }

    @Test
    void aNodeThatWasLateIsAvoidedUntilItIsWellAgain() {
        first.replyAfterMs = CONFIG.lateMs() + 100;
        readInTurn().join();
        first.replyAfterMs = 0;
        readInTurn().join();
        assertEquals(1, readsOfFirst.get());
        await().pollInterval(200, TimeUnit.MILLISECONDS)
                .until(() -> readInTurn().thenApply(_ -> readsOfFirst.get() > 1).join());
    }

    /** Its calls fail only after a whole attempt. Reads must not wait for it until then. */
    @Test
    void aNodeThatStandsStillIsAvoidedBeforeItsCallsFail() throws Exception {
        first.mood = MemoryNode.Mood.SILENT;
        var _ = readInTurn();
        await().pollDelay(CONFIG.lateMs() + 100, TimeUnit.MILLISECONDS).until(() -> true);
        readInTurn().get(CONFIG.hedgeMs() / 2, TimeUnit.MILLISECONDS);
    }
}
