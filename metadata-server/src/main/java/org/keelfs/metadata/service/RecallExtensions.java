package org.keelfs.metadata.service;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.DiskClass;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Decides whether a session may exceed the deadline of a lease recall. A holder has to flush its
 * changes before it returns a lease, which can be slow through no fault of its own: the metadata
 * log may be stalled, or storage nodes may be unreachable or full. In these cases, and while it
 * reports progress, a session that keeps renewing gets more time. Confined to the service's
 * executor.
 */
public final class RecallExtensions {

    /**
     * The most chunks that are examined. A longer file is assumed to have chunks on any unreachable
     * or full node.
     */
    private static final int CHUNKS_MAX = 256;

    /**
     * A log sync that takes longer than this is considered stalled, rather than slowed by a busy
     * disk.
     */
    private static final long STALLED_NS = 1_000_000_000;

    private final ServiceContext context;
    private final NodeTable nodes;
    private final ServerDisk disk;

    /** The latest log sync that this class requested, and the time when it began. */
    private CompletableFuture<Long> sync = CompletableFuture.completedFuture(0L);

    private long syncBeganNs;

    public RecallExtensions(ServiceContext context, NodeTable nodes, ServerDisk disk) {
        this.context = context;
        this.nodes = nodes;
        this.disk = disk;
    }

    /** See {@link org.keelfs.metadata.lease.table.LeaseEffects#excuses}. */
    boolean hold(Session session, InodeId inode, boolean progressed, long waitedNs) {
        // An unprivileged session may lie about its progress.
        boolean trusted =
                !session.privileges().isUnprivileged()
                        || waitedNs < LeaseTable.UNPRIVILEGED_RECALL_NS_MAX;
        if (isLogStalled() || (trusted && disk.holdsBack(session.id()))) {
            return true; // Its queued operations must precede the lease return.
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
     * Whether, in the server's own view, too few nodes are reachable and have free space to write a
     * chunk of the file or a new chunk.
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
        if (tables.volume(file.volume()) instanceof VolumeRow volume
                && volume.classes().main() != DiskClass.NONE
                && nodes.placement().placeableBytes(volume.replicas(), volume.classes(), nowNs)
                        == 0) {
            return true; // The free space of other classes takes no new chunk of this volume.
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
