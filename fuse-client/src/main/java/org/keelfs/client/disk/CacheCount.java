package org.keelfs.client.disk;

import org.keelfs.model.SectorRun;

/**
 * How much of some files a disk cache holds.
 *
 * @param dataBytes their stored size without holes, as far as this is known without the nodes
 * @param cachedBytes how much of that is cached and current; for a drop, the space that was freed
 * @param pinnedBytes how much of that is pinned; for a drop, not 0 if a pinned file had to stay
 */
public record CacheCount(long dataBytes, long cachedBytes, long pinnedBytes) {
    public static final CacheCount NONE = new CacheCount(0, 0, 0);

    public static CacheCount ofSectors(long data, long cached) {
        return new CacheCount(data * SectorRun.SECTOR_BYTES, cached * SectorRun.SECTOR_BYTES, 0);
    }

    public CacheCount plus(CacheCount other) {
        return new CacheCount(
                dataBytes + other.dataBytes,
                cachedBytes + other.cachedBytes,
                pinnedBytes + other.pinnedBytes);
    }
}
