package org.keelfs.client.data;

import org.keelfs.model.SectorRun;

/**
 * Limits of the data path of one mount.
 *
 * @param chunkBytes of the volume; a multiple of 1 MiB
 * @param dirtyBytesMax bytes that wait for write-back; above it writers wait
 * @param dirtyBytesFirst the same until the line has shown its rate; see {@link DirtyLimit}
 * @param cleanBytesMax further bytes for clean decrypted sectors; see {@link #framesBeside}
 * @param dirtyAgeMs age at which dirty bytes are sent, so that they are durable within 5 s
 * @param readAheadBytesMax of one sequential reader, unless the delay of the nodes needs more
 * @param operationTimeoutMs after which an operation ends with EIO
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

    /** The clean cache keeps this much in any case: the read-ahead of two readers. */
    private static final long CLEAN_BYTES_MIN = 2 * READ_AHEAD_BYTES_MAX;

    public DataConfig {
        if (chunkBytes < 1 << 20 || chunkBytes % (1 << 20) != 0) {
            throw new IllegalArgumentException("bad chunk size: " + chunkBytes);
        }
        if (dirtyBytesMax < 4 << 20 || cleanBytesMax < 4 << 20) {
            throw new IllegalArgumentException("buffer and cache need 4 MiB each at least");
        }
    }

    /** With the whole buffer from the start. */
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

    int dirtyFramesMax() {
        return Math.toIntExact(dirtyBytesMax / SectorRun.SECTOR_BYTES);
    }

    int framesMax() {
        return framesBeside(0);
    }

    /**
     * Frames that may take memory while the rest of the process takes this many bytes. The clean
     * cache makes room for a heap that has grown, so the process keeps its size. The kernel caches
     * most sectors too, but only the mount has leases.
     */
    int framesBeside(long otherBytes) {
        long cleanBytes =
                Math.clamp(
                        cleanBytesMax + OTHER_BYTES - otherBytes,
                        Math.min(CLEAN_BYTES_MIN, cleanBytesMax),
                        cleanBytesMax);
        return Math.toIntExact((dirtyBytesMax + cleanBytes) / SectorRun.SECTOR_BYTES);
    }
}
