package org.keelfs.client.transfer;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.pack.ChunkMapComparison;
import org.keelfs.client.pack.SectorComparison.ChangedRange;
import org.keelfs.client.transfer.ChangePlan.ChangedPaths;
import org.keelfs.client.transfer.ExportHeader.PatchBase;
import org.keelfs.client.transfer.TreeSource.DataRange;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;

/**
 * Decides which changed files an incremental export sends as patches, and what each patch contains.
 * Thread-safe.
 *
 * @param chunks null to send all files whole
 * @param requireSnapshots throws if either snapshot has been deleted
 */
record PatchPlanner(
        Volume older,
        Volume newer,
        @Nullable ChunkMapComparison chunks,
        Runnable requireSnapshots) {
    /** Up to this size, sending a file costs less than comparing and cloning it. */
    private static final int WHOLE_BYTES_MAX = 256 << 10;

    /**
     * The changes in the part of a file that its base also has.
     *
     * @param end the smaller of the two sizes
     */
    record ChangedPart(long end, List<DataRange> data, List<DataRange> holes) {}

    /** Returns whether a file that both snapshots have is large enough for a patch. */
    boolean isWorthwhile(ChangedPaths file) {
        try {
            return chunks != null
                    && older.get(file.before().getFirst()).size() > WHOLE_BYTES_MAX
                    && newer.get(file.after().getFirst()).size() > WHOLE_BYTES_MAX;
        } catch (FsException e) {
            if (e.errno() == Errno.EACCES) {
                return false;
            }
            throw e;
        }
    }

    PatchBase baseOf(EntryPath path, EntryPath from) {
        Attributes base = older.get(from);
        return new PatchBase(path, from, base.size(), base.mtimeNs());
    }

    /** Compares a file with its base. Returns null if the file must be sent whole. */
    @Nullable ChangedPart compare(EntryPath from, Attributes file) {
        List<ChangedRange> ranges;
        long end;
        try {
            Attributes base = older.get(from);
            end = Math.min(base.size(), file.size());
            ranges =
                    Objects.requireNonNull(chunks)
                            .changedRanges(
                                    older.call(),
                                    base.inode(),
                                    file.inode(),
                                    end,
                                    PaxRecords.RANGES_MAX / 2)
                            .orElse(null);
        } catch (FsException _) {
            // The file may be readable although its base is not.
            return null;
        }
        if (ranges == null) {
            return null;
        }
        // The chunks of a deleted snapshot must not be mistaken for holes.
        requireSnapshots.run();
        var part = new ChangedPart(end, new ArrayList<>(), new ArrayList<>());
        for (ChangedRange range : ranges) {
            (range.isHole() ? part.holes : part.data)
                    .add(new DataRange(range.offset(), range.length()));
        }
        return part;
    }
}
