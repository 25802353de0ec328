package org.keelfs.client.api;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * A disk, as the NBD server calls it. Thread-safe. Calls may wait, so they belong on virtual
 * threads. An interrupt ends a wait with EINTR. Each call throws {@link
 * org.keelfs.base.FsException}.
 *
 * <p>Offsets and lengths are bytes. The caller makes sure that a range lies below {@link #size},
 * and that its ends are multiples of {@link #blockBytesMin}.
 */
public interface BlockDevice {
    /**
     * A range of the device.
     *
     * @param isHole whether it takes no space, and reads as zeros
     */
    record Extent(long length, boolean isHole) {}

    /** The size now. It may grow from call to call. */
    long size();

    /** The smallest unit of a request: 1, or 4,096 if the device is shared. */
    int blockBytesMin();

    /** Fills all that remains in {@code target}. Its position is undefined afterwards. */
    void read(long offset, ByteBuffer target);

    /** Writes all that remains in {@code source}. Its position is undefined afterwards. */
    void write(long offset, ByteBuffer source);

    /** Frees a range. It reads as zeros afterwards. */
    void trim(long offset, long length);

    /** Makes all writes and trims durable that have returned, on any thread. */
    void flush();

    /** False: a write is durable when it returns. */
    default boolean hasWriteCache() {
        return true;
    }

    /**
     * Extents from this offset on, without gaps: at least one, and together at most {@code length}.
     */
    List<Extent> extents(long offset, long length);
}
