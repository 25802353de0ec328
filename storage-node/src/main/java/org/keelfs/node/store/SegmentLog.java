package org.keelfs.node.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.Payload;

/**
 * The append-only log of a store, divided into segment files so that space can be reclaimed one
 * file at a time. This class assigns each record its location, writes batches of records and looks
 * up segments. The lock of {@link GroupCommit} guards {@link #location}. One thread at a time
 * creates or writes, and one syncs, in the order given by {@link CommitQueue}. Any thread may look
 * up segments.
 */
public final class SegmentLog implements Segment.Files {
    /**
     * Buffer size for the record headers of one write call. The largest header has a run for each
     * of 16384 sectors.
     */
    private static final int HEADERS_BYTES = 1 << 20;

    /** Buffers of one gathering write: below Linux's limit of 1024. */
    private static final int BUFFERS_MAX = 512;

    /**
     * A sync counts as quick if it takes less than this, the cost of switching to another thread
     * and back.
     */
    private static final long QUICK_SYNC_NS = 50_000;

    private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(RecordCodec.ALIGNMENT);

    private final StoreFiles files;
    private final OpenSegments open;
    private final RecordCodec codec;
    private final int segmentBytes;
    private final ConcurrentSkipListMap<Integer, Segment> segments = new ConcurrentSkipListMap<>();
    private final ByteBuffer headers = ByteBuffer.allocateDirect(HEADERS_BYTES);
    private final ByteBuffer[] buffers = new ByteBuffer[BUFFERS_MAX];

    /** Location of the next record. */
    private long tail;

    /** Buffers of the write in progress. */
    private int bufferCount;

    /** Location just after the last record written. */
    private long writtenEnd;

    /** The file of the segment that is being written. It changes only while no sync runs. */
    private OpenSegments.@Nullable Open writing;

    /** The empty file of the next segment. */
    private OpenSegments.@Nullable Open next;

    /**
     * Moving average of the sync latency. It starts at a value that is not quick, until a sync has
     * been measured.
     */
    private volatile long syncNs = QUICK_SYNC_NS;

    /**
     * Creates a log whose next record starts a new segment.
     *
     * @param end position at which the recovered log ends
     * @param nextSegment number of the segment to start
     */
    SegmentLog(
            StoreFiles files,
            OpenSegments open,
            byte[] seed,
            int segmentBytes,
            long end,
            int nextSegment) {
        this.files = files;
        this.open = open;
        this.codec = new RecordCodec(seed);
        this.segmentBytes = segmentBytes;
        this.writtenEnd = end;
        this.tail = LogPosition.of(nextSegment, RecordCodec.SEGMENT_HEADER_BYTES);
    }

    /** Adds a segment that recovery found. */
    void adopt(int number) throws IOException {
        var segment = new Segment(number, this);
        try (var file = files.openToRead(Segment.name(number))) {
            segment.written((int) file.size());
        }
        segment.begun();
        segments.put(number, segment);
    }

    /** A record with its payload, waiting to be written. Holds one reference to each buffer. */
    record PendingRecord(
            LogRecord record, PayloadBuffer[] payload, int headerBytes, int recordBytes) {
        static PendingRecord of(LogRecord record, PayloadBuffer[] payload) {
            int bytes = 0;
            for (var buffer : payload) {
                bytes += buffer.length();
            }
            Invariant.check(
                    bytes == record.sectorCount() * Payload.STORED_SECTOR_BYTES,
                    "payload is as long as the runs say");
            return new PendingRecord(
                    record,
                    payload,
                    RecordCodec.headerBytes(record),
                    RecordCodec.recordBytes(record));
        }

        /**
         * Bytes that count towards the in-flight limit. A commit mark counts as 0, because it stays
         * unsynced for as long as the log is idle.
         */
        int inFlightBytes() {
            return record.kind() == LogRecord.Kind.COMMIT_MARK ? 0 : recordBytes;
        }

        void release() {
            for (var buffer : payload) {
                buffer.release();
            }
        }
    }

    /** Gives the record its location at the end of the log. */
    void location(PendingRecord entry) {
        int bytes = entry.recordBytes();
        Invariant.check(
                bytes <= segmentBytes - RecordCodec.SEGMENT_HEADER_BYTES,
                "a record of %d bytes fits into a segment",
                bytes);
        if (LogPosition.offset(tail) + bytes > segmentBytes) {
            endSegment();
        }
        int number = LogPosition.segment(tail);
        if (!segments.containsKey(number)) {
            segments.put(number, new Segment(number, this));
        }
        entry.record().locationAt(tail, entry.headerBytes(), bytes);
        tail += bytes;
    }

    /** Closes the current segment to appends, so that the next record starts a new one. */
    void endSegment() {
        tail = LogPosition.of(LogPosition.segment(tail) + 1, RecordCodec.SEGMENT_HEADER_BYTES);
    }

    /** The segment with this number, or null when the log has none. */
    public @Nullable Segment segment(int number) {
        return segments.get(number);
    }

