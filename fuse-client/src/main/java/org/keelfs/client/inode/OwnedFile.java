package org.keelfs.client.inode;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.client.restart.Receipt;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.SectorCount;

/**
 * The size, times and allocated space of a file while this mount holds its WRITE lease. Writes
 * update these values locally, so they are newer than the metadata server's, and this object tracks
 * which changes are pending and which are in flight. It lives as long as the lease. Modified under
 * the file's lock; other threads read the volatile fields.
 */
public final class OwnedFile {

    private static final int SETUID = 04000;
    private static final int SETGID = 02000;
    private static final int GROUP_EXECUTE = 0010;

    /** This mount has created the file and owned it since, so no other mount can have it open. */
    public final boolean isMadeHere;

    /** Whether a truncation under this lease has reported the size to the kernel. */
    public volatile boolean wasTruncated;

    private volatile long size;

    /**
     * Sectors that the file uses at the nodes. They join the other changes when those are taken.
     */
    public final OwnedSectors sectors;

    private long mtimeNs;

    /** The nodes may hold bytes beyond the end of the file, up to this offset. */
    private long trimBound;

    /**
     * Changes that have yet to be sent. A size or mtime in this value stands for the current one.
     */
    private volatile PendingAttributes pendingChanges = PendingAttributes.NOTHING;

    /** Changes that are in flight to the server and not yet reflected in its attributes. */
    private volatile PendingAttributes underWay = PendingAttributes.NOTHING;

    /**
     * Counts the steps of changes on their way into the cached inode, each before the changes leave
     * their old place. A reader without the lock may have missed them if this has changed.
     */
    private final AtomicInteger moves = new AtomicInteger();

    private final InodeId inode;
    private final MountRecord record;

    /** Has the changes that are pending or in flight, for a successor. */
    private final Cell recorded;

    OwnedFile(
            Attributes attributes,
            long trimBound,
            long doubtfulSectors,
            boolean isMadeHere,
            MountRecord record) {
        this.inode = attributes.inode();
        this.record = record;
        this.recorded = record.cell();
        this.size = attributes.size();
        long estimate = attributes.allocatedSectors() - doubtfulSectors;
        this.sectors =
                new OwnedSectors(
                        estimate,
                        doubtfulSectors,
                        doubtfulSectors == 0 && estimate < SectorCount.ofSize(size));
        this.mtimeNs = attributes.mtimeNs();
        this.trimBound = trimBound;
        this.isMadeHere = isMadeHere;
    }

    /** Stands for a file of the previous process until the server has described it. */
    OwnedFile(InodeId inode, long size, MountRecord record) {
        this.inode = inode;
        this.record = record;
        this.recorded = record.cell();
        this.size = size;
        this.sectors = new OwnedSectors(0, SectorCount.ofSize(size), false);
        this.isMadeHere = false;
    }

    /**
     * Takes over the changes that the previous process had not sent. It may have stored their data.
     */
    void inherit(Fact.PendingFile changes) {
        long grown = Math.max(size, changes.size());
        sectors.add(0, SectorCount.ofSize(grown) - SectorCount.ofSize(size));
        sectors.onChanged();
        size = grown;
        mtimeNs = changes.mtimeNs() == 0 ? mtimeNs : changes.mtimeNs();
        setPending(
                new PendingAttributes(
                        changes.size(), changes.mtimeNs(), 0, null, changes.killSuidGid()));
    }

    private void setPending(PendingAttributes left) {
        pendingChanges = left;
        PendingAttributes sent = underWay;
        if (left.isChange() || sent.isChange()) {
            recorded.set(
                    new Fact.PendingFile(
                            inode,
                            Math.max(left.size(), sent.size()),
                            left.mtimeNs() != 0 ? left.mtimeNs() : sent.mtimeNs(),
                            left.killSuidGid() || sent.killSuidGid()));
        } else {
            recorded.clear();
        }
    }

    /** The lease has ended, so a successor must not send the changes. */
    void forget() {
        recorded.clear();
    }

    /** Returns the modification time, in nanoseconds since 1970. */
    public long mtimeNs() {
        return mtimeNs;
    }

    /** Returns the size in bytes. May be called from any thread. */
    public long size() {
        return size;
    }

