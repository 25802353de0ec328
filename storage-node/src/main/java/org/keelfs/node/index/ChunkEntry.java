package org.keelfs.node.index;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.SectorRun;
import org.keelfs.node.store.LiveBytes;
import org.keelfs.node.store.LogRecord;
import org.keelfs.node.store.RunWords;
import org.keelfs.register.Digest;
import org.keelfs.register.PackName;
import org.keelfs.register.ReplicaState;

/**
 * The index entry of one chunk: its replica state, and the log locations of its sectors. Guarded by
 * the lock of its stripe. Stored as (big endian):
 *
 * <pre>
 * 1 version 3 | 1 status | 8 promised | 8 sealed | 16 digest | 8 position
 * 8 family | 8 unmerged at
 * the runs in place, as PagedRuns
 * 4 staged parts | each: 8 epoch, its PagedRuns
 * only if a tombstone names a pack: 8 pack | 16 hash of its label
 * </pre>
 */
final class ChunkEntry {
    private static final byte VERSION = 3;
    private static final int WORDS = RunWords.WORDS;

    /** A range that covers all sectors of any chunk. */
    static final SectorRun ALL = new SectorRun(0, Integer.MAX_VALUE);

    /**
     * Heap bytes charged for an entry in addition to its runs. About 400 are used, and the rest is
     * headroom for the garbage collector.
     */
    private static final int OVERHEAD_BYTES = 512;

    final long chunk;
    @Nullable ReplicaState state;

    /** For a tombstone, the erasure-coded chunk (pack) that has replaced this chunk, if any. */
    @Nullable PackName pack;

    /** Position of the last applied record. Replay skips older ones. */
    long position;

    /** Position of the last record that changed promise, seal or status. */
    long sealPosition;

    final PagedRuns runs;
    private final IndexFile file;

    /**
     * The family of a chunk, that is, the chunk and its copies that share stored sectors.
     *
     * @param unmergedAt position of the last record with data that another family member may have
     *     too, or 0
     */
    private record Lineage(long family, long unmergedAt) {}

    private Lineage lineage;

    /** Runs of STAGE records, by the epoch of their INSTALL. */
    private final TreeMap<Long, PagedRuns> staged = new TreeMap<>();

    /** The deletions of the pages of staged runs that were dropped. */
    private final ArrayList<IndexFile.EntryUpdate> droppedPages = new ArrayList<>();

    /** Whether the entry changed since it was last written to the table on disk. */
    boolean dirty;

    /** Whether a checkpoint is writing the entry. The entry must not be evicted then. */
    boolean flushing;

    /** Bytes that the stripe counts for this entry. */
    long countedBytes;

    ChunkEntry(IndexFile file, long chunk) {
        this.file = file;
        this.chunk = chunk;
        this.runs = new PagedRuns(file, chunk, 0);
        this.lineage = new Lineage(chunk, 0);
    }

    long family() {
        return lineage.family();
    }

    long unmergedAt() {
        return lineage.unmergedAt();
    }

    void setUnmergedAt(long at) {
        lineage = new Lineage(family(), at);
        dirty = true;
    }

    /**
     * Returns the family that the chunk has once this record is applied. The family changes only
     * while the chunk has no sectors.
     *
     * @param told the family given by the metadata server, or 0
     */
    long familyAfter(LogRecord record, long told) {
        return switch (record.kind()) {
            case TOMBSTONE, PACKED, DROP -> chunk;
            case SHARE -> told;
            default -> told != 0 && runs.isEmpty() && staged.isEmpty() ? told : family();
        };
    }

    /**
     * Returns whether this record installs data that was originally written earlier, as opposed to
     * a fresh write.
     */
    boolean getsOldBytes(LogRecord record) {
        if (record.kind() == LogRecord.Kind.INSTALL) {
            return record.sectorCount() > 0 || !staged.isEmpty();
        }
        return record.kind() == LogRecord.Kind.PUT
                && record.sectorCount() > 0
                && RunWords.timestamp(record.runs(), 0).epoch() != record.state().sealed();
    }

