package org.keelfs.node;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.node.heal.RecentCopies;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.ChunkReportRequest;

/** When a node with 36,000 chunks reports which of them. */
class ChunkReporterTest {
    private static final int CHUNKS = 36_000;

    private final List<Long> reported = new ArrayList<>();
    private final RecentCopies copies = new RecentCopies(id -> id < CHUNKS);
    private long nowNs;
    private boolean isBusy;
    private final ChunkReporter reporter =
            new ChunkReporter(
                    (_, body, _, _) -> answer((ChunkReportRequest) body),
                    (first, limit) -> LongStream.range(first, CHUNKS).limit(limit).boxed().toList(),
                    copies,
                    () -> nowNs);

    private CompletableFuture<RpcReply> answer(ChunkReportRequest request) {
        if (isBusy) {
            return CompletableFuture.failedFuture(new RpcException(RpcStatus.BUSY, "busy"));
        }
        reported.addAll(request.getChunksList());
        return CompletableFuture.completedFuture(
                new RpcReply(ByteBuffer.allocate(0), PayloadBuffer.EMPTY));
    }

    private List<Long> reportedIn(int minutes) throws InterruptedException {
        reported.clear();
        for (int i = 0; i < 12 * minutes; i++) {
            nowNs += TimeUnit.SECONDS.toNanos(5);
            var _ = reporter.step(1);
        }
        return reported;
    }

    @BeforeEach
    void reportAtTheStart() throws InterruptedException {
        assertEquals(LongStream.range(0, CHUNKS).boxed().toList(), reportedIn(1));
    }

    @Test
    void thePauseGrowsWithTheChunks() throws InterruptedException {
        assertEquals(List.of(), reportedIn(59));
        assertEquals(CHUNKS, reportedIn(18).size());
    }

    @Test
    void aLongSilenceEndsThePauseAndABusyServerMissesNothing() throws InterruptedException {
        nowNs += TimeUnit.MINUTES.toNanos(3);
        isBusy = true;
        var _ = reportedIn(1);
        isBusy = false;
        assertEquals(CHUNKS, reportedIn(1).size());
    }

    @Test
    void aCopyIsReportedOnceWhenItsMoveIsOver() throws InterruptedException {
        copies.add(7, nowNs);
        copies.add(CHUNKS + 1, nowNs);
        assertEquals(List.of(), reportedIn(9));
        isBusy = true;
        var _ = reportedIn(2);
        isBusy = false;
        assertEquals(List.of(7L), reportedIn(40));
    }
}
