package org.keelfs.client.data;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.data.RunSplitter.ChunkRun;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.ReadValues;

/**
 * A read in progress, which brings a run of sectors from the nodes into the cache. Guarded by the
 * file's lock, except where a field says otherwise.
 */
final class FetchOp {
    final FilePages file;
    final ChunkRun where;
    final long from;
    final long end;

    /** Completes when the sectors are in the cache, or with the failure. */
    final CompletableFuture<@Nullable Void> done = new CompletableFuture<>();

    /**
     * The sectors that were written or dropped since the fetch began, and for which the nodes'
     * reply is therefore stale.
     */
    private final long[] outdated = new long[RunSplitter.RUN_SECTORS_MAX / Long.SIZE];

    /**
     * A reply from the nodes.
     *
     * @param chunk null if there is no such chunk
     * @param values null if there is no such chunk
     * @param pack the erasure-coded chunk (pack) that holds the sectors that no value covers, or 0
     *     if those sectors are zeros
     */
    record Arrived(@Nullable OpenChunk chunk, @Nullable ReadValues values, long pack) {}

    FetchOp(FilePages file, ChunkRun where, long from) {
        this.file = file;
        this.where = where;
        this.from = from;
        this.end = from + where.run().count();
    }

    boolean overlaps(long otherFrom, long otherEnd) {
        return from < otherEnd && otherFrom < end;
    }

    void outdate(long otherFrom, long otherEnd) {
        for (long at = Math.max(from, otherFrom); at < Math.min(end, otherEnd); at++) {
            int index = (int) (at - from);
            outdated[index >> 6] |= 1L << index;
        }
    }

    boolean isOutdated(int index) {
        return (outdated[index >> 6] >>> index & 1) != 0;
    }
}