    public long trimBound() {
        return trimBound;
    }

    /** The nodes hold nothing beyond the end of the file any more. */
    public void trimmed() {
        trimBound = 0;
    }

    /**
     * Records that the storage nodes may hold bytes up to {@code end}, because an operation failed
     * halfway or ran concurrently with a truncation.
     */
    public void mayHold(long end) {
        trimBound = Math.max(trimBound, end);
    }

    /**
     * Like {@link #onWrite}. A successor sees both the new size and that the request is done, or
     * neither.
     */
    public void completeWrite(long offset, int bytes, long nowNs, boolean killSuidGid) {
        Receipt receipt = Receipt.current();
        record.change(
                () -> {
                    onWrite(offset + bytes, nowNs, killSuidGid);
                    receipt.add(request -> new Fact.Written(request, offset, bytes));
                });
    }

    public void onWrite(long end, long nowNs, boolean killSuidGid) {
        boolean grows = end > size;
        if (grows) {
            size = end;
        }
        mtimeNs = nowNs;
        sectors.onChanged();
        setPending(
                new PendingAttributes(
                        grows ? end : pendingChanges.size(),
                        nowNs,
                        0,
                        null,
                        pendingChanges.killSuidGid() || killSuidGid));
    }

    /** The server has truncated or extended the file. The server drops whole chunks only. */
    public void onResized(long newSize, long newMtimeNs, int chunkBytes) {
        if (newSize < size) {
            long chunks = FileSize.chunks(newSize, chunkBytes);
            long chunkEnd = chunks == 0 ? 0 : FileSize.chunkEnd(chunks - 1, chunkBytes);
            trimBound = Math.min(Math.max(trimBound, size), chunkEnd);
        }
        size = newSize;
        sectors.onChanged();
        mtimeNs = newMtimeNs;
        setPending(new PendingAttributes(0, 0, 0, null, pendingChanges.killSuidGid()));
    }

    /**
     * Records that chunks of another file have replaced some chunks of this one. The server already
     * knows the resulting size and times.
     *
     * @param bound offset up to which the last chunk may hold bytes beyond the end of the file
     */
    public void onCloned(Attributes now, long bound) {
        size = now.size();
        sectors.onChanged();
        mtimeNs = now.mtimeNs();
        long reach = Math.max(trimBound, bound);
        trimBound = reach > size ? reach : 0;
    }

    /**
     * Records that the server has set the times, which supersede those of all writes that it has
     * not yet been told about.
     */
    public void onTimesSet(long newMtimeNs) {
        mtimeNs = newMtimeNs;
        setPending(
                new PendingAttributes(
                        pendingChanges.size(), 0, 0, null, pendingChanges.killSuidGid()));
    }

    public boolean hasPendingChanges() {
        return sectors.isPending() || !pendingChanges.equals(PendingAttributes.NOTHING);
    }

    /** Returns whether a modification is pending or in flight. May be called from any thread. */
    boolean hasPendingModification() {
        return pendingChanges.isChange() || underWay.isChange();
    }

    /**
     * Returns whether fdatasync(2) must send the size, without which the data would not be found.
     */
    public boolean hasPendingExtent() {
        return pendingChanges.size() != 0;
    }

    public boolean hasPendingKill() {
        return pendingChanges.killSuidGid();
    }

    /**
     * Returns whether a change of size or mode, as opposed to times and the sector count, is
     * pending or in flight. May be called from any thread.
     */
    public boolean hasPendingSizeOrMode() {
        PendingAttributes left = pendingChanges;
        PendingAttributes sent = underWay;
        return left.size() != 0 || left.killSuidGid() || sent.size() != 0 || sent.killSuidGid();
    }

    /**
     * Takes the pending changes, which are considered in flight from now on.
     *
     * @param sizeMax largest size to send, in bytes; a larger size is capped at this value and
     *     remains pending
     */
    PendingAttributes take(long sizeMax) {
        PendingAttributes all = pendingChanges;
        PendingAttributes taken = all.withSizeAtMost(sizeMax);
        if (taken.isChange() || sectors.isPending()) {
            taken = taken.withCount(sectors.take());
        }
        underWay = taken;
        moves.incrementAndGet();
        setPending(
                all.size() > sizeMax
                        ? new PendingAttributes(all.size(), 0, 0, null, false)
                        : PendingAttributes.NOTHING);
        return taken;
    }

