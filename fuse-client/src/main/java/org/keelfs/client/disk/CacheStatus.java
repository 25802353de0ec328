package org.keelfs.client.disk;

/**
 * The state of a mount's disk cache. The last five counts begin at the start of the process.
 *
 * @param capacityBytes how much the cache may hold now: its limit, or less if the disk is short of
 *     space
 * @param hitBytes read from the disk
 * @param missedBytes read from the nodes although the cache could have had them
 * @param skippedBytes not stored, because the disk was too slow or refused them
 * @param damagedReads how often the disk returned wrong bytes
 * @param problem why the cache does not work in full, or an empty string
 */
public record CacheStatus(
        String directory,
        long usedBytes,
        long pinnedBytes,
        long capacityBytes,
        long hitBytes,
        long missedBytes,
        long evictedBytes,
        long skippedBytes,
        long damagedReads,
        String problem) {
    /** The share of the capacity that pinned files may take. */
    public static final int PINNED_PERCENT_MAX = 80;

    /** The space that the cache needs for a file of this size, at most. */
    public static long spaceFor(long bytes) {
        return bytes == 0
                ? 0
                : Math.ceilDiv(bytes, 4096) * CacheFile.SLOT_BYTES
                        + Math.ceilDiv(bytes, 64 << 20) * CacheFile.OVERHEAD_BYTES;
    }
}
