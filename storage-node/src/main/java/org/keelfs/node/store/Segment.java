package org.keelfs.node.store;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One file of the log, reference-counted so that compaction cannot delete it while it is being
 * read. The log holds one reference while the segment belongs to it, and each reader holds one
 * while it reads. After the log has removed the segment, the last release deletes the file. May be
 * used from any thread.
 */
public final class Segment {
    private final int number;
    private final Files files;
    private final AtomicInteger holders = new AtomicInteger(1);
    private final AtomicLong referencedBytes = new AtomicLong();

    /** Dead bytes that {@link SpaceCensus} has found. */
    private volatile long deadBytes;

    /** Set once by a committer, before anything in the segment is durable. */
    private volatile boolean begun;

    /** Set once, when the log removes the segment. */
    private volatile boolean retired;

    /** End of the written bytes. The fraction of live bytes is relative to this. */
    private volatile int writtenBytes;

    /** Opens and deletes the files of segments. */
    interface Files {
        /** Opens the file. The caller must hold a reference to the segment. */
        OpenSegments.Open use(int number) throws IOException;

        /** Called when the last reference to the segment has been released. */
        void onReleased(Segment segment) throws IOException;
    }

    Segment(int number, Files files) {
        this.number = number;
        this.files = files;
    }

    static String name(int number) {
        return String.format("%08x.segment", number);
    }

    /** The segment number in a file's name, or -1 for other files. */
    static int number(String name) {
        if (!name.endsWith(".segment") || name.length() != 16) {
            return -1;
        }
        try {
            return Integer.parseUnsignedInt(name.substring(0, 8), 16);
        } catch (NumberFormatException e) {
            return -1;
        }
    }

    public int number() {
        return number;
    }

    /** Acquires a reference. Returns false if the file has been deleted. */
    public boolean retain() {
        return holders.getAndUpdate(n -> n == 0 ? 0 : n + 1) > 0;
    }

    /** Releases a reference. */
    public void release() {
        try {
            letGo();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void letGo() throws IOException {
        if (holders.decrementAndGet() == 0) {
            files.onReleased(this);
        }
    }

    /**
     * Fills the buffer from an offset. The bytes must be durable, and the caller must hold a
     * reference to the segment.
     */
    public void readFully(ByteBuffer buffer, int offset) throws IOException {
        try (var open = use()) {
            open.file().readFully(buffer, offset);
        }
    }

    /** Opens the file. The caller closes it after use. */
    OpenSegments.Open use() throws IOException {
        if (!begun) {
            throw new IllegalStateException("segment " + number + " is not written yet");
        }
        return files.use(number);
    }

    boolean isBegun() {
        return begun;
    }

    void begun() {
        begun = true;
    }

    boolean isRetired() {
        return retired;
    }

    /**
     * Releases the log's reference when the log removes the segment. The last release deletes the
     * file.
     */
    void retire() throws IOException {
        retired = true;
        letGo();
    }

    void written(int end) {
        writtenBytes = end;
    }

    int writtenBytes() {
        return writtenBytes;
    }

    /** Adds to the referenced bytes; negative for sectors that a chunk gave up. */
    void addReferencedBytes(long bytes) {
        referencedBytes.addAndGet(bytes);
    }

    /**
     * Bytes of stored sectors, counted once for each chunk that refers to them. The value is exact,
     * so the segment is dead when it is 0.
     */
    long referencedBytes() {
        return referencedBytes.get();
    }

    /**
     * Records that at least this many bytes are dead. Dead bytes never become live again. Called on
     * the maintenance thread.
     */
    void noteDeadBytes(long bytes) {
        long known = deadBytes;
        deadBytes = Math.max(known, bytes);
    }

    /**
     * An upper bound on the live bytes, with shared sectors counted once. It is used only to decide
     * whether compaction is worthwhile.
     */
    long liveBytes() {
        return Math.min(referencedBytes(), writtenBytes - deadBytes);
    }
}
