package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.FailoverPromise.CACHES_ARE_COHERENT;
import static org.keelfs.it.sim.failover.FailoverPromise.COMMANDS_APPLY_ONCE;
import static org.keelfs.it.sim.failover.FailoverPromise.LIVE_CHUNKS_STAY;
import static org.keelfs.it.sim.failover.FailoverPromise.NOTHING_ANSWERED_IS_LOST;
import static org.keelfs.it.sim.failover.FailoverPromise.NO_FAILURE;
import static org.keelfs.it.sim.failover.FailoverPromise.NUMBERS_ARE_UNIQUE;
import static org.keelfs.it.sim.failover.FailoverPromise.TABLES_ARE_EQUAL;

import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.failover.SimFile.Stage;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Restores;
import org.keelfs.namespace.UsageRecount;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.Layout;

/**
 * Checks what mounts, nodes and servers observe against the promises, and keeps the first
 * violation. The checker knows no broken variant.
 */
final class FailoverChecker {
    private final Map<String, SimFile> files = new LinkedHashMap<>();
    private final Map<Long, SimFile> fileOfChunk = new HashMap<>();
    private final Map<Long, Long> indexOfChunk = new HashMap<>();
    private final Map<Drawn, String> uses = new HashMap<>();

    /** Digests of the tables that a leader had after a whole record. */
    private final Set<Long> wholeStates = new HashSet<>();

    /** Digests of the tables after each committed entry, by its index. */
    private final Map<Long, Long> appliedStates = new HashMap<>();

    private FailoverRun.@Nullable Violation violation;
    private int fileCount;
    private boolean restored;
    private boolean hasSnapshots;

    private record Drawn(String kind, long number) {}

    FailoverRun.@Nullable Violation violation() {
        return violation;
    }

    /** Does not throw: a future of the product would swallow the exception. */
    void require(boolean holds, FailoverPromise promise, Supplier<String> otherwise) {
        if (!holds && violation == null) {
            violation = new FailoverRun.Violation(promise, otherwise.get());
        }
    }

    /** A program begins to create a file. */
    SimFile newFile() {
        var file = new SimFile("file" + ++fileCount);
        files.put(file.name, file);
        return file;
    }

    /** From now on a writer may get a copy of a chunk, which has a higher number. */
    void onSnapshotBegun() {
        hasSnapshots = true;
    }

    private boolean isCopy(long chunk, SimFile.Given earlier) {
        return hasSnapshots && chunk > earlier.chunk();
    }

    @Nullable SimFile fileOf(long inode) {
        return files.values().stream().filter(f -> f.inode == inode).findFirst().orElse(null);
    }

    /** The files that surely exist. */
    List<SimFile> liveFiles() {
        return files.values().stream().filter(file -> file.stage == Stage.CREATED).toList();
    }

    void onWrittenBack(SimFile file, long size, int errno) {
        require(
                errno == 0 || file.stage.compareTo(Stage.REMOVING) >= 0,
                NOTHING_ANSWERED_IS_LOST,
                () -> "a write-back of %s ends with errno %d".formatted(file, errno));
        if (errno == 0) {
            file.writeBacksAnswered++;
            file.size = Math.max(file.size, size);
        }
    }

    /** A number has reached a mount or a node. It may come again only for the same use. */
    void onNumber(String kind, long number, String use) {
        String first = uses.computeIfAbsent(new Drawn(kind, number), _ -> use);
        require(
                first.equals(use),
                NUMBERS_ARE_UNIQUE,
                () -> "%s %d is used for %s and for %s".formatted(kind, number, first, use));
    }

    void onCreated(SimFile file, long inode) {
        onNumber("inode", inode, file.name);
        require(
                file.inode == 0 || file.inode == inode,
                COMMANDS_APPLY_ONCE,
                () -> file + " has also inode " + inode);
        file.inode = inode;
        file.reach(Stage.CREATED);
    }

    /** A program lists the directory under a lease, while its mount has no command under way. */
    void onListed(String mount, Map<String, Long> inodes) {
        for (SimFile file : files.values()) {
            Long inode = inodes.get(file.name);
            require(
                    file.fits(inode != null),
                    CACHES_ARE_COHERENT,
                    () -> "%s lists %s, against %s".formatted(mount, inodes, file));
            if (inode != null && file.stage == Stage.CREATING) {
                onCreated(file, inode);
            } else if (inode == null && file.stage == Stage.REMOVING) {
                file.reach(Stage.REMOVED);
            }
        }
    }

    /** A program reads the size under a lease, and its mount has nothing to write back. */
    void onSize(String mount, SimFile file, long size) {
        require(
                size >= file.size,
                CACHES_ARE_COHERENT,
                () -> "%s reads size %d of %s, not %d".formatted(mount, size, file, file.size));
        file.size = Math.max(file.size, size);
    }

