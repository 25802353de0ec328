package org.keelfs.client.data;

import org.keelfs.model.SectorRun;

/**
 * The limits of one mount's data path.
 *
 * @param chunkBytes the volume's chunk size, a multiple of 1 MiB
 * @param dirtyBytesMax the maximum of dirty bytes, above which writers block
 * @param dirtyBytesFirst the initial limit on dirty bytes, until the link has shown its throughput;
 *     see {@link DirtyLimit}
 * @param cleanBytesMax additional bytes for clean decrypted sectors; see {@link #pagesBeside}
 * @param dirtyAgeMs the age at which dirty bytes are written back, so that they are durable within
 *     5 s
 * @param readAheadBytesMax the read-ahead limit of one sequential reader, unless the latency of the
 *     nodes requires more
 * @param operationTimeoutMs the time after which an operation fails with EIO
 */
public record DataConfig(
        int chunkBytes,
        long dirtyBytesMax,
        long dirtyBytesFirst,
        long cleanBytesMax,
        long dirtyAgeMs,
        long readAheadBytesMax,
        long operationTimeoutMs) {
    /** Usual value of {@link #dirtyBytesFirst}. Three replicas of it take 25 s at 2 Mbit/s. */
    public static final long DIRTY_BYTES_FIRST = 2L << 20;

    /** Usual value of {@link #readAheadBytesMax}. */
    public static final long READ_AHEAD_BYTES_MAX = 8L << 20;

    /**
     * Memory of a mount besides its sectors: the JVM, network buffers, and some thousand inodes.
     */
    public static final long OTHER_BYTES = 240L << 20;

    /** The clean cache never shrinks below this size, which is the read-ahead of two readers. */
    private static final long CLEAN_BYTES_MIN = 2 * READ_AHEAD_BYTES_MAX;

    public DataConfig {
        if (chunkBytes < 1 << 20 || chunkBytes % (1 << 20) != 0) {
            throw new IllegalArgumentException("bad chunk size: " + chunkBytes);
        }
        if (dirtyBytesMax < 4 << 20 || cleanBytesMax < 4 << 20) {
            throw new IllegalArgumentException("buffer and cache need 4 MiB each at least");
        }
    }

    /** Creates a configuration in which the whole write buffer is available from the start. */
    public DataConfig(
            int chunkBytes,
            long dirtyBytesMax,
            long cleanBytesMax,
            long dirtyAgeMs,
            long readAheadBytesMax,
            long operationTimeoutMs) {
        this(
                chunkBytes,
                dirtyBytesMax,
                dirtyBytesMax,
                cleanBytesMax,
                dirtyAgeMs,
                readAheadBytesMax,
                operationTimeoutMs);
    }

    int dirtyPagesMax() {
        return Math.toIntExact(dirtyBytesMax / SectorRun.SECTOR_BYTES);
    }

    int pagesMax() {
        return pagesBeside(0);
    }

    /**
     * Returns how many pages may occupy memory while the rest of the process uses this many bytes.
     * The clean cache shrinks as the heap grows, so that the process keeps its size. It is the
     * cache that gives way because the kernel also caches most sectors, whereas only the mount
     * holds leases.
     */
    int pagesBeside(long otherBytes) {
        long cleanBytes =
                Math.clamp(
                        cleanBytesMax + OTHER_BYTES - otherBytes,
                        Math.min(CLEAN_BYTES_MIN, cleanBytesMax),
                        cleanBytesMax);
        return Math.toIntExact((dirtyBytesMax + cleanBytes) / SectorRun.SECTOR_BYTES);
    }
}
