package org.keelfs.node.store;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.Payload;
import org.keelfs.register.Digest;
import org.keelfs.register.PackName;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.ValueRun;

/**
 * The in-memory form of a log record, which is either a {@link ReplicaRecord} or a record of the
 * store itself. Assigning the record a location in the log also determines the locations of its
 * stored sectors. The index applies this one class both when a record is appended and when it is
 * replayed during recovery. Not changed after {@link #locationAt}.
 */
public final class LogRecord {
    /** Kind of a record. The ordinals are stored on disk, so add new constants only at the end. */
    public enum Kind {
        STATE,
        PUT,
        STAGE,
        INSTALL,
        TOMBSTONE,
        DROP,
        FLOOR,
        /**
         * Compaction: new locations for stored sectors, in all chunks of the family that have them.
         */
        MOVE,
        /** Carries no data, and only proves to recovery how much of the log was durable. */
        COMMIT_MARK,
        UNSTAGE,
        /**
         * A tombstone that refers to an erasure-coded chunk (pack). The epoch and digest fields of
         * the record hold the pack's name.
         */
        PACKED,
        /**
         * Lists all runs of a copied chunk, with the locations used by its origin, so that replay
         * does not need the origin.
         */
        SHARE,
        /**
         * Points some runs of a chunk at the locations where another member of its family stores
         * the same bytes.
         */
        MERGE;

        /** Whether the runs refer to stored sectors of earlier records. */
        boolean hasLocations() {
            return this == SHARE || this == MERGE;
        }
    }

    private static final ReplicaState NO_STATE =
            new ReplicaState(ReplicaState.Status.LIVE, 0, 0, Digest.EMPTY);

    private static final long[] NO_SOURCES = new long[0];

    private final Kind kind;
    private final long chunk;
    private final ReplicaState state;
    private final long epoch;
    private final long[] runs;
    private final int runCount;
    private final int sectorCount;
    private final long[] sources;
    private long family;
    private long start;
    private long end;

    LogRecord(Kind kind, long chunk, ReplicaState state, long epoch, long[] runs) {
        this(kind, chunk, state, epoch, runs, NO_SOURCES);
    }

    LogRecord(Kind kind, long chunk, ReplicaState state, long epoch, long[] runs, long[] sources) {
        this.kind = kind;
        this.family = chunk;
        this.sources = sources;
        this.chunk = chunk;
        this.state = state;
        this.epoch = epoch;
        this.runs = runs;
        this.runCount = runs.length / RunWords.WORDS;
        int sectors = 0;
        for (int i = 0; i < runCount; i++) {
            sectors += RunWords.isHole(runs, i) ? 0 : RunWords.count(runs, i);
        }
        this.sectorCount = kind.hasLocations() ? 0 : sectors;
    }

    /**
     * Converts a record of the register state machine. {@link #payload} returns its payload
     * separately.
     */
    public static LogRecord of(ReplicaRecord record) {
        return switch (record) {
            case ReplicaRecord.State r ->
                    new LogRecord(Kind.STATE, r.chunk().value(), r.state(), 0, new long[0]);
            case ReplicaRecord.Put r ->
                    ofValues(Kind.PUT, r.chunk().value(), r.state(), 0, r.values());
            case ReplicaRecord.Stage r ->
                    ofValues(Kind.STAGE, r.chunk().value(), r.state(), r.epoch(), r.fixes());
            case ReplicaRecord.Unstage r ->
                    new LogRecord(Kind.UNSTAGE, r.chunk().value(), NO_STATE, 0, new long[0]);
            case ReplicaRecord.Install r ->
                    ofValues(Kind.INSTALL, r.chunk().value(), r.state(), 0, r.fixes());
            case ReplicaRecord.Tombstone r ->
                    new LogRecord(Kind.TOMBSTONE, r.chunk().value(), r.state(), 0, new long[0]);
            case ReplicaRecord.Drop r ->
                    new LogRecord(Kind.DROP, r.chunk().value(), NO_STATE, 0, new long[0]);
            case ReplicaRecord.Floor r ->
                    new LogRecord(Kind.FLOOR, 0, NO_STATE, r.epoch(), new long[0]);
        };
    }

    /**
     * Creates a MOVE record, which stores sectors of a family at a new location.
     *
     * @param sources the old location of each value
     */
    static LogRecord move(long family, List<ValueRun> values, long[] sources) {
        return new LogRecord(Kind.MOVE, family, NO_STATE, 0, words(values), sources);
    }

    /** Creates a SHARE or MERGE record. The runs must already contain their locations. */
    public static LogRecord ofRuns(Kind kind, long chunk, ReplicaState state, long[] runs) {
        Invariant.check(kind.hasLocations(), "%s names locations", kind);
        return new LogRecord(kind, chunk, state, 0, runs);
    }