    long bytes() {
        long sum = OVERHEAD_BYTES + runs.bytes();
        for (var part : staged.values()) {
            sum += part.bytes();
        }
        return sum;
    }

    void apply(LogRecord record, LiveBytes live) {
        position = record.position();
        dirty = true;
        if (record.family() != family()) {
            lineage = new Lineage(record.family(), 0);
        }
        switch (record.kind()) {
            case STATE -> enter(record, live);
            case SHARE -> {
                enter(record, live);
                clear(live);
                putAll(record.runs(), record.runCount(), live);
            }
            case PUT, MERGE -> {
                enter(record, live);
                putAll(record.runs(), record.runCount(), live);
            }
            case STAGE -> {
                enter(record, live);
                var fixes = staging(record.epoch());
                for (int i = 0; i < record.runCount(); i++) {
                    fixes.put(record.runs(), i, live);
                }
            }
            case UNSTAGE -> dropStaged(Long.MAX_VALUE, live);
            case INSTALL -> {
                enter(record, live);
                install(record, live);
            }
            case TOMBSTONE -> {
                enter(record, live);
                clear(live);
                pack = null;
            }
            case PACKED -> {
                clear(live);
                state =
                        new ReplicaState(
                                ReplicaState.Status.TOMBSTONE,
                                record.state().promised(),
                                0,
                                Digest.EMPTY);
                pack = new PackName(record.epoch(), record.state().digest());
                sealPosition = record.position();
            }
            case DROP -> {
                clear(live);
                pack = null;
                state = null;
                sealPosition = record.position();
            }
            case MOVE, FLOOR, COMMIT_MARK ->
                    throw new IllegalArgumentException("not of a chunk: " + record.kind());
        }
    }

    private void enter(LogRecord record, LiveBytes live) {
        var before = state;
        var next = record.state();
        if (before == null
                || before.promised() != next.promised()
                || before.sealed() != next.sealed()
                || before.status() != next.status()) {
            sealPosition = record.position();
        }
        state = next;
        if (next.status() != ReplicaState.Status.TOMBSTONE) {
            pack = null;
        }
        dropStaged(next.promised(), live);
        if (next.status() == ReplicaState.Status.DAMAGED && record.kind() == LogRecord.Kind.STATE) {
            clear(live);
        }
    }

    private void clear(LiveBytes live) {
        runs.clear(live);
        dropStaged(Long.MAX_VALUE, live);
    }

    private void putAll(long[] words, int count, LiveBytes live) {
        for (int i = 0; i < count; i++) {
            if (isZeroStamp(words, i)) {
                runs.remove(RunWords.first(words, i), RunWords.end(words, i), live);
            } else {
                runs.put(words, i, live);
            }
        }
    }

    private static boolean isZeroStamp(long[] words, int i) {
        int at = i * WORDS;
        return words[at + 1] == 0 && words[at + 2] == 0 && words[at + 3] == 0;
    }

    private void install(LogRecord record, LiveBytes live) {
        var fixes = staged.get(record.state().sealed());
        if (fixes != null) {
            fixes.forEachPage(RunWords.ALL_PAGES, page -> putAll(page.words(), page.count(), live));
        }
        putAll(record.runs(), record.runCount(), live);
        dropStaged(Long.MAX_VALUE, live);
    }

    /** Drops staged runs of epochs below this one. */
    private void dropStaged(long belowEpoch, LiveBytes live) {
        if (!staged.isEmpty()) {
            var dropped = staged.headMap(belowEpoch);
            for (PagedRuns fixes : dropped.values()) {
                fixes.clear(live);
                fixes.takeChanges(droppedPages);
            }
            dropped.clear();
        }
    }

    /** Applies a MOVE record of the family, which gives sectors a new log location. */
    void relocate(LogRecord move, LiveBytes live) {
        boolean moved = false;
        for (int i = 0; i < move.runCount(); i++) {
            moved |= runs.relocate(move.runs(), i, move.source(i), live);
            for (var fixes : staged.values()) {
                moved |= fixes.relocate(move.runs(), i, move.source(i), live);
            }
        }
        if (moved) {
            position = Math.max(position, move.position());
            dirty = true;
        }
    }