    void onLayout(SimFile file, long session, Layout layout) {
        long chunk = layout.getChunk();
        long index = layout.getChunkIndex();
        String users = layout.getWritable() ? "session " + session : "readers";
        onNumber("chunk", chunk, file.name + " at " + index);
        onNumber("epoch", layout.getEpoch(), users + " of chunk " + chunk);
        fileOfChunk.put(chunk, file);
        indexOfChunk.put(chunk, index);
        SimFile.Given before = file.chunks.get(index);
        require(
                before == null || before.chunk() == chunk || isCopy(chunk, before),
                NOTHING_ANSWERED_IS_LOST,
                () -> "%s had %s, and has chunk %d now".formatted(file, before, chunk));
        if (before == null || before.epoch() < layout.getEpoch()) {
            file.chunks.put(index, new SimFile.Given(chunk, layout.getEpoch()));
        }
    }

    /** Whether the file of this chunk is surely removed. */
    boolean isGarbage(long chunk) {
        SimFile file = fileOfChunk.get(chunk);
        return file != null && file.stage == Stage.REMOVED;
    }

    /** A node drops its replica. */
    void onDrop(String node, long chunk, Tables committed) {
        SimFile file = fileOfChunk.get(chunk);
        boolean wanted =
                file != null && file.stage == Stage.CREATED && !isReplaced(file, chunk, committed);
        require(
                !wanted && committed.chunk(new ChunkId(chunk)) == null,
                LIVE_CHUNKS_STAY,
                () -> "%s drops chunk %d of %s".formatted(node, chunk, file));
    }

    /** Whether the committed map of a file has a copy in the place of this chunk. */
    private boolean isReplaced(SimFile file, long chunk, Tables committed) {
        return hasSnapshots
                && committed.chunkAt(new InodeId(file.inode), indexOfChunk.getOrDefault(chunk, 0L))
                        instanceof ChunkId now
                && now.value() > chunk;
    }

    /** A leader has applied a whole record to its layers. */
    void onRecord(long digest) {
        wholeStates.add(digest);
    }

    /** A server has applied a committed entry. */
    void onApplied(String server, long index, long digest) {
        require(
                wholeStates.contains(digest),
                TABLES_ARE_EQUAL,
                () -> "after entry %d, %s has tables that no leader had".formatted(index, server));
        require(
                appliedStates.computeIfAbsent(index, _ -> digest) == digest,
                TABLES_ARE_EQUAL,
                () -> "after entry %d, %s has other tables than a peer".formatted(index, server));
    }

    /** A restore loses the latest files by design. Their chunks and numbers stay protected. */
    void onRestored() {
        files.clear();
        appliedStates.clear();
        restored = true;
    }

    /** Compares the committed tables with all answers so far. */
    void checkTables(Tables tables) {
        require(
                restored || !Restores.isPending(tables),
                NO_FAILURE,
                () -> "the servers take their tables for an older copy");
        new UsageRecount(
                        tables,
                        _ -> {},
                        wrong -> require(false, FailoverPromise.SUMS_ARE_RIGHT, wrong::toString))
                .run();
        InodeId root = tables.volumes().getFirst().root();
        for (SimFile file : files.values()) {
            var entry = tables.entry(root, Name.of(file.name.getBytes(StandardCharsets.UTF_8)));
            require(
                    file.fits(entry != null),
                    NOTHING_ANSWERED_IS_LOST,
                    () -> "the tables " + (entry == null ? "lack " : "have ") + file);
            InodeRow row = file.inode == 0 ? null : tables.inode(new InodeId(file.inode));
            if (row != null) {
                checkFile(tables, file, row);
            }
        }
    }

    private void checkFile(Tables tables, SimFile file, InodeRow row) {
        long applied = row.attributes().allocatedSectors();
        require(
                row.attributes().size() >= file.size && applied >= file.writeBacksAnswered,
                NOTHING_ANSWERED_IS_LOST,
                () -> "%s lacks a write-back: %s".formatted(file, row.attributes()));
        require(
                applied <= file.writeBacksSent,
                COMMANDS_APPLY_ONCE,
                () ->
                        "%d write-backs of %s applied %d times"
                                .formatted(file.writeBacksSent, file, applied));
        file.chunks.forEach(
                (index, given) -> {
                    ChunkId id = tables.chunkAt(row.id(), index);
                    ChunkRow chunk = id == null ? null : tables.chunk(id);
                    require(
                            chunk != null
                                    && (chunk.id().value() == given.chunk()
                                            || isCopy(chunk.id().value(), given))
                                    && chunk.epoch() >= given.epoch(),
                            NOTHING_ANSWERED_IS_LOST,
                            () -> "the tables lack %s of %s".formatted(given, file));
                });
    }
}
