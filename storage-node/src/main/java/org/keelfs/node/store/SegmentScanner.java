package org.keelfs.node.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Payload;

/** Reads the records of one segment in order, for recovery and compaction. One thread. */
final class SegmentScanner {
    /**
     * Window size for reading whole records. The largest record fits, so each byte is read only
     * once.
     */
    static final int WHOLE_RECORDS = RecordCodec.RECORD_BYTES_MAX + (1 << 20);

    /** Window size for reading only headers. */
    static final int HEADERS = 64 << 10;

    /** A sector of a record that cannot be read. */
    record BadSector(LogRecord record, int sector, long location) {}

    private final StoreFile file;
    private final int number;
    private final RecordCodec codec;
    private final long size;
    private ByteBuffer window;
    private long windowStart;

    /**
     * @param windowBytes to read at a time: {@link #WHOLE_RECORDS} or {@link #HEADERS}
     */
    SegmentScanner(StoreFile file, int number, RecordCodec codec, int windowBytes)
            throws IOException {
        this.file = file;
        this.number = number;
        this.codec = codec;
        this.size = file.size();
        this.window = ByteBuffer.allocate((int) Math.min(windowBytes, Math.max(size, 1)));
        window.limit(0);
    }

    long size() {
        return size;
    }

    /**
     * End of the log at the time when the segment was begun, or -1 when the header is incomplete.
     */
    long previousEnd() throws IOException {
        if (size < RecordCodec.SEGMENT_HEADER_BYTES) {
            return -1;
        }
        return codec.decodeSegmentHeader(number, bytes(0, RecordCodec.SEGMENT_HEADER_BYTES));
    }

    /**
     * Returns the record at the offset, or null if no record starts there or its header is
     * incomplete.
     */
    @Nullable LogRecord record(long offset) throws IOException {
        if (offset + RecordCodec.HEADER_BYTES_MIN > size) {
            return null;
        }
        int headerBytes = RecordCodec.peekHeaderBytes(bytes(offset, RecordCodec.HEADER_BYTES_MIN));
        if (headerBytes == 0 || offset + headerBytes > size) {
            return null;
        }
        return codec.decodeHeader(LogPosition.of(number, (int) offset), bytes(offset, headerBytes));
    }

    /** The first location from this offset on that looks like a record, or the file's end. */
    long nextMagic(long offset) throws IOException {
        long at = offset;
        while (at + RecordCodec.HEADER_BYTES_MIN <= size) {
            fill(at, RecordCodec.HEADER_BYTES_MIN);
            int last = window.limit() - RecordCodec.HEADER_BYTES_MIN;
            for (int i = (int) (at - windowStart); i <= last; i += RecordCodec.ALIGNMENT) {
                if (RecordCodec.isMagic(window, i)) {
                    return windowStart + i;
                }
                at += RecordCodec.ALIGNMENT;
            }
        }
        return size;
    }

    /** Durable position in the header of the record that was just decoded at this offset. */
    long durable(long offset) throws IOException {
        return RecordCodec.durable(bytes(offset, RecordCodec.HEADER_BYTES_MIN));
    }

    /** Whether the file has the complete record. */
    boolean isWhole(LogRecord record) {
        return LogPosition.offset(record.position()) <= size;
    }

    /**
     * Calls the action for each sector of the record that does not match its checksum. The file
     * must contain the complete record.
     */
    void forEachBad(LogRecord record, Consumer<BadSector> action) throws IOException {
        for (int i = 0; i < record.runCount() && record.sectorCount() > 0; i++) {
            if (RunWords.isHole(record.runs(), i)) {
                continue;
            }
            int count = RunWords.count(record.runs(), i);
            long location = RunWords.location(record.runs(), i);
            var sectors = bytes(LogPosition.offset(location), count * Payload.STORED_SECTOR_BYTES);
            int bad = StoredSectors.firstBad(sectors, 0);
            while (bad < count) {
                action.accept(
                        new BadSector(
                                record,
                                RunWords.first(record.runs(), i) + bad,
                                location + (long) bad * Payload.STORED_SECTOR_BYTES));
                bad = StoredSectors.firstBad(sectors, bad + 1);
            }
        }
    }

    private ByteBuffer bytes(long offset, int length) throws IOException {
        fill(offset, length);
        return window.slice((int) (offset - windowStart), length).order(ByteOrder.LITTLE_ENDIAN);
    }

    private void fill(long offset, int length) throws IOException {
        long windowEnd = windowStart + window.limit();
        if (offset < windowStart || offset + length > windowEnd) {
            if (length > window.capacity()) {
                window = ByteBuffer.allocate(length);
            }
            window.clear();
            window.limit((int) Math.min(window.capacity(), size - offset));
            windowStart = offset;
            file.readFully(window, offset);
        }
    }
}
