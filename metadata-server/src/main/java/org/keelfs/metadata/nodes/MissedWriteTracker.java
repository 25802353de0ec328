package org.keelfs.metadata.nodes;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.keelfs.base.Clock;
import org.keelfs.lease.LeaseTable;
import org.keelfs.lock.LockTable;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.MissedWrite;
import org.keelfs.wire.proto.MetadataProto.MountReport;

/**
 * Schedules comparisons of the replicas that may have missed writes of a mount. A mount that dies
 * reports none, so the server compares the chunks of all files that the mount could write. Confined
 * to the service's executor.
 *
 * @param store submits a changed row to the log
 */
public record MissedWriteTracker(
        MetadataLog log,
        Clock clock,
        LeaseTable leases,
        LockTable locks,
        NodeTable nodes,
        Consumer<NodeRow> store) {
    private static final int LIMIT = NodeTable.MISSED_CHUNKS_MAX;

    /** Sessions of one connection whose files are read. A mount has one. */
    private static final int SESSIONS_MAX = 4;

    /** Records in the rows of the nodes which comparisons are due, for the next leader. */
    public void record() {
        for (NodeTable.Node node : nodes.all()) {
            NodeRow before = node.row();
            NodeRow row = nodes.updateRow(before.id(), clock);
            if (!row.comparison().equals(before.comparison())) {
                store.accept(row);
            }
        }
    }

    /** A living mount names the writes itself. It may forget them when the result is complete. */
    public CompletableFuture<Long> onReport(MountReport report) {
        if (report.getMissedCount() == 0) {
            return CompletableFuture.completedFuture(0L);
        }
        long nowNs = clock.nanoTime();
        for (MissedWrite missed : report.getMissedList()) {
            var node = new NodeId(missed.getNode());
            var chunk = new ChunkId(missed.getChunk());
            if (missed.getEpochChanged()) {
                nodes.onEpochMissed(node, chunk, nowNs);
            } else {
                nodes.onMissed(node, chunk, nowNs);
            }
        }
        record();
        return log.syncRead();
    }

    /**
     * The session is being evicted. If it has died with the last leader, its leases are unknown,
     * and it may have written to any chunk.
     */
    public void onEvicted(SessionId session, boolean connected) {
        if (leases.isReclaiming(session)) {
            compareAll(clock.nanoTime());
        } else if (connected) {
            onSilent(session);
        }
        record();
    }

    private void compareAll(long nowNs) {
        nodes.all().forEach(node -> nodes.onMissed(node.row().id(), new ChunkId(0), nowNs));
    }

    /** These sessions have lost their connection. They still have their leases. */
    public void onSilent(List<SessionId> sessions) {
        if (sessions.size() > SESSIONS_MAX) {
            compareAll(clock.nanoTime());
        } else {
            sessions.forEach(this::onSilent);
        }
    }

    private void onSilent(SessionId session) {
        List<InodeId> files = new ArrayList<>(leases.writable(session, LIMIT));
        files.addAll(log.read(tables -> sharedDevices(tables, session)));
        List<ChunkRow> rows = log.read(tables -> chunksOf(tables, files));
        long nowNs = clock.nanoTime();
        if (files.size() >= LIMIT || rows.size() >= LIMIT) {
            compareAll(nowNs);
            return;
        }
        for (ChunkRow row : rows) {
            row.replicas().nodes().forEach(node -> nodes.onMissed(node, row.id(), nowNs));
        }
    }

    /** The host of a shared block device has a lock on it, and no lease. */
    private List<InodeId> sharedDevices(Tables tables, SessionId session) {
        return locks.used(session).stream()
                .limit(LIMIT)
                .filter(
                        id ->
                                tables.inode(id) instanceof InodeRow file
                                        && file.attributes().isSharedDevice())
                .toList();
    }

    private static List<ChunkRow> chunksOf(Tables tables, List<InodeId> files) {
        List<ChunkRow> rows = new ArrayList<>();
        for (int i = 0; i < files.size() && rows.size() < LIMIT; i++) {
            for (ChunkMapEntry position : tables.chunkMapFrom(files.get(i), 0, LIMIT)) {
                ChunkRow row = tables.chunk(position.chunk());
                if (row != null) {
                    rows.add(row);
                }
            }
        }
        return rows;
    }
}
