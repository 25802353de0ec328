package org.keelfs.metadata.fsck;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Pages;
import org.keelfs.base.Plural;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.EarlyChunks;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.RemovalRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Checks the rows of the metadata tables against each other: directory entries, link counts, sizes,
 * reference counts and counters. It reads one consistent state of the tables, so concurrent changes
 * cause no false findings. Each inode, directory entry, position and chunk is read at most twice.
 */
final class TableCheck {
    /** Rows that are read at a time. */
    static final int PAGE = 1_024;

    /** st_size of every directory. */
    private static final long DIRECTORY_BYTES = 4096;

    private final Tables tables;
    private final Clock clock;
    private final Steps steps;
    private final Consumer<Finding> out;
    private final Set<InodeId> roots = new HashSet<>();
    private final Tally names = new Tally();
    private final Tally references = new Tally();
    private final Tally copies = new Tally();

    /** Whether the count has seen all references of snapshots. */
    private boolean hasSoundLayers;

    /** Receives progress reports. */
    interface Steps {
        /** Another part of the work begins. */
        default void begin(String doing, long rowsMax) {}

        /** Reports that this many more rows were read. May throw to cancel the check. */
        void onRows(int count);

        /** A replica of this chunk could not be compared, or not be read. */
        default void onUnchecked(ChunkId chunk) {}
    }

    TableCheck(Tables tables, Clock clock, Steps steps, Consumer<Finding> out) {
        this.tables = tables;
        this.clock = clock;
        this.steps = steps;
        this.out = out;
    }

    void run() {
        tables.volumes().forEach(volume -> roots.add(volume.root()));
        tables.removedVolumes().all().forEach(removed -> roots.add(removed.volume().root()));
        forEachInode(
                row -> {
                    if (row.isDirectory()) {
                        checkDirectory(row);
                    } else {
                        checkPositions(row);
                    }
                });
        countRemovedPositions();
        checkSnapshots();
        var nodeSets = new NodeSetCheck(tables, steps, out);
        var packs = new PackTableCheck(tables.packs(), steps, this::reportReferences);
        forEachChunk(
                row -> {
                    nodeSets.onRow(NodeSetEntry.of(row));
                    if (row.pack() != 0) {
                        packs.onReference(row.inode(), row.id(), row.pack());
                    }
                    ChunkId origin = row.origin();
                    if (origin != null) {
                        references.add(origin.value());
                        copies.add(origin.value());
                    }
                });
        long inodes = forEachInode(this::checkNames);
        long chunks = forEachChunk(this::checkReferences);
        packs.run(references, nodeSets);
        nodeSets.run();
        checkCounter(Counter.LIVE_INODES, inodes);
        checkCounter(Counter.LIVE_CHUNKS, chunks);
    }

    private long forEachInode(Consumer<InodeRow> action) {
        return forEachInode(tables, steps::onRows, action);
    }

    /**
     * Runs the action for each inode.
     *
     * @param onRows called with the number of rows after each page
     * @return the number of inodes
     */
    static long forEachInode(Tables tables, IntConsumer onRows, Consumer<InodeRow> action) {
        long count = 0;
        for (List<InodeRow> rows :
                Pages.of(new InodeId(0), PAGE, tables::inodesAfter, InodeRow::id)) {
            rows.forEach(action);
            count += rows.size();
            onRows.accept(rows.size());
        }
        return count;
    }

    private long forEachChunk(Consumer<ChunkRow> action) {
        long count = 0;
        for (List<ChunkRow> rows :
                Pages.of(0L, PAGE, tables::chunksAfter, chunk -> chunk.id().value())) {
            rows.forEach(action);
            count += rows.size();
            steps.onRows(rows.size());
        }
        return count;
    }

    /** Runs the action for each entry of a directory. */
    static void forEachEntry(Tables tables, InodeId directory, Consumer<EntryRow> action) {
        Pages.of(
                        0L,
                        PAGE,
                        (at, size) -> tables.entriesAfter(directory, at, size),
                        EntryRow::position)
                .forEach(rows -> rows.forEach(action));
    }

