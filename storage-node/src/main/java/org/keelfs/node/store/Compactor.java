package org.keelfs.node.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ValueRun;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reclaims the disk space that overwritten and deleted sectors occupy in the append-only log. The
 * compactor deletes segments without live sectors, copies the live sectors of sparse segments to
 * the end of the log, and punches holes over large dead ranges in the others. A copied sector keeps
 * its timestamp, so only its location changes, never its version. A shared sector is copied once,
 * and its MOVE record applies to the whole family (a chunk and its copies).
 *
 * <p>Confined to the maintenance thread.
 */
final class Compactor {
    private static final Logger LOG = LoggerFactory.getLogger(Compactor.class);

    /**
     * A segment is compacted if its fraction of live bytes is below this, so that each copied byte
     * frees at least one byte.
     */
    private static final double SPARSE_SHARE = 0.5;

    /**
     * Replaces {@link #SPARSE_SHARE} on a nearly full disk, where even a small gain is worth a
     * copy.
     */
    private static final double SPARSE_SHARE_WHEN_FULL = 0.9;

    /**
     * Number of small segments that are tolerated before they are merged. Each start of the node
     * leaves one.
     */
    private static final int SMALL_SEGMENTS_MAX = 8;

    /** Sectors copied at a time. */
    private static final int COPIED_SECTORS_MAX = 64;

    /** Smaller dead ranges are not worth a system call. */
    private static final long PUNCHED_BYTES_MIN = 1 << 20;

    /** Minimum number of newly dead bytes in a segment before holes are punched in it. */
    private static final long FREED_BYTES_MIN = 8 << 20;

    /**
     * Time limit for hole punching in one run. The rest is left for the next run, because
     * checkpoints have to wait for it.
     */
    private static final long PUNCH_NS = 300_000_000;

    /**
     * The log is considered idle if fewer bytes were appended since the last run. At that rate, a
     * segment would take minutes to fill.
     */
    private static final long QUIET_BYTES = 1 << 20;

    /**
     * Amortizes the scan of the segment list: for every this many segments, a run copies one more
     * segment, or one more run is skipped after a scan that found nothing.
     */
    private static final int SEGMENTS_PER_ROUND = 10_000;

    /**
     * Maximum number of sparse segments copied in one run. A disk that is not full has enough free
     * space for their live sectors.
     */
    private static final int COPIED_SEGMENTS_MAX = 4;

    /** How long to wait for memory for a copy. */
    private static final long MEMORY_TIMEOUT_MS = 60_000;

    private final StoreFiles files;
    private final SegmentLog log;
    private final GroupCommit commit;
    private final SectorIndex index;
    private final FamilyIndex families;
    private final RecordCodec codec;
    private final BufferPool pool;

    /** For each segment its dead bytes at the time of the last punching. */
    private final Map<Integer, Long> punchedAt = new HashMap<>();

    /** Bytes appended to the log at the last run. */
    private long appendedBytes;

    /** Number of runs still to skip because the last scan found nothing to do. */
    private int restingRounds;

    Compactor(
            StoreFiles files,
            SegmentLog log,
            GroupCommit commit,
            SectorIndex index,
            byte[] seed,
            BufferPool pool) {
        this.files = files;
        this.log = log;
        this.commit = commit;
        this.index = index;
        this.families = index.families();
        this.codec = new RecordCodec(seed);
        this.pool = pool;
    }

    /** Segments without live sectors, except the one being written. */
    List<Segment> deadSegments() {
        int tail = LogPosition.segment(commit.appendedPosition());
        return log.segments().stream()
                .filter(s -> s.number() < tail && s.referencedBytes() == 0)
                .toList();
    }

    /**
     * Deletes segments that were dead before the checkpoint. This is safe because recovery starts
     * after them and the index does not refer to them.
     */
    void delete(List<Segment> dead, long checkpoint) throws IOException {
        boolean any = false;
        for (var segment : dead) {
            // Check again: a record may have been appended before the first check, and applied
            // since.
            if (segment.number() < LogPosition.segment(checkpoint)
                    && segment.referencedBytes() == 0) {
                log.delete(segment);
                punchedAt.remove(segment.number());
                any = true;
            }
        }
        if (any) {
            files.syncDirectory();
        }
    }

