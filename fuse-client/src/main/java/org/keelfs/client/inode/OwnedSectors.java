package org.keelfs.client.inode;

import org.keelfs.namespace.SectorCount;

/**
 * The number of a file's sectors that hold data, while this mount holds its WRITE lease. The nodes
 * never hold more than the estimate, the sectors in doubt, and those that the data cache has yet to
 * report. Only a count without doubt is confirmed to the server ({@link SectorCount}). Modified
 * under the file's lock; other threads read the volatile fields.
 */
public final class OwnedSectors {
    /**
     * @param doubtful further sectors that may hold data
     */
    private record Range(long estimate, long doubtful) {}

    private volatile Range range;

    /** Whether the server has yet to get the current count. */
    private volatile boolean isPending;

    /** Whether the count is sent as confirmed. Every change of the file resets this. */
    private volatile boolean confirms;

    /** Whether the server may have a confirmed count, in which case nothing may be written. */
    private boolean mayBeConfirmed;

    /** The number of changes under this lease. */
    private volatile long changes;

    /** The value of {@link #changes} when the last recount began. */
    private long recountedAt;

    OwnedSectors(long estimate, long doubtful, boolean mayBeConfirmed) {
        this.range = new Range(estimate, doubtful);
        this.mayBeConfirmed = mayBeConfirmed;
    }

    long estimate() {
        return range.estimate;
    }

    long doubtful() {
        return range.doubtful;
    }

    /** An upper bound for a file of this size. May be called from any thread. */
    public long atMost(long size, long unreported) {
        Range now = range;
        return Math.min(SectorCount.ofSize(size), now.estimate + now.doubtful + unreported);
    }

    /** The nodes hold {@code delta} more sectors, and possibly {@code doubtful} further ones. */
    public void add(long delta, long doubtful) {
        if (delta != 0 || doubtful != 0) {
            set(Math.max(0, range.estimate + delta), range.doubtful + doubtful);
        }
    }

    /** A clone has added {@code delta} sectors, which the server has counted already. */
    public void onCloned(long delta) {
        boolean wasPending = isPending;
        add(delta, 0);
        isPending = wasPending;
    }

    /** The nodes have been asked, and hold this many sectors. */
    public void onCounted(long sectors) {
        set(sectors, 0);
    }

    /** The file has shrunk, and it is not known how many of the removed sectors held data. */
    public void onTruncated(long oldSize, long newSize) {
        long kept = SectorCount.ofSize(newSize);
        long removed = SectorCount.ofSize(oldSize) - kept;
        long least = Math.clamp(range.estimate - removed, 0, kept);
        set(least, atMost(newSize, 0) - least);
        // The server has emptied its own count, so an empty file needs no further command.
        isPending = newSize > 0;
    }

    private void set(long estimate, long doubtful) {
        isPending = isPending || estimate != range.estimate;
        range = new Range(estimate, doubtful);
        onChanged();
    }

    /** The contents or the size of the file are changing. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // The caller has locked the file.
    void onChanged() {
        confirms = false;
        changes++;
    }

    long changes() {
        return changes;
    }

    /**
     * Whether this mount has changed a file that seems to have holes, and has yet to confirm its
     * count. Without holes, the server shows the right count anyway. May be called from any thread.
     */
    boolean needsConfirmation(long size) {
        return changes > 0 && !confirms && range.estimate < SectorCount.ofSize(size);
    }

    /** Confirms the count with the next write-back. All sectors must be stored and reported. */
    void confirm() {
        confirms = true;
        mayBeConfirmed = true;
        isPending = true;
    }

    /** Returns true once after each change, so that a recount that fails is not repeated. */
    boolean beginRecount() {
        boolean isNew = recountedAt != changes;
        recountedAt = changes;
        return isNew;
    }

    boolean mayBeConfirmed() {
        return mayBeConfirmed;
    }

    /** The server has recorded a count that is not confirmed, after all earlier ones. */
    void onWithdrawn() {
        mayBeConfirmed = false;
    }

    boolean isPending() {
        return isPending;
    }

    SectorCount take() {
        isPending = false;
        return new SectorCount(range.estimate, confirms);
    }

    void putBack() {
        isPending = true;
    }
}
