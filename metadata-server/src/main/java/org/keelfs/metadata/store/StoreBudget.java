package org.keelfs.metadata.store;

/**
 * The memory and log size limits of a metadata store.
 *
 * @param blockCacheBytes cache for index, filter and data blocks read from files
 * @param memtableBytes rows not yet written to SST files, for all tables together
 * @param walBytes size of the log files on disk at which the oldest memtable is flushed; limits the
 *     recovery time
 */
public record StoreBudget(long blockCacheBytes, long memtableBytes, long walBytes) {
    /** The default settings, for tests. This budget holds the hot rows of about 200,000 inodes. */
    public static final StoreBudget SMALL = new StoreBudget(32L << 20, 16L << 20, 128L << 20);
}