    /** The runs that are staged for an INSTALL in this epoch, as words. */
    long[] staged(long epoch) {
        PagedRuns fixes = staged.get(epoch);
        return fixes == null ? new long[0] : fixes.within(ALL);
    }

    private PagedRuns staging(long epoch) {
        return staged.computeIfAbsent(epoch, _ -> new PagedRuns(file, chunk, epoch));
    }

    private void forEachMap(Consumer<PagedRuns> action) {
        action.accept(runs);
        staged.values().forEach(action);
    }

    /**
     * Returns the runs, both in place and staged, whose data is in this segment. The result
     * includes at least those in the given pages.
     */
    long[] runsIn(int segment, long pages) {
        var out = new WordList();
        forEachMap(
                map ->
                        map.forEachPage(
                                pages, page -> out.addOf(page.words(), page.count(), segment)));
        return out.words();
    }

    /** Counts every live sector of a loaded table. */
    void countLive(LiveBytes live) {
        forEachMap(map -> map.forEachPage(RunWords.ALL_PAGES, page -> page.countLive(1, live)));
    }

    /** See {@link PagedRuns#unload}. */
    void unloadPages() {
        forEachMap(PagedRuns::unload);
    }

    /**
     * Returns the entry and its changed pages, to be written in one batch, and marks the entry
     * clean.
     */
    List<IndexFile.EntryUpdate> takeChanges() {
        var changes = new ArrayList<>(droppedPages);
        droppedPages.clear();
        droppedPages.trimToSize();
        forEachMap(map -> map.takeChanges(changes));
        changes.add(new IndexFile.EntryUpdate(chunk, state == null ? null : encode(state)));
        dirty = false;
        return changes;
    }

    private byte[] encode(ReplicaState known) {
        int size = 1 + 1 + 8 + 8 + 16 + 8 + 16 + runs.encodedBytes() + 4;
        for (var fixes : staged.values()) {
            size += 8 + fixes.encodedBytes();
        }
        var out = ByteBuffer.allocate(size + (pack == null ? 0 : 3 * Long.BYTES));
        out.put(VERSION).put((byte) known.status().ordinal());
        out.putLong(known.promised()).putLong(known.sealed());
        out.putLong(known.digest().high()).putLong(known.digest().low());
        out.putLong(position).putLong(family()).putLong(unmergedAt());
        runs.encode(out);
        out.putInt(staged.size());
        staged.forEach(
                (epoch, fixes) -> {
                    out.putLong(epoch);
                    fixes.encode(out);
                });
        if (pack != null) {
            out.putLong(pack.pack()).putLong(pack.label().high()).putLong(pack.label().low());
        }
        return out.array();
    }

    static ChunkEntry decode(IndexFile file, long chunk, byte[] bytes) {
        var in = ByteBuffer.wrap(bytes);
        if (in.get() != VERSION) {
            throw new IllegalStateException("index entry of another version of Keelfs");
        }
        var status = ReplicaState.Status.values()[in.get()];
        var state =
                new ReplicaState(
                        status, in.getLong(), in.getLong(), new Digest(in.getLong(), in.getLong()));
        long position = in.getLong();
        var lineage = new Lineage(in.getLong(), in.getLong());
        var entry = new ChunkEntry(file, chunk);
        entry.runs.decode(in);
        entry.state = state;
        entry.position = position;
        entry.lineage = lineage;
        int parts = in.getInt();
        for (int i = 0; i < parts; i++) {
            entry.staging(in.getLong()).decode(in);
        }

        entry.forEachMap(map -> entry.dirty |= map.hasDirtyPages());
        if (in.hasRemaining()) {
            entry.pack = new PackName(in.getLong(), new Digest(in.getLong(), in.getLong()));
        }
        return entry;
    }
}