    /**
     * Punches out dead ranges and copies the sparsest segments. Returns true when a checkpoint can
     * now free space.
     */
    boolean run(boolean full) throws IOException, InterruptedException {
        endQuietSegment();
        if (restingRounds > 0 && !full) {
            restingRounds--;
            return false;
        }
        long checkpoint = index.checkpointPosition();
        List<Segment> complete = complete(checkpoint);
        int rounds = complete.size() / SEGMENTS_PER_ROUND;
        boolean punched = punch(complete);
        // Copies take space until the next checkpoint.
        List<Segment> sparse =
                sparsest(full, complete, full ? 1 : Math.min(1 + rounds, COPIED_SEGMENTS_MAX));
        for (Segment segment : sparse) {
            copy(segment);
        }
        boolean frees =
                !sparse.isEmpty()
                        || !deadSegments().isEmpty()
                        || hasManyDeadBytesBehind(checkpoint);
        restingRounds = frees || punched ? 0 : rounds;
        return frees;
    }

    /**
     * Starts a new segment if the log is idle and the current segment has many dead bytes, because
     * the segment being written cannot be compacted.
     */
    private void endQuietSegment() {
        long appended = commit.appendedBytes();
        boolean quiet = appended - appendedBytes < QUIET_BYTES;
        var written = log.segment(LogPosition.segment(commit.appendedPosition()));
        if (quiet && written != null && hasManyDeadBytes(written)) {
            commit.beginSegment();
        }
        appendedBytes = commit.appendedBytes();
    }

    /** Whether many bytes have died in this segment since the last punching. */
    private boolean hasManyDeadBytes(Segment segment) {
        long dead = segment.writtenBytes() - segment.liveBytes();
        return dead - punchedAt.getOrDefault(segment.number(), 0L)
                >= Math.min(FREED_BYTES_MIN, log.segmentBytes() / 4);
    }

    /**
     * Whether complete segments at or after the checkpoint have many dead bytes. They can be
     * reclaimed only after a new checkpoint.
     */
    private boolean hasManyDeadBytesBehind(long checkpoint) {
        int tail = LogPosition.segment(commit.appendedPosition());
        return log.segments().stream()
                .filter(s -> s.number() < tail && s.number() >= LogPosition.segment(checkpoint))
                .anyMatch(this::hasManyDeadBytes);
    }

    private List<Segment> complete(long checkpoint) {
        return log.segments().stream()
                .filter(s -> s.number() < LogPosition.segment(checkpoint) && s.isBegun())
                .toList();
    }

    private record SparseSegment(Segment segment, double liveShare) {}

    private List<Segment> sparsest(boolean full, List<Segment> complete, int count) {
        double limit = full ? SPARSE_SHARE_WHEN_FULL : SPARSE_SHARE;
        long small = complete.stream().filter(this::isSmall).count();
        var sparse = new ArrayList<SparseSegment>();
        for (var segment : complete) {
            boolean merge = small > SMALL_SEGMENTS_MAX && isSmall(segment);
            long of = merge ? log.segmentBytes() : Math.max(1, segment.writtenBytes());
            double share = (double) segment.liveBytes() / of;
            if (segment.referencedBytes() > 0 && share < limit) {
                sparse.add(new SparseSegment(segment, share));
            }
        }
        return sparse.stream()
                .sorted(Comparator.comparingDouble(SparseSegment::liveShare))
                .limit(count)
                .map(SparseSegment::segment)
                .toList();
    }

    private boolean isSmall(Segment segment) {
        return segment.writtenBytes() < log.segmentBytes() / 4;
    }

    private void copy(Segment segment) throws IOException, InterruptedException {
        long before = segment.liveBytes();
        for (var pages : pagesByFamily(segment).entrySet()) {
            for (long chunk : families.members(pages.getKey()).toArray()) {
                copyChunk(segment, pages.getKey(), chunk, pages.getValue());
            }
        }
        if (segment.referencedBytes() > 0) {
            // A record header could not be read, so ask the index which sectors remain in the
            // segment.
            var left = new ArrayList<Long>();
            index.forEachChunk(
                    chunk -> {
                        if (families.runsIn(
                                                families.familyOf(chunk),
                                                chunk,
                                                segment.number(),
                                                RunWords.ALL_PAGES)
                                        .length
                                > 0) {
                            left.add(chunk);
                        }
                    });
            for (long chunk : left) {
                copyChunk(segment, families.familyOf(chunk), chunk, RunWords.ALL_PAGES);
            }
        }
        commit.awaitDurable(commit.appendedPosition());
        LOG.debug("segment {} compacted: {} bytes were live", segment.number(), before);
    }

