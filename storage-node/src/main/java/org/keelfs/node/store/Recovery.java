package org.keelfs.node.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.keelfs.node.store.SegmentScanner.BadSector;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replays the log from the last checkpoint when a store is opened (DESIGN, "Storage node"). It has
 * to distinguish a tail that was torn by a crash, which can be discarded, from damage to data that
 * was already acknowledged.
 *
 * <p>The first pass finds every complete record, every bad location, and the highest position that
 * is proven durable. The proof comes from the records: each carries the durable position known when
 * it was written, and an idle log appends a commit mark. A bad location below the proven position
 * is damage, meaning that acknowledged data is lost. The first bad location at or above it is the
 * torn tail of a crash, and the log is truncated there. A record below the proven position with a
 * valid header and some bad sectors loses only these sectors.
 *
 * <p>The second pass replays the records in log order, regardless of their timestamps. Records that
 * are kept but not proven durable are first rewritten in place and synced, because after a failed
 * sync the operating system may return bytes that it will never write to the disk unless they are
 * written again.
 */
final class Recovery {
    private static final Logger LOG = LoggerFactory.getLogger(Recovery.class);

    private static final int REWRITE_BYTES = 1 << 20;

    private final StoreFiles files;
    private final RecordCodec codec;
    private final long checkpoint;
    private final TreeMap<Integer, Long> sizes = new TreeMap<>();

    private long[] found = new long[1024];
    private int foundCount;
    private long[] bad = new long[16];
    private int badCount;
    private final List<BadSector> badSectors = new ArrayList<>();
    private long proven;
    private long end;

    /**
     * Result of a recovery.
     *
     * @param end position at which the log ends
     * @param nextSegment number of the next segment
     * @param damaged whether acknowledged records are known to be lost (R12)
     * @param records number of replayed records
     * @param badSectors sectors that replayed records have lost
     */
    record Outcome(
            long end, int nextSegment, boolean damaged, int records, List<BadSector> badSectors) {}

    /**
     * @param checkpoint position up to which the index has everything, 0 without a checkpoint
     * @param proven position that another source proves durable
     */
    Recovery(StoreFiles files, byte[] seed, long checkpoint, long proven) {
        this.files = files;
        this.codec = new RecordCodec(seed);
        this.checkpoint = checkpoint;
        this.proven = Math.max(proven, checkpoint);
    }

    Outcome run(Consumer<LogRecord> replay) throws IOException {
        for (var name : files.list()) {
            int number = Segment.number(name);
            if (number >= 0) {
                sizes.put(number, 0L);
            }
        }
        scan();
        long cut = Long.MAX_VALUE;
        boolean damaged = false;
        for (int i = 0; i < badCount; i++) {
            if (bad[i] >= proven) {
                cut = Math.min(cut, bad[i]);
            } else {
                damaged = true;
                LOG.error(
                        "the log is damaged at {}, below what was durable ({}): acknowledged data is"
                                + " lost. The replicas of this store do not count until they are repaired (R12)",
                        LogPosition.describe(bad[i]),
                        LogPosition.describe(proven));
            }
        }
        for (BadSector sector : badSectors) {
            if (sector.record().start() >= proven) {
                cut = Math.min(cut, sector.record().start());
            }
        }
        if (cut < Long.MAX_VALUE) {
            LOG.info("torn tail of the log cut at {}", LogPosition.describe(cut));
            cutAt(cut);
        }
        // This must precede the replay into the index, because the index may reach the disk before
        // the next sync of the log.
        rewriteUnproven();
        int replayed = replay(cut, replay);
        int next = sizes.isEmpty() ? 1 : sizes.lastKey() + 1;
        next = Math.max(next, LogPosition.segment(checkpoint) + 1);
        long kept = cut;
        badSectors.removeIf(sector -> sector.record().start() >= kept);
        return new Outcome(Math.max(end, checkpoint), next, damaged, replayed, badSectors);
    }

    private void scan() throws IOException {
        // End of the log according to the records read so far.
        long reached = checkpoint;
        int first = LogPosition.segment(checkpoint);
        for (int number : sizes.tailMap(first, true).keySet()) {
            try (var file = files.open(Segment.name(number))) {
                var scanner = new SegmentScanner(file, number, codec, SegmentScanner.WHOLE_RECORDS);
                sizes.put(number, scanner.size());
                long offset = RecordCodec.SEGMENT_HEADER_BYTES;
                if (number == first) {
                    offset = LogPosition.offset(checkpoint);
                    if (scanner.size() < offset) {
                        addBad(LogPosition.of(number, (int) scanner.size()));
                    }
                } else if (scanner.previousEnd() < 0) {
                    addBad(LogPosition.of(number, 0));
                } else if (scanner.previousEnd() != reached && reached > 0) {
                    // Something is missing between this segment and the one before.
                    addBad(reached);
                }
                reached = scanSegment(scanner, number, offset, reached);
            }
        }
        if (reached < proven) {
            addBad(reached);
        }
    }

