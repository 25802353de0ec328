package org.keelfs.client.inode;

import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.client.restart.Fact.WriteError;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.InodeId;

/**
 * Write-back errors of one inode. fsync(2) reports each one once to every handle, like errseq_t of
 * Linux. Thread-safe: errors are added without the file's lock.
 */
public final class WriteErrors {
    private final InodeId inode;
    private final MountRecord record;

    /** What the {@link #record} has of these errors. */
    private @Nullable WriteError recorded;

    private volatile int count;

    /** Number of errors that some fsync(2) has reported. */
    private int told;

    /**
     * The error count at the last syncfs(2) by another user (index 0) and by the mount's owner
     * (index 1).
     */
    private final int[] toldToSync = new int[2];

    private @Nullable Errno last;

    /** The error count when an application last set the size of the file. */
    private int beforeResize;

    /** The error count when a program that could not read the file last closed it. */
    private int toldToReader;

    WriteErrors(InodeId inode, MountRecord record) {
        this.inode = inode;
        this.record = record;
    }

    public synchronized void add(Errno errno) {
        count = count + 1;
        last = errno;
        updateRecord();
    }

    /** Takes over the errors that a predecessor has recorded, unless a newer version is known. */
    public synchronized void inherit(WriteError error) {
        if (error.count() >= count) {
            count = error.count();
            told = error.told();
            toldToSync[0] = error.toldToOthers();
            toldToSync[1] = error.toldToOwner();
            toldToReader = error.toldToReader();
            beforeResize = error.beforeResize();
            last = error.last();
            updateRecord();
        }
    }

    private void updateRecord() {
        if (last != null) {
            var now =
                    new WriteError(
                            inode,
                            last,
                            count,
                            told,
                            toldToSync[0],
                            toldToSync[1],
                            toldToReader,
                            beforeResize);
            record.replace(recorded, now);
            recorded = now;
        }
    }

    /** Called when the inode's state is discarded, because no application can miss an error. */
    synchronized void onDiscarded() {
        if (recorded != null) {
            record.remove(recorded);
        }
    }

    /** The number of errors so far. */
    public synchronized int count() {
        return count;
    }

    /** The last error if the handle has not reported all errors, else null. */
    public synchronized @Nullable Errno after(int toldCount) {
        return toldCount == count ? null : last;
    }

    /**
     * Like {@link #after}, but only if the lost data may have been beyond the end of the file. That
     * is not so if an application has set the size since.
     */
    public synchronized @Nullable Errno beyondEndAfter(int toldCount) {
        return beforeResize == count ? null : after(toldCount);
    }

    /**
     * Records that an application has set the size of the file.
     *
     * @param countBefore the {@link #count} before the call began
     */
    public synchronized void onResized(int countBefore) {
        beforeResize = countBefore;
        updateRecord();
    }

    /** Marks all errors so far as reported by a handle, and returns their number. */
    public synchronized int tell() {
        told = count;
        updateRecord();
        return count;
    }

    /** Whether syncfs(2) has a new error to report. The error stays for fsync(2). */
    public synchronized boolean tellSync(boolean owner) {
        int caller = owner ? 1 : 0;
        boolean isNew = count != told && count != toldToSync[caller];
        toldToSync[caller] = count;
        updateRecord();
        return isNew;
    }

    /**
     * Returns the number of errors that a new handle treats as already reported, namely those that
     * any handle has reported.
     */
    public synchronized int toldBefore() {
        return told;
    }

    /**
     * Whether reads must fail, because nobody has learned of a loss, and no application has set the
     * size since.
     */
    public boolean barsReads() {
        if (count == 0) {
            return false;
        }
        synchronized (this) {
            return IntStream.of(told, toldToSync[0], toldToSync[1], toldToReader, beforeResize)
                    .noneMatch(known -> known == count);
        }
    }

    /**
     * Ends {@link #barsReads}, once an application knows of the loss. The first failed read cannot,
     * because the kernel ignores a failed read-ahead.
     */
    public synchronized void tellReader() {
        toldToReader = count;
        updateRecord();
    }

    public synchronized boolean hasUnreported() {
        return count != told;
    }
}