    /** Returns whether a size above {@code bytes} has yet to be sent to the server. */
    boolean hasPendingSizeAbove(long bytes) {
        return pendingChanges.size() > bytes;
    }

    /**
     * Records that dirty data was discarded before the lease was returned. The size is reduced, so
     * that the server never receives a size that covers the discarded bytes.
     */
    public void onDropped(long storedSize) {
        if (hasPendingSizeAbove(storedSize)) {
            mayHold(size);
            size = storedSize;
            setPending(pendingChanges.withSizeAtMost(storedSize));
        }
    }

    /** Takes only the change of setuid and setgid, which must be sent before a chmod. */
    public PendingAttributes takeKill() {
        underWay = new PendingAttributes(0, 0, 0, null, true);
        moves.incrementAndGet();
        setPending(pendingChanges.withoutKill());
        return underWay;
    }

    /** Puts back changes that could not be sent. */
    void putBack(PendingAttributes taken) {
        if (taken.count() != null) {
            sectors.putBack();
        }
        setPending(
                new PendingAttributes(
                        taken.size() != 0 || pendingChanges.size() != 0 ? size : 0,
                        taken.mtimeNs() != 0 || pendingChanges.mtimeNs() != 0 ? mtimeNs : 0,
                        0,
                        null,
                        pendingChanges.killSuidGid() || taken.killSuidGid()));
    }

    /**
     * Records that the changes in flight are now reflected in the server's attributes, or were put
     * back.
     */
    void arrived() {
        moves.incrementAndGet();
        underWay = PendingAttributes.NOTHING;
        setPending(pendingChanges);
    }

    /** Returns a test of whether an {@link #overlay} of an inode that is read now is complete. */
    BooleanSupplier watchMoves() {
        int before = moves.get();
        return () -> moves.get() == before;
    }

    /**
     * Applies the changes that the server does not know yet to its attributes. May be called from
     * any thread.
     *
     * @param unreportedSectors the result of {@link
     *     org.keelfs.client.data.FileData#unreportedSectors}, read before this call
     * @param mayHaveDirtyPages whether the kernel may have dirty pages of the file
     */
    Attributes overlay(
            Attributes known, long atimeNs, long unreportedSectors, boolean mayHaveDirtyPages) {
        PendingAttributes sentNow = underWay;
        PendingAttributes left = pendingChanges;
        long mtime = Math.max(left.mtimeNs(), sentNow.mtimeNs());
        boolean kills = left.killSuidGid() || sentNow.killSuidGid();
        Attributes seen =
                known.withPrivileges(
                                kills ? withoutSuidGid(known.mode()) : known.mode(),
                                known.uid(),
                                known.gid())
                        .withTimes(
                                atimeNs,
                                mtime != 0 ? mtime : known.mtimeNs(),
                                Math.max(mtime, known.ctimeNs()));
        return known.isRegular()
                ? seen.withSize(size, sectorsWith(unreportedSectors, mayHaveDirtyPages))
                : seen;
    }

    /**
     * A write clears setuid. A write also clears setgid when the group may execute the file
     * (write(2)).
     */
    private static int withoutSuidGid(int mode) {
        int left = mode & ~SETUID;
        return (left & GROUP_EXECUTE) != 0 ? left & ~SETGID : left;
    }

    /** Whether the file uses less space than its size. */
    public boolean hasHoles(long unreportedSectors) {
        return sectors.estimate() + unreportedSectors < SectorCount.ofSize(size);
    }

    /** See {@link OwnedSectors#needsConfirmation}. May be called from any thread. */
    public boolean needsConfirmation() {
        return sectors.needsConfirmation(size);
    }

    /** Returns an upper bound for the stored and dirty sectors. */
    private long sectorsWith(long untold, boolean mayHaveDirtyPages) {
        long all = sectors.atMost(size, untold);
        return all == 0 && size > 0 && mayHaveDirtyPages ? 1 : all;
    }
}