    /**
     * Returns, for each family in a segment, the mask of the index pages that its records touch.
     */
    private Map<Long, Long> pagesByFamily(Segment segment) throws IOException {
        var found = new LinkedHashMap<Long, Long>();
        forEachRecord(
                segment,
                record -> {
                    if (record.sectorCount() > 0) {
                        found.merge(
                                record.family(), RunWords.pages(record.runs()), (a, b) -> a | b);
                    }
                });
        return found;
    }

    @FunctionalInterface
    private interface RecordAction {
        void accept(LogRecord record) throws IOException;
    }

    private void forEachRecord(Segment segment, RecordAction action) throws IOException {
        try (var open = segment.use()) {
            var scanner =
                    new SegmentScanner(
                            open.file(), segment.number(), codec, SegmentScanner.HEADERS);
            long offset = RecordCodec.SEGMENT_HEADER_BYTES;
            while (offset < scanner.size()) {
                LogRecord record;
                try {
                    record = scanner.record(offset);
                } catch (SegmentUnavailableException e) {
                    throw e;
                } catch (IOException e) {
                    LOG.warn("{} cannot be read: {}", Segment.name(segment.number()), e.toString());
                    return; // The index knows the sectors of the remaining records.
                }
                if (record == null) {
                    // Search for the next magic number, because a punched range is long.
                    offset = scanner.nextMagic(offset + RecordCodec.ALIGNMENT);
                } else {
                    action.accept(record);
                    offset = LogPosition.offset(record.position());
                }
            }
        }
    }

    /** Sectors of one timestamp at their old location. */
    private record Piece(SectorRun run, Timestamp timestamp, long location) {
        long locationOf(int index) {
            return location + (long) index * Payload.STORED_SECTOR_BYTES;
        }
    }

    /**
     * Copies a chunk's sectors out of a segment. Short runs are combined into one record, because
     * each record is applied to all members of the family.
     */
    private void copyChunk(Segment segment, long family, long chunk, long pages)
            throws IOException, InterruptedException {
        long[] words = families.runsIn(family, chunk, segment.number(), pages);
        int sectorsMax =
                Math.min(COPIED_SECTORS_MAX, log.segmentBytes() / 4 / Payload.STORED_SECTOR_BYTES);
        var pieces = new ArrayList<Piece>();
        int sectors = 0;
        for (int i = 0; i < words.length / RunWords.WORDS; i++) {
            int at = RunWords.first(words, i);
            while (at < RunWords.end(words, i)) {
                int count = Math.min(sectorsMax - sectors, RunWords.end(words, i) - at);
                pieces.add(
                        new Piece(
                                new SectorRun(at, count),
                                RunWords.timestamp(words, i),
                                RunWords.locationOf(words, i, at)));
                at += count;
                sectors += count;
                if (sectors == sectorsMax) {
                    copySectors(segment, family, chunk, pieces);
                    pieces.clear();
                    sectors = 0;
                }
            }
        }
        if (sectors > 0) {
            copySectors(segment, family, chunk, pieces);
        }
    }

    private void copySectors(Segment segment, long family, long chunk, List<Piece> pieces)
            throws IOException, InterruptedException {
        int length =
                pieces.stream().mapToInt(piece -> piece.run().count()).sum()
                        * Payload.STORED_SECTOR_BYTES;
        while (!commit.hasCapacity(length)) {
            commit.awaitDurable(commit.appendedPosition());
        }
        PayloadBuffer memory = pool.allocate(length, MEMORY_TIMEOUT_MS);
        try {
            var good = new ArrayList<ValueRun>();
            var sources = LongStream.builder();
            int offset = 0;
            for (Piece piece : pieces) {
                PayloadBuffer bytes =
                        memory.slice(offset, piece.run().count() * Payload.STORED_SECTOR_BYTES);
                offset += bytes.length();
                for (ValueRun value : readGood(segment, chunk, piece, bytes)) {
                    good.add(value);
                    sources.add(piece.locationOf(value.run().first() - piece.run().first()));
                }
            }
            if (!good.isEmpty()) {
                var move = LogRecord.move(family, good, sources.build().toArray());
                // Without the lock, a new copy of the chunk could inherit the old locations after
                // the MOVE.
                synchronized (families.lock(family)) {
                    long _ = commit.appendRetained(move, good);
                    for (long member : families.members(family).toArray()) {
                        index.awaitCapacity();
                        families.relocate(member, move);
                    }
                }
            }
        } finally {
            memory.release();
        }
    }