    /** The tombstone of a chunk that is packed. */
    public static LogRecord packed(long chunk, long promised, PackName name) {
        var state = new ReplicaState(ReplicaState.Status.TOMBSTONE, promised, 0, name.label());
        return new LogRecord(Kind.PACKED, chunk, state, name.pack(), new long[0]);
    }

    static LogRecord commitMark() {
        return new LogRecord(Kind.COMMIT_MARK, 0, NO_STATE, 0, new long[0]);
    }

    private static LogRecord ofValues(
            Kind kind, long chunk, ReplicaState state, long epoch, List<ValueRun> values) {
        return new LogRecord(kind, chunk, state, epoch, words(values));
    }

    private static long[] words(List<ValueRun> values) {
        long[] runs = new long[values.size() * RunWords.WORDS];
        for (int i = 0; i < values.size(); i++) {
            var value = values.get(i);
            var run = value.run();
            RunWords.set(runs, i, run.first(), run.count(), value.timestamp(), value.isHole(), 0);
            if (LostSector.isLost(value)) {
                runs[i * RunWords.WORDS] = RunWords.header(run.first(), run.count(), false, true);
            }
        }
        return runs;
    }

    /** The stored sectors of a state machine's record, in the order of its runs. */
    public static List<ValueRun> values(ReplicaRecord record) {
        return switch (record) {
            case ReplicaRecord.Put r -> r.values();
            case ReplicaRecord.Stage r -> r.fixes();
            case ReplicaRecord.Install r -> r.fixes();
            case ReplicaRecord.State _,
                    ReplicaRecord.Unstage _,
                    ReplicaRecord.Tombstone _,
                    ReplicaRecord.Drop _,
                    ReplicaRecord.Floor _ ->
                    List.of();
        };
    }

    /** The buffers of the values, without holes. */
    public static PayloadBuffer[] payload(List<ValueRun> values) {
        int count = 0;
        for (var value : values) {
            count += value.isHole() ? 0 : 1;
        }
        var buffers = new PayloadBuffer[count];
        int i = 0;
        for (var value : values) {
            @Nullable Payload payload = value.payload();
            if (payload != null) {
                buffers[i++] = (PayloadBuffer) payload;
            }
        }
        return buffers;
    }

    /** Sets the location of the record, and so the locations of its stored sectors. */
    void locationAt(long start, int headerBytes, int recordBytes) {
        this.start = start;
        this.end = start + recordBytes;
        long location = start + headerBytes;
        for (int i = 0; i < runCount && !kind.hasLocations(); i++) {
            if (RunWords.isHole(runs, i)) {
                RunWords.setLocation(runs, i, start);
            } else {
                RunWords.setLocation(runs, i, location);
                location += (long) RunWords.count(runs, i) * Payload.STORED_SECTOR_BYTES;
            }
        }
    }

    public Kind kind() {
        return kind;
    }

    public long chunk() {
        return chunk;
    }

    /**
     * The family of the chunk after this record. Only its members may refer to the record's stored
     * sectors.
     */
    public long family() {
        return family;
    }

    /**
     * Sets the family, which defaults to the chunk's own id. Must be called before the record is
     * appended.
     */
    public void setFamily(long family) {
        this.family = family;
    }

    /** For a MOVE record, the old location of run {@code i}. */
    public long source(int i) {
        return sources[i];
    }

    /**
     * The state of the chunk after this record. Without meaning for DROP, FLOOR, MOVE, UNSTAGE and
     * marks.
     */
    public ReplicaState state() {
        return state;
    }

    /** For STAGE the epoch of its INSTALL, for FLOOR the floor, for PACKED the pack. */
    public long epoch() {
        return epoch;
    }

    /**
     * The runs, as {@link RunWords}. A run with timestamp zero in an INSTALL removes its sectors.
     */
    public long[] runs() {
        return runs;
    }

    public int runCount() {
        return runCount;
    }

    /**
     * Whether the record may put a {@link LostSector} in place, including one that was staged
     * earlier.
     */
    public boolean mayBringLoss() {
        boolean may = kind == Kind.INSTALL;
        for (int i = 0; i < runCount; i++) {
            may |= RunWords.isDamaged(runs, i);
        }
        return may;
    }

    /** Number of stored sectors that follow the header. */
    public int sectorCount() {
        return sectorCount;
    }

    /** Location of the record's first byte. */
    public long start() {
        return start;
    }

    /** Position of the record: the record is durable when the log is durable up to here. */
    public long position() {
        return end;
    }
}
