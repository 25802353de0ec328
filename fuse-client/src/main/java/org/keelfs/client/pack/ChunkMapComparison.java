package org.keelfs.client.pack;

import java.util.List;
import java.util.Optional;
import org.keelfs.client.api.Call;
import org.keelfs.client.pack.SectorComparison.ChangedRange;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.ChunkMapPage;
import org.keelfs.client.quorum.RepackedException;
import org.keelfs.model.InodeId;
import org.keelfs.wire.MessageLimits;

/** Compares the chunk maps of files. Thread-safe. */
public record ChunkMapComparison(ChunkIo io, PackedFiles files) {
    /**
     * Returns whether two files, live or in a snapshot, have the same chunks in the same positions.
     * Fails with EACCES without permission to read both.
     */
    public boolean areAllShared(Call call, InodeId one, InodeId other) {
        for (long first = 0; ; ) {
            ChunkMapPage left = page(call, one, first);
            if (!left.equals(page(call, other, first))) {
                return false;
            }
            if (left.indexes().size() < MessageLimits.FOUND_CHUNKS_MAX) {
                return true;
            }
            first = left.indexes().getLast() + 1;
        }
    }

    /**
     * Returns the ranges that may differ between the first bytes of two files in snapshots, in
     * ascending order. Returns empty if the files share no data, or if there are too many ranges.
     */
    public Optional<List<ChangedRange>> changedRanges(
            Call call, InodeId older, InodeId newer, long bytes, int rangesMax) {
        return RepackedException.retrying(
                () -> new SectorComparison(this, call, older, newer, bytes).run(rangesMax));
    }

    private ChunkMapPage page(Call call, InodeId inode, long first) {
        return files.underLease(
                call,
                inode,
                id -> PackParts.await(io.find(id, first, MessageLimits.FOUND_CHUNKS_MAX)));
    }
}
