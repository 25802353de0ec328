package org.keelfs.metadata.gc;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.DropChunk;

/**
 * Finds orphaned replicas in the chunk reports of the nodes. Nearly all reported chunks belong on
 * their node, and a reader thread filters these out so that applications do not wait for that work.
 * Only {@link Garbage} decides about the rest. Confined to the service's executor.
 */
public final class ChunkReports {
    /**
     * Maximum number of queued report parts, which are read one at a time. A node whose part is
     * rejected resends it later.
     */
    private static final int PARTS_MAX = 8;

    /** Chunks for one task of the executor: some milliseconds. */
    private static final int TASK_CHUNKS = 256;

    private final ServiceContext context;
    private final Garbage garbage;
    private final Executor readers;
    private CompletableFuture<?> last = CompletableFuture.completedFuture(null);
    private int parts;

    public ChunkReports(ServiceContext context, Garbage garbage, Executor readers) {
        this.context = context;
        this.garbage = garbage;
        this.readers = readers;
    }

    /**
     * Of the chunks that a node reports, those that it must delete.
     *
     * @throws RpcException BUSY while many other nodes report
     */
    public CompletableFuture<List<DropChunk>> check(NodeId node, List<Long> held) {
        if (held.size() <= TASK_CHUNKS) {
            return garbage.onReport(node, held);
        }
        if (parts >= PARTS_MAX) {
            throw new RpcException(RpcStatus.BUSY, "other nodes report their chunks");
        }
        parts++;
        CompletableFuture<List<DropChunk>> drops =
                last.thenApplyAsync(
                                _ ->
                                        context.log()
                                                .readCommitted(
                                                        tables ->
                                                                held.stream()
                                                                        .filter(
                                                                                id ->
                                                                                        !belongs(
                                                                                                tables,
                                                                                                new ChunkId(
                                                                                                        id),
                                                                                                node))
                                                                        .toList()),
                                readers)
                        .thenComposeAsync(
                                rest -> decide(node, rest, new ArrayList<>()), context.executor());
        last = drops.handleAsync((_, _) -> parts--, context.executor());
        return drops;
    }

    /**
     * Whether the chunk belongs on the node. Reading an outdated row is harmless, because it only
     * keeps a replica until the next report.
     */
    private static boolean belongs(Tables tables, ChunkId id, NodeId node) {
        return tables.chunk(id) instanceof ChunkRow row
                ? row.replicas().contains(node)
                : tables.packs().packOf(id) != null;
    }

    private CompletableFuture<List<DropChunk>> decide(
            NodeId node, List<Long> rest, List<DropChunk> drops) {
        if (rest.isEmpty()) {
            return CompletableFuture.completedFuture(drops);
        }
        int count = Math.min(TASK_CHUNKS, rest.size());
        // The executor may run on an event loop. Switching threads lets that loop read incoming
        // calls.
        return garbage.onReport(node, rest.subList(0, count))
                .thenAcceptAsync(drops::addAll, readers)
                .thenComposeAsync(
                        _ -> decide(node, rest.subList(count, rest.size()), drops),
                        context.executor());
    }
}