    /** The chunk map of a file, in pages. */
    static Iterable<List<ChunkMapEntry>> chunkMap(Tables tables, InodeId file) {
        return Pages.of(
                0L,
                PAGE,
                (at, size) -> tables.chunkMapFrom(file, at, size),
                entry -> entry.index() + 1);
    }

    private void checkDirectory(InodeRow directory) {
        int[] links = {2};
        forEachEntry(
                tables,
                directory.id(),
                entry -> {
                    InodeRow row = tables.inode(entry.inode());
                    if (row == null || row.attributes().type() != entry.type()) {
                        String what =
                                row == null
                                        ? "does not exist"
                                        : "is not of the type " + entry.type();
                        String detail = "the name '%s' is of %s, which %s";
                        report(
                                Kind.DANGLING_NAME,
                                directory.id(),
                                detail.formatted(entry.name(), entry.inode(), what),
                                null);
                        return;
                    }
                    names.add(row.id().value());
                    if (row.isDirectory()) {
                        links[0]++;
                        checkParent(row, directory.id());
                    }
                });
        int linkCount = directory.attributes().linkCount();
        boolean deleted = linkCount == 0 && links[0] == 2;
        if (linkCount != links[0] && !deleted) {
            report(directory, Kind.LINK_COUNT, counted(linkCount, links[0]), links[0]);
        }
        if (directory.attributes().size() != DIRECTORY_BYTES) {
            resize(directory, DIRECTORY_BYTES);
        }
    }

    private static String counted(int found, int right) {
        return "the link count is %d and should be %d".formatted(found, right);
    }

    private void checkParent(InodeRow row, InodeId holder) {
        if (!row.parent().equals(holder) && !roots.contains(row.id())) {
            var a = row.attributes();
            report(
                    Kind.PARENT,
                    row.id(),
                    "the directory says it is in %s and is in %s".formatted(row.parent(), holder),
                    new RowRepair.Inode(row.id(), a.version(), a.linkCount(), holder, a.size(), 0));
        }
    }

    private void checkPositions(InodeRow file) {
        var a = file.attributes();
        if (!a.isRegular()) {
            if (file.target().length > 0 && a.size() != file.target().length) {
                resize(file, file.target().length);
            }
            return;
        }
        ChunkMapEntry last = countPositions(file.id());
        VolumeRow volume = tables.volume(file.volume());
        if (last == null || volume == null) {
            return;
        }
        long begin = last.index() * volume.chunkBytes();
        if (begin >= Math.max(a.size(), file.trimBound())) {
            long end = FileSize.chunkEnd(last.index(), volume.chunkBytes());
            report(
                    Kind.SIZE,
                    file.id(),
                    "a chunk at byte %,d is beyond the end, %,d".formatted(begin, a.size()),
                    new RowRepair.Inode(
                            file.id(), a.version(), a.linkCount(), file.parent(), a.size(), end));
        }
    }

    private void resize(InodeRow row, long size) {
        var a = row.attributes();
        report(
                Kind.SIZE,
                row.id(),
                "the size is %d and should be %d".formatted(a.size(), size),
                new RowRepair.Inode(row.id(), a.version(), a.linkCount(), row.parent(), size, 0));
    }

    /** Counts the chunks of a file. Returns the last one that is not being removed, or null. */
    private @Nullable ChunkMapEntry countPositions(InodeId file) {
        ChunkMapEntry last = null;
        for (List<ChunkMapEntry> positions : chunkMap(tables, file)) {
            for (ChunkMapEntry entry : positions) {
                countPosition(file, entry);
            }
            List<ChunkMapEntry> present = tables.present(file, positions);
            last = present.isEmpty() ? last : present.getLast();
        }
        return last;
    }

    /** Deleted files keep their positions until the removal has reached them. */
    private void countRemovedPositions() {
        for (List<RemovalRow> rows :
                Pages.of(new InodeId(0), PAGE, tables::removalsAfter, RemovalRow::inode)) {
            for (RemovalRow row : rows) {
                if (tables.inode(row.inode()) == null) {
                    var _ = countPositions(row.inode());
                }
            }
        }
    }

    private void checkSnapshots() {
        List<SnapshotRow> all = tables.snapshots().all();
        all.forEach(this::countSavedPositions);
        checkCounter(Counter.SNAPSHOTS, all.size());
        List<String> contradictions = tables.snapshots().check(() -> steps.onRows(0));
        contradictions.forEach(detail -> report(Kind.LAYERS, null, detail, null));
        hasSoundLayers = contradictions.isEmpty();
    }