    /** All segments, ascending. */
    List<Segment> segments() {
        return List.copyOf(segments.values());
    }

    int segmentBytes() {
        return segmentBytes;
    }

    /** Bytes of all segments, including dead ones. */
    long writtenBytes() {
        long sum = 0;
        for (var segment : segments.values()) {
            sum += segment.writtenBytes();
        }
        return sum;
    }

    /** Counts sectors at a location as live, or as dead with a negative count. */
    public void addLive(long location, int sectorCount) {
        var segment = segments.get(LogPosition.segment(location));
        if (segment != null) {
            segment.addReferencedBytes((long) sectorCount * Payload.STORED_SECTOR_BYTES);
        }
    }

    /** Creates the empty file of the next segment. */
    void create(int number) throws IOException {
        next = open.create(number);
        // Without this, a power cut may remove the file itself, whatever was synced into it.
        files.syncDirectory();
    }

    /** Makes durable what was written before this call. */
    void sync() throws IOException {
        long startNs = System.nanoTime();
        writing().file().sync();
        long before = syncNs;
        syncNs = before + (System.nanoTime() - startNs - before) / 8;
    }

    /**
     * Whether a sync is faster than handing the work to another thread. May be called from any
     * thread.
     */
    boolean syncsQuickly() {
        return syncNs < QUICK_SYNC_NS;
    }

    /** Writes records of one segment, with the current durable position in their headers. */
    void write(int number, List<PendingRecord> entries, long durable) throws IOException {
        var segment = segments.get(number);
        if (segment == null) {
            throw new IllegalStateException("no segment " + number);
        }
        if (!segment.isBegun()) {
            begin(segment);
        }
        for (var entry : entries) {
            add(entry, durable);
        }
        flush();
        segment.written(LogPosition.offset(writtenEnd));
    }

    private OpenSegments.Open writing() {
        var file = writing;
        if (file == null) {
            throw new IllegalStateException("no segment is begun");
        }
        return file;
    }

    /** Starts writing a segment. Its header becomes durable together with the first records. */
    private void begin(Segment segment) {
        closeWritten();
        writing = next;
        next = null;
        int start = headers.position();
        codec.encodeSegmentHeader(segment.number(), writtenEnd, headers);
        writtenEnd = LogPosition.of(segment.number(), 0);
        addHeader(start);
        segment.begun();
    }

    /**
     * Releases the file that was being written, because complete segments are open only while they
     * are read.
     */
    private void closeWritten() {
        var file = writing;
        if (file != null) {
            writing = null;
            file.close();
        }
    }

    private void add(PendingRecord entry, long durable) throws IOException {
        var record = entry.record();
        if (entry.headerBytes() > headers.remaining() || bufferCount == BUFFERS_MAX) {
            flush();
        }
        int start = headers.position();
        codec.encodeHeader(record, durable, headers);
        addHeader(start);
        for (var payload : entry.payload()) {
            add(payload.bytes());
        }
        int end = entry.headerBytes() + record.sectorCount() * Payload.STORED_SECTOR_BYTES;
        add(ZEROS.slice(0, entry.recordBytes() - end));
    }

    /**
     * Queues the header that was just encoded. The caller has ensured that there is buffer space
     * for it.
     */
    private void addHeader(int start) {
        buffers[bufferCount++] = headers.slice(start, headers.position() - start);
    }

    private void add(ByteBuffer bytes) throws IOException {
        if (bufferCount == BUFFERS_MAX) {
            flush();
        }
        buffers[bufferCount++] = bytes;
    }

    /** Appends the collected buffers to the segment file. */
    private void flush() throws IOException {
        int from = 0;
        while (from < bufferCount) {
            if (!buffers[from].hasRemaining()) {
                from++;
                continue;
            }
            if (from > 0) {
                System.arraycopy(buffers, from, buffers, 0, bufferCount - from);
                bufferCount -= from;
                from = 0;
            }
            long n = writing().file().write(buffers, bufferCount, LogPosition.offset(writtenEnd));
            if (n <= 0) {
                throw new IOException(
                        "no bytes were written at " + LogPosition.describe(writtenEnd));
            }
            writtenEnd += n;
        }
        bufferCount = 0;
        headers.clear();
    }

    /**
     * Removes a segment from the log. The last reader deletes its file, because it may still have
     * to open it.
     */
    void delete(Segment segment) throws IOException {
        segments.remove(segment.number());
        segment.retire();
    }

    @Override
    public OpenSegments.Open use(int number) throws IOException {
        return open.use(number);
    }

    @Override
    public void onReleased(Segment segment) throws IOException {
        open.forget(segment.number());
        if (segment.isRetired()) {
            files.delete(Segment.name(segment.number()));
        }
    }

    void close() {
        closeWritten();
        if (next != null) {
            next.close();
        }
        for (var segment : segments.values()) {
            segment.release();
        }
        segments.clear();
    }
}