    private long scanSegment(SegmentScanner scanner, int number, long from, long reachedBefore)
            throws IOException {
        long offset = from;
        boolean inBad = false;
        long reached = reachedBefore;
        while (offset < scanner.size()) {
            var record = scanner.record(offset);
            if (record != null) {
                proven = Math.max(proven, scanner.durable(offset));
            }
            if (record == null || !scanner.isWhole(record)) {
                if (!inBad) {
                    addBad(LogPosition.of(number, (int) offset));
                    inBad = true;
                }
                offset += RecordCodec.ALIGNMENT;
                continue;
            }
            inBad = false;
            scanner.forEachBad(record, badSectors::add);
            addFound(record.start());
            offset = LogPosition.offset(record.position());
            reached = record.position();
        }
        return reached;
    }

    private int replay(long cut, Consumer<LogRecord> replay) throws IOException {
        int replayed = 0;
        int i = 0;
        // Segments after the truncation point have been deleted, and opening one would create its
        // file again.
        while (i < foundCount && found[i] < cut) {
            int number = LogPosition.segment(found[i]);
            try (var file = files.open(Segment.name(number))) {
                var scanner = new SegmentScanner(file, number, codec, SegmentScanner.WHOLE_RECORDS);
                for (; i < foundCount && LogPosition.segment(found[i]) == number; i++) {
                    long location = found[i];
                    if (location >= cut) {
                        return replayed;
                    }
                    var record = scanner.record(LogPosition.offset(location));
                    if (record == null) {
                        throw new IOException(
                                "record changed while it was read: "
                                        + LogPosition.describe(location));
                    }
                    replay.accept(record);
                    end = record.position();
                    replayed++;
                }
            }
        }
        return replayed;
    }

    /**
     * Truncates the log at this location. The last file is deleted first, so that a crash leaves no
     * gap.
     */
    private void cutAt(long cut) throws IOException {
        int number = LogPosition.segment(cut);
        for (int later : sizes.descendingMap().headMap(number, false).keySet().stream().toList()) {
            files.delete(Segment.name(later));
            files.syncDirectory();
            sizes.remove(later);
        }
        int offset = LogPosition.offset(cut);
        if (offset < RecordCodec.SEGMENT_HEADER_BYTES) {
            files.delete(Segment.name(number));
            files.syncDirectory();
            sizes.remove(number);
        } else if (sizes.containsKey(number) && sizes.getOrDefault(number, 0L) > offset) {
            try (var file = files.open(Segment.name(number))) {
                file.truncate(offset);
                file.sync();
            }
            sizes.put(number, (long) offset);
        }
    }

    private void rewriteUnproven() throws IOException {
        for (var segment : sizes.tailMap(LogPosition.segment(proven), true).entrySet()) {
            int number = segment.getKey();
            long from = number == LogPosition.segment(proven) ? LogPosition.offset(proven) : 0;
            if (number < LogPosition.segment(checkpoint) || from >= segment.getValue()) {
                continue;
            }
            try (var file = files.open(Segment.name(number))) {
                rewrite(file, from, segment.getValue());
                file.sync();
            }
        }
    }

    private static void rewrite(StoreFile file, long from, long to) throws IOException {
        var buffer = ByteBuffer.allocate(REWRITE_BYTES);
        long at = from;
        while (at < to) {
            buffer.clear().limit((int) Math.min(REWRITE_BYTES, to - at));
            file.readFully(buffer, at);
            buffer.flip();
            var one = new ByteBuffer[] {buffer};
            while (buffer.hasRemaining()) {
                long n = file.write(one, 1, at);
                if (n <= 0) {
                    throw new IOException("no bytes written at offset " + at);
                }
                at += n;
            }
        }
    }

    private void addFound(long location) {
        if (foundCount == found.length) {
            found = Arrays.copyOf(found, foundCount * 2);
        }
        found[foundCount++] = location;
    }

    private void addBad(long location) {
        if (badCount == bad.length) {
            bad = Arrays.copyOf(bad, badCount * 2);
        }
        bad[badCount++] = location;
    }
}
