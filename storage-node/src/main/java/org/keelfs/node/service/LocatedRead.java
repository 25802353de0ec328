package org.keelfs.node.service;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.store.LogPosition;
import org.keelfs.node.store.LostSector;
import org.keelfs.node.store.RunWords;
import org.keelfs.node.store.Segment;
import org.keelfs.node.store.SegmentLog;
import org.keelfs.node.store.SegmentUnavailableException;
import org.keelfs.node.store.StoredSectors;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.ValueRun;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A pending read whose sectors have been located in the log. The locations are fixed at the moment
 * when the register state machine replies, so that the data can be read later without the chunk's
 * lock. The read retains its log segments, so that compaction cannot delete them before {@link
 * #fetch}. Used by one thread at a time.
 */
final class LocatedRead {
    private static final Logger LOG = LoggerFactory.getLogger(LocatedRead.class);

    private final int operation;
    private final ChunkId chunk;
    private final long[] words;
    private final Segment[] segments;
    private final int sectorCount;
    private final boolean salvages;

    private LocatedRead(
            int operation,
            ChunkId chunk,
            long[] words,
            Segment[] segments,
            int sectors,
            boolean salvages) {
        this.salvages = salvages;
        this.operation = operation;
        this.chunk = chunk;
        this.words = words;
        this.segments = segments;
        this.sectorCount = sectors;
    }

    /**
     * Locates the data of a run, or returns null if a sector is known to be damaged. The caller
     * holds the chunk's lock.
     *
     * @param salvages whether a damaged sector is returned as a {@link LostSector} instead
     */
    static @Nullable LocatedRead of(
            int operation,
            ChunkId chunk,
            SectorRun run,
            ChunkIndex index,
            SegmentLog log,
            boolean salvages) {
        long[] words = index.locations(chunk, run);
        int count = words.length / RunWords.WORDS;
        var held = new ArrayList<Segment>();
        int sectors = 0;
        for (int i = 0; i < count; i++) {
            if (RunWords.isHole(words, i)) {
                continue;
            }
            sectors += RunWords.count(words, i);
            if (salvages && RunWords.isDamaged(words, i)) {
                continue;
            }
            var segment = log.segment(LogPosition.segment(RunWords.location(words, i)));
            if (RunWords.isDamaged(words, i) || segment == null || !segment.retain()) {
                held.forEach(Segment::release);
                return null;
            }
            held.add(segment);
        }
        return new LocatedRead(
                operation, chunk, words, held.toArray(Segment[]::new), sectors, salvages);
    }

    /** Index of the operation in its frame. */
    int operation() {
        return operation;
    }

    /** Returns the number of runs without data, which also take space in a reply. */
    int holeCount() {
        return words.length / RunWords.WORDS - segments.length;
    }

    int bytes() {
        return sectorCount * Payload.STORED_SECTOR_BYTES;
    }

    /** A reply and the buffer that holds its data, with one reference. */
    record Fetched(RegisterReply reply, PayloadBuffer memory) {}

    /**
     * Reads and checks the bytes. The log must be durable as far as the read needs. Bad sectors are
     * marked in the index, so that a WRITE of their value repairs them. Throws {@link
     * BudgetExceededException} when there is no memory, or when no file can be opened now.
     */
    Fetched fetch(BufferPool pool, ChunkIndex index) {
        return fetch(pool.allocate(bytes()), index);
    }

    /**
     * Reads and checks the data into the given buffer, whose size is {@link #bytes}. Takes
     * ownership of its reference.
     */
    Fetched fetch(PayloadBuffer memory, ChunkIndex index) {
        try {
            return fill(memory, index);
        } catch (RuntimeException e) {
            memory.release();
            throw e;
        }
    }

    private Fetched fill(PayloadBuffer memory, ChunkIndex index) {
        var values = new ArrayList<ValueRun>();
        boolean damaged = false;
        int offset = 0;
        int next = 0;
        for (int i = 0; i < words.length / RunWords.WORDS; i++) {
            var run = new SectorRun(RunWords.first(words, i), RunWords.count(words, i));
            @Nullable PayloadBuffer bytes = null;
            if (!RunWords.isHole(words, i)) {
                int length = run.count() * Payload.STORED_SECTOR_BYTES;
                bytes = memory.slice(offset, length);
                offset += length;
                if (RunWords.isDamaged(words, i)) {
                    LostSector.fill(bytes.bytes(), 0, run.count());
                } else {
                    damaged |=
                            !read(segments[next++], run, RunWords.location(words, i), bytes, index);
                }
            }
            values.add(new ValueRun(run, RunWords.timestamp(words, i), bytes));
        }
        if (damaged && salvages) {
            values =
                    new ArrayList<>(
                            values.stream()
                                    .flatMap(value -> LostSector.split(value).stream())
                                    .toList());
        } else if (damaged) {
            memory.release();
            return new Fetched(
                    new RegisterReply.Refused(RegisterReply.Reason.DAMAGED), PayloadBuffer.EMPTY);
        }
        return new Fetched(new RegisterReply.Values(List.copyOf(values)), memory);
    }

    private boolean read(
            Segment segment, SectorRun run, long location, PayloadBuffer bytes, ChunkIndex index) {
        try {
            segment.readFully(bytes.bytes(), LogPosition.offset(location));
        } catch (SegmentUnavailableException e) {
            throw new BudgetExceededException(e.getMessage() + "; nothing is damaged");
        } catch (IOException e) {
            LOG.warn(
                    "sectors {} of chunk {} cannot be read at {}: {}; another replica has them",
                    run,
                    chunk,
                    LogPosition.describe(location),
                    e.toString());
            var _ = index.markDamaged(chunk.value(), run.first(), run.count(), location);
            LostSector.fill(bytes.bytes(), 0, run.count());
            return false;
        }
        boolean good = true;
        int bad = StoredSectors.firstBad(bytes.bytes(), 0);
        while (bad < run.count()) {
            good = false;
            LOG.warn(
                    "sector {} of chunk {} is damaged at {}; it must be repaired from another replica",
                    run.first() + bad,
                    chunk,
                    LogPosition.describe(location));
            var _ =
                    index.markDamaged(
                            chunk.value(),
                            run.first() + bad,
                            1,
                            location + (long) bad * Payload.STORED_SECTOR_BYTES);
            LostSector.fill(bytes.bytes(), bad, bad + 1);
            bad = StoredSectors.firstBad(bytes.bytes(), bad + 1);
        }
        return good;
    }

    /** Releases the segments, after the last fetch or instead of it. */
    void release() {
        for (var segment : segments) {
            segment.release();
        }
    }
}
