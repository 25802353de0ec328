package org.keelfs.client.api;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * A virtual disk, as the NBD server sees it. Thread-safe. Calls may block, so they should run on
 * virtual threads. An interrupt aborts a wait with EINTR. Any call may throw {@link
 * org.keelfs.base.FsException}.
 *
 * <p>Offsets and lengths are in bytes. The caller must ensure that a range lies below {@link
 * #size}, and that both of its ends are multiples of {@link #blockBytesMin}.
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

    /** Makes durable all writes and trims that have completed, on any thread. */
    void flush();

    /**
     * Returns whether the device has a write cache. Without one, a write is durable when it
     * returns.
     */
    default boolean hasWriteCache() {
        return true;
    }

    /**
     * Extents from this offset on, without gaps: at least one, and together at most {@code length}.
     */
    List<Extent> extents(long offset, long length);
}
