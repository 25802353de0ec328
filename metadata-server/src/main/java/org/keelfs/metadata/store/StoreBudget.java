package org.keelfs.metadata.store;

/**
 * Memory of a metadata store.
 *
 * @param blockCacheBytes index, filter and data blocks read from files
 * @param memtableBytes rows not yet written to sorted files, of all tables together
 * @param walBytes log files on disk before the oldest table is written out; limits the time of
 *     recovery
 */
public record StoreBudget(long blockCacheBytes, long memtableBytes, long walBytes) {
    /** The default settings, for tests. This budget holds the hot rows of about 200,000 inodes. */
    public static final StoreBudget SMALL = new StoreBudget(32L << 20, 16L << 20, 128L << 20);
}
