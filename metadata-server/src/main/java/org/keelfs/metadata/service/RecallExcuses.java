package org.keelfs.metadata.service;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Decides whether a session that renews may take longer with a recall. Confined to the service's
 * executor.
 */
public final class RecallExcuses {

    /** Of a longer file, any silent or full node may have a chunk. */
    private static final int CHUNKS_MAX = 256;

    /** A sync of the log that takes longer than this is not just one of a busy disk. */
    private static final long STALLED_NS = 1_000_000_000;

    private final ServiceContext context;
    private final NodeTable nodes;
    private final ServerDisk disk;

    /** The latest sync of the log that this class has asked for, and its start. */
    private CompletableFuture<Long> sync = CompletableFuture.completedFuture(0L);

    private long syncBeganNs;

    public RecallExcuses(ServiceContext context, NodeTable nodes, ServerDisk disk) {
        this.context = context;
        this.nodes = nodes;
        this.disk = disk;
    }

    /** See {@link org.keelfs.metadata.lease.table.LeaseEffects#excuses}. */
    boolean hold(Session session, InodeId inode, boolean progressed, long waitedNs) {
        // A session below the role root may lie about its progress.
        boolean trusted =
                !session.rights().isLimited() || waitedNs < LeaseTable.LIMITED_RECALL_NS_MAX;
        if (isLogStalled() || (trusted && disk.holdsBack(session.id()))) {
            return true; // Its queue must precede the return.
        }
        boolean believed = progressed && trusted;
        return context.log()
                .read(
                        tables ->
                                tables.inode(inode) instanceof InodeRow file
                                        && file.attributes().isRegular()
                                        && (believed || missesNodes(tables, file)));
    }

    /** Whether a sync that began at an earlier renewal is still in progress. */
    private boolean isLogStalled() {
        long nowNs = context.clock().nanoTime();
        if (sync.isDone()) {
            sync = context.log().syncRead();
            syncBeganNs = nowNs;
        }
        return nowNs - syncBeganNs > STALLED_NS;
    }

    /**
     * Whether the server itself misses the nodes or the space for a chunk of the file, or for a new
     * one.
     */
    private boolean missesNodes(Tables tables, InodeRow file) {
        long nowNs = context.clock().nanoTime();
        Map<Boolean, List<NodeId>> takesWrites =
                nodes.all().stream()
                        .filter(node -> !node.row().gone())
                        .map(node -> node.row().id())
                        .collect(
                                Collectors.partitioningBy(
                                        id -> nodes.answers(id, nowNs) && !nodes.isFull(id)));
        List<NodeId> usable = takesWrites.getOrDefault(true, List.of());
        int missing = takesWrites.getOrDefault(false, List.of()).size();
        int replicas =
                tables.volume(file.volume()) instanceof VolumeRow volume && volume.resizing() == 0
                        ? volume.replicas()
                        : 1;
        boolean anyFull =
                takesWrites.getOrDefault(false, List.of()).stream().anyMatch(nodes::isFull);
        if (usable.size() < (anyFull ? replicas : replicas / 2 + 1)) {
            return true;
        }
        if (2 * missing < replicas) {
            return false;
        }
        List<ChunkMapEntry> entries = tables.chunkMapFrom(file.id(), 0, CHUNKS_MAX);
        return entries.size() == CHUNKS_MAX
                || entries.stream()
                        .anyMatch(
                                entry ->
                                        tables.chunk(entry.chunk()) instanceof ChunkRow chunk
                                                && chunk.replicas().nodes().stream()
                                                                .filter(usable::contains)
                                                                .count()
                                                        < chunk.replicas().majority());
    }
}