    /**
     * Reports a wrong reference count, but drops a repair that would lower it while the snapshot
     * layers are inconsistent. A count that lacks a snapshot's reference would let the chunk be
     * overwritten or deleted.
     */
    private void reportReferences(Finding finding) {
        boolean lowers =
                switch (finding.repair()) {
                    case RowRepair.References r -> r.count() < r.found();
                    case RowRepair.PackedReferences r -> r.count() < r.found();
                    case null, default -> false;
                };
        out.accept(
                lowers && !hasSoundLayers
                        ? new Finding(
                                finding.kind(),
                                finding.inode(),
                                finding.chunk(),
                                finding.detail(),
                                null)
                        : finding);
    }

    private void countSavedPositions(SnapshotRow snapshot) {
        tables.snapshots()
                .forEachSavedChunk(
                        snapshot,
                        (file, entry) -> {
                            countPosition(file.inSnapshot(snapshot.number()), entry);
                            steps.onRows(0);
                        });
    }

    private void countPosition(InodeId file, ChunkMapEntry entry) {
        references.add(entry.chunk().value());
        if (tables.chunk(entry.chunk()) == null && tables.packs().packed(entry.chunk()) == null) {
            String detail = "%s at position %d does not exist";
            report(Kind.MISSING_CHUNK, file, detail.formatted(entry.chunk(), entry.index()), null);
        }
    }

    private void checkNames(InodeRow row) {
        int found = names.of(row.id().value());
        int links = row.attributes().linkCount();
        if (roots.contains(row.id())) {
            return;
        }
        if (found == 0) {
            if (links != 0 || !tables.isPinnedByAny(row.id())) {
                String detail = links != 0 ? "no directory has it" : "it was deleted and is there";
                report(
                        Kind.UNREACHABLE,
                        row.id(),
                        detail,
                        new RowRepair.Adopt(row.id(), row.attributes().version(), clock.wallNs()));
            }
        } else if (row.isDirectory() && found > 1) {
            report(
                    Kind.LINK_COUNT,
                    row.id(),
                    "the directory has " + Plural.of(found, "name"),
                    null);
        } else if (!row.isDirectory() && found != links) {
            report(row, Kind.LINK_COUNT, counted(links, found), found);
        }
    }

    private void checkReferences(ChunkRow row) {
        int found = references.of(row.id().value());
        if (found != row.references() && !EarlyChunks.contains(tables, row)) {
            reportReferences(
                    Finding.ofReferences(
                            row.inode(),
                            row.id(),
                            PackTableCheck.counted(row.id().toString(), row.references(), found),
                            found == 0
                                    ? null
                                    : new RowRepair.References(row.id(), row.references(), found)));
        }
        int unfinished = copies.of(row.id().value());
        if (unfinished != row.copies()) {
            String detail = "%s counts %s and should count %d";
            out.accept(
                    new Finding(
                            Kind.REFERENCES,
                            row.inode(),
                            row.id(),
                            detail.formatted(
                                    row.id(),
                                    Plural.of(row.copies(), "unfinished copy", "unfinished copies"),
                                    unfinished),
                            new RowRepair.CopyCount(
                                    row.id(), row.references(), row.copies(), unfinished)));
        }
    }

    private void checkCounter(Counter counter, long counted) {
        long stored = tables.counter(counter);
        if (stored != counted) {
            report(
                    Kind.COUNTER,
                    null,
                    "%s is %d and should be %d".formatted(counter, stored, counted),
                    new RowRepair.Count(counter, counted - stored));
        }
    }

    private void report(InodeRow row, Kind kind, String detail, int links) {
        var a = row.attributes();
        report(
                kind,
                row.id(),
                detail,
                new RowRepair.Inode(
                        row.id(), a.version(), links, row.parent(), a.size(), row.trimBound()));
    }

    private void report(
            Kind kind, @Nullable InodeId inode, String detail, @Nullable RowRepair repair) {
        out.accept(new Finding(kind, inode, null, detail, repair));
    }
}
