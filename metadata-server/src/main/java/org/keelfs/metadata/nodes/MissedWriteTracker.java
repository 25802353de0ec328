package org.keelfs.metadata.nodes;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.keelfs.base.Clock;
import org.keelfs.base.TokenBuckets;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lock.table.LockTable;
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
 */
public final class MissedWriteTracker {
    /** Files that wait for the listing of their chunks. With more, all nodes are compared. */
    private static final int FILES_MAX = 1_000_000;

    /** Rows of one step: some milliseconds. */
    private static final int STEP_ROWS = 512;

    /** Maximum number of sessions per connection whose files are listed. A mount has one. */
    private static final int SESSIONS_MAX = 4;

    /**
     * Limits the intake to 20,000 files a second, because a client could drop its connection
     * repeatedly.
     */
    private final TokenBuckets taken = new TokenBuckets(50_000, FILES_MAX);

    private final MetadataLog log;
    private final Clock clock;
    private final LeaseTable leases;
    private final LockTable locks;
    private final NodeTable nodes;
    private final Consumer<NodeRow> store;

    /** The files whose chunks are not listed yet, each with its next position. */
    private final SequencedMap<InodeId, Long> unlisted = new LinkedHashMap<>();

    /**
     * @param store submits a changed row to the log
     */
    public MissedWriteTracker(
            MetadataLog log,
            Clock clock,
            LeaseTable leases,
            LockTable locks,
            NodeTable nodes,
            Consumer<NodeRow> store) {
        this.log = log;
        this.clock = clock;
        this.leases = leases;
        this.locks = locks;
        this.nodes = nodes;
        this.store = store;
    }

    /** Lists further chunks of dead mounts. Called ten times a second. */
    public void tick() {
        if (!unlisted.isEmpty() && !nodes.comparisons().hasLongList(clock.nanoTime())) {
            listChunks(STEP_ROWS);
        }
        record();
    }

    /** Records in the rows of the nodes which comparisons are due, for the next leader. */
    private void record() {
        for (NodeTable.Node node : nodes.all()) {
            NodeRow before = node.row();
            NodeRow row = nodes.updateRow(before.id(), clock);
            if (!row.comparison().equals(before.comparison())) {
                store.accept(row);
            }
        }
    }

    /**
     * Records the missed writes that a live mount reports. The mount may forget them once the
     * returned future completes.
     */
    public CompletableFuture<Long> onReport(MountReport report) {
        if (report.getMissedCount() == 0) {
            return CompletableFuture.completedFuture(0L);
        }
        long nowNs = clock.nanoTime();
        for (MissedWrite missed : report.getMissedList()) {
            var node = new NodeId(missed.getNode());
            var chunk = new ChunkId(missed.getChunk());
            if (missed.getEpochChanged()) {
                nodes.comparisons().onEpochMissed(node, chunk, nowNs);
            } else {
                nodes.comparisons().onMissed(node, chunk, nowNs);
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
            onUnresponsive(session);
        }
        record();
    }

    private void compareAll(long nowNs) {
        nodes.all()
                .forEach(
                        node ->
                                nodes.comparisons()
                                        .onMissed(node.row().id(), new ChunkId(0), nowNs));
    }

    /** Handles sessions that have lost their connection but still hold their leases. */
    public void onUnresponsive(List<SessionId> sessions) {
        if (sessions.size() > SESSIONS_MAX) {
            compareAll(clock.nanoTime());
        } else {
            sessions.forEach(this::onUnresponsive);
        }
    }

    private void onUnresponsive(SessionId session) {
        if (unlisted.size() >= FILES_MAX || !taken.hasTokens("", clock.nanoTime())) {
            compareAll(clock.nanoTime());
            return;
        }
        var files = leases.writable(session, Integer.MAX_VALUE);
        taken.take("", files.size(), clock.nanoTime());
        files.forEach(file -> unlisted.put(file, 0L));
        log.read(tables -> sharedDevices(tables, session)).forEach(file -> unlisted.put(file, 0L));
        listChunks(NodeTable.MISSED_CHUNKS_MAX);
    }

    /**
     * The shared block devices that a session uses. They are found by its locks, because the host
     * of such a device has a lock on it and no lease.
     */
    private List<InodeId> sharedDevices(Tables tables, SessionId session) {
        return locks.used(session).stream()
                .limit(NodeTable.MISSED_CHUNKS_MAX)
                .filter(
                        id ->
                                tables.inode(id) instanceof InodeRow file
                                        && file.attributes().isSharedDevice())
                .toList();
    }

    private void listChunks(int rowsMax) {
        long nowNs = clock.nanoTime();
        for (ChunkRow row : log.read(tables -> nextChunks(tables, rowsMax))) {
            row.replicas()
                    .nodes()
                    .forEach(node -> nodes.comparisons().onMissed(node, row.id(), nowNs));
        }
        nodes.comparisons().setListing(!unlisted.isEmpty());
    }

    private List<ChunkRow> nextChunks(Tables tables, int rowsMax) {
        List<ChunkRow> rows = new ArrayList<>();
        int left = rowsMax;
        while (left > 0 && !unlisted.isEmpty()) {
            var file = unlisted.pollFirstEntry();
            List<ChunkMapEntry> positions =
                    tables.chunkMapFrom(file.getKey(), file.getValue(), left);
            positions.stream()
                    .map(position -> tables.chunk(position.chunk()))
                    .filter(Objects::nonNull)
                    .forEach(rows::add);
            if (positions.size() == left) {
                unlisted.putLast(file.getKey(), positions.getLast().index() + 1);
            }
            left -= 1 + positions.size();
        }
        return rows;
    }
}
