package org.keelfs.node.store;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;

/**
 * One open file of the store. Any thread may read. One thread at a time writes or truncates, and
 * another thread may sync concurrently.
 */
public interface StoreFile extends Closeable {
    /**
     * Writes the remaining bytes of the buffers, one after another, from this offset. May write
     * only some of them.
     *
     * @return number of written bytes; the buffers' positions show which
     */
    long write(ByteBuffer[] buffers, int count, long offset) throws IOException;

    /**
     * Reads into the remaining space of the buffer. May read fewer bytes; -1 at the end of the
     * file.
     */
    int read(ByteBuffer buffer, long offset) throws IOException;

    /** Makes the bytes durable, and the file's size where reading needs it (fdatasync). */
    void sync() throws IOException;

    long size() throws IOException;

    void truncate(long size) throws IOException;

    /**
     * Fills the buffer from this offset.
     *
     * @throws java.io.EOFException if the file ends before the buffer is full
     * @throws SegmentUnavailableException if the file is closed because the store is shutting down
     */
    default void readFully(ByteBuffer buffer, long offset) throws IOException {
        long at = offset;
        while (buffer.hasRemaining()) {
            int n;
            try {
                n = read(buffer, at);
            } catch (ClosedChannelException e) {
                throw new SegmentUnavailableException("the file is closed", e);
            }
            if (n < 0) {
                throw new java.io.EOFException("file ends at " + at);
            }
            at += n;
        }
    }
}