    /**
     * Reads a piece into {@code bytes}. Returns its intact sectors, and marks the others as
     * damaged.
     */
    private List<ValueRun> readGood(Segment segment, long chunk, Piece piece, PayloadBuffer bytes)
            throws SegmentUnavailableException {
        int first = piece.run().first();
        int count = piece.run().count();
        var good = new ArrayList<ValueRun>();
        if (!isReadable(segment, bytes.bytes(), piece.location())) {
            var _ = index.markDamaged(chunk, first, count, piece.location());
            return good;
        }
        int from = 0;
        while (from < count) {
            int bad = StoredSectors.firstBad(bytes.bytes(), from);
            if (bad > from) {
                good.add(
                        new ValueRun(
                                SectorRun.between(first + from, first + bad),
                                piece.timestamp(),
                                bytes.sectors(from, bad - from)));
            }
            if (bad < count) {
                LOG.warn(
                        "damaged sector {} of chunk {} found while compacting",
                        first + bad,
                        Long.toUnsignedString(chunk));
                var _ = index.markDamaged(chunk, first + bad, 1, piece.locationOf(bad));
            }
            from = bad + 1;
        }
        return good;
    }

    /**
     * Reads from a segment, and returns false on a read error. An unreadable part of the disk does
     * not stop the node, because other replicas have the data.
     */
    static boolean isReadable(Segment segment, ByteBuffer target, long location)
            throws SegmentUnavailableException {
        try {
            segment.readFully(target, LogPosition.offset(location));
            return true;
        } catch (SegmentUnavailableException e) {
            throw e;
        } catch (IOException e) {
            LOG.warn("{} cannot be read: {}", LogPosition.describe(location), e.toString());
            return false;
        }
    }

    /** Returns whether there was something to punch. */
    private boolean punch(List<Segment> complete) throws IOException, InterruptedException {
        long beganNs = System.nanoTime();
        boolean punched = false;
        for (var segment : complete) {
            if (segment.referencedBytes() > 0 && hasManyDeadBytes(segment)) {
                punchedAt.put(segment.number(), segment.writtenBytes() - segment.liveBytes());
                punch(segment);
                punched = true;
                if (System.nanoTime() - beganNs > PUNCH_NS) {
                    break;
                }
            }
        }
        return punched;
    }

    /** Punches out ranges of whole records without live sectors. */
    private void punch(Segment segment) throws IOException, InterruptedException {
        var seen = new HashMap<Long, Long>();
        var live = new BitSet();
        var dead = new ArrayList<long[]>();
        forEachRecord(
                segment,
                record -> {
                    long marked = seen.getOrDefault(record.family(), 0L);
                    long pages =
                            record.sectorCount() > 0 ? RunWords.pages(record.runs()) & ~marked : 0;
                    if (pages != 0) {
                        seen.put(record.family(), marked | pages);
                        markLive(record.family(), pages, segment, live);
                    }
                    long start = LogPosition.offset(record.start());
                    long end = LogPosition.offset(record.position());
                    int next = live.nextSetBit((int) (start / RecordCodec.ALIGNMENT));
                    if (record.sectorCount() > 0
                            && next >= 0
                            && next < end / RecordCodec.ALIGNMENT) {
                        return;
                    }
                    if (!dead.isEmpty() && dead.getLast()[1] == start) {
                        dead.getLast()[1] = end;
                    } else {
                        dead.add(new long[] {start, end});
                    }
                });
        // The newer values of these sectors must be durable first.
        commit.awaitDurable(commit.appendedPosition());
        for (long[] range : dead) {
            if (range[1] - range[0] >= Math.min(PUNCHED_BYTES_MIN, log.segmentBytes() / 16)) {
                files.punch(Segment.name(segment.number()), range[0], range[1] - range[0]);
            }
        }
    }

    /**
     * Marks the sectors that any member of a family uses in a segment. The family's lock prevents a
     * member that has not been scanned yet from passing its sectors to a new member.
     */
    private void markLive(long family, long pages, Segment segment, BitSet live) {
        synchronized (families.lock(family)) {
            families.members(family)
                    .forEach(
                            member ->
                                    markLive(
                                            families.runsIn(
                                                    family, member, segment.number(), pages),
                                            live));
        }
    }

    /** Marks the locations of runs as live, with one bit for each unit of record alignment. */
    private static void markLive(long[] words, BitSet live) {
        for (int i = 0; i < words.length / RunWords.WORDS; i++) {
            long location = LogPosition.offset(RunWords.location(words, i));
            long end = location + (long) RunWords.count(words, i) * Payload.STORED_SECTOR_BYTES;
            live.set(
                    (int) (location / RecordCodec.ALIGNMENT),
                    (int) ((end - 1) / RecordCodec.ALIGNMENT) + 1);
        }
    }
}
