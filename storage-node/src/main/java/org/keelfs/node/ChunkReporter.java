package org.keelfs.node;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.node.heal.RecentCopies;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.ChunkReportReply;
import org.keelfs.wire.proto.MetadataProto.ChunkReportRequest;
import org.keelfs.wire.proto.MetadataProto.DropChunk;

/**
 * Periodically reports all chunks of this node to the metadata server, one part after each
 * heartbeat. The reports serve only to find orphaned chunks; ordinary instructions to drop chunks
 * arrive in heartbeat replies. Confined to the thread of {@link MetadataLink}.
 */
final class ChunkReporter {
    private static final long PAUSE_NS_MIN = TimeUnit.MINUTES.toNanos(10);

    /**
     * Pause between reports, per chunk. The server reads a row for each chunk, so this averages ten
     * rows a second per node. A full 16 TB disk reports every seven hours.
     */
    private static final long PAUSE_NS_PER_CHUNK = 100_000_000;

    private static final int PART_CHUNKS = 4_096;

    /**
     * Recently copied chunks per part. Each may cost an index read, which delays the next
     * heartbeat.
     */
    private static final int PART_COPIES = 64;

    /** The timeout is long because the server may have to read each row from a hard disk. */
    private static final long TIMEOUT_MS = 600_000;

    /** How long to wait for the reply. A later reply is picked up after the next heartbeat. */
    private static final long WAIT_MS = 200;

    /**
     * A gap this long triggers a new report, because the server may have given up on this node in
     * that time, and a successor of the server would not know.
     */
    private static final long LIVENESS_TIMEOUT_NS = TimeUnit.MINUTES.toNanos(2);

    private final RpcCaller server;
    private final BiFunction<Long, Integer, List<Long>> chunksFrom;
    private final RecentCopies copies;
    private final LongSupplier nanoTime;

    /**
     * When the next full report is due. It stays in the past until the last part has been replied
     * to.
     */
    private long dueNs;

    /** The first chunk of the next part. */
    private long from;

    private long reported;
    private long steppedNs;
    private @Nullable SentPart sent;

    private record SentPart(
            List<Long> chunks, boolean ofAll, CompletableFuture<ChunkReportReply> reply) {}

    /**
     * @param chunksFrom {@link StoreReports#chunksFrom}
     */
    ChunkReporter(
            RpcCaller server,
            BiFunction<Long, Integer, List<Long>> chunksFrom,
            RecentCopies copies,
            LongSupplier nanoTime) {
        this.server = server;
        this.chunksFrom = chunksFrom;
        this.copies = copies;
        this.nanoTime = nanoTime;
        this.dueNs = nanoTime.getAsLong();
        this.steppedNs = dueNs;
    }

    /** Begins a report now. */
    void begin() {
        sent = null;
        from = 0;
        reported = 0;
        dueNs = nanoTime.getAsLong();
    }

    /** Sends the next part if one is due, and returns the drop instructions that have arrived. */
    List<DropChunk> step(int node) throws InterruptedException {
        long nowNs = nanoTime.getAsLong();
        if (nowNs - steppedNs > LIVENESS_TIMEOUT_NS && nowNs - dueNs < 0) {
            begin();
        }
        steppedNs = nowNs;
        SentPart part = sent == null ? send(node) : sent;
        if (part == null) {
            return List.of();
        }
        sent = null;
        try {
            List<DropChunk> drops = part.reply.get(WAIT_MS, TimeUnit.MILLISECONDS).getDropsList();
            if (part.ofAll) {
                onAnswered(part.chunks);
            }
            return drops;
        } catch (TimeoutException _) {
            sent = part;
        } catch (ExecutionException e) {
            if (!part.ofAll) {
                part.chunks.forEach(id -> copies.add(id, nowNs));
            }
            if (!(e.getCause() instanceof RpcException refusal)) {
                throw new IllegalStateException(e);
            }
            if (refusal.status() != RpcStatus.BUSY) {
                throw refusal;
            }
        }
        return List.of();
    }

    private @Nullable SentPart send(int node) {
        long nowNs = nanoTime.getAsLong();
        boolean ofAll = nowNs - dueNs >= 0;
        List<Long> chunks =
                ofAll ? chunksFrom.apply(from, PART_CHUNKS) : copies.takeDue(PART_COPIES, nowNs);
        if (!ofAll && chunks.isEmpty()) {
            return null;
        }
        var request =
                ChunkReportRequest.newBuilder()
                        .setNode(node)
                        .addAllChunks(chunks)
                        .setLast(ofAll && chunks.size() < PART_CHUNKS);
        return new SentPart(
                chunks, ofAll, server.call(Rpcs.CHUNK_REPORT, request.build(), TIMEOUT_MS));
    }

    private void onAnswered(List<Long> chunks) {
        reported += chunks.size();
        if (chunks.size() == PART_CHUNKS) {
            from = chunks.getLast() + 1;
            return;
        }
        long pauseNs = Math.max(PAUSE_NS_MIN, reported * PAUSE_NS_PER_CHUNK);
        begin();
        // Add jitter, so that nodes that started together drift apart.
        dueNs += pauseNs + ThreadLocalRandom.current().nextLong(pauseNs / 4);
    }
}
