package org.keelfs.client.inode;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;

/**
 * Write-back errors of one inode. fsync(2) reports each one once to every handle, like errseq_t of
 * Linux. Thread-safe: errors are added without the file's lock.
 */
public final class WriteErrors {
    private int count;

    /** Number of errors that some fsync(2) has reported. */
    private int told;

    /**
     * The error count at the last syncfs(2) by another user (index 0) and by the mount's owner
     * (index 1).
     */
    private final int[] toldToSync = new int[2];

    private @Nullable Errno last;

    public synchronized void add(Errno errno) {
        count++;
        last = errno;
    }

    /** The last error if the handle has not reported all errors, else null. */
    public synchronized @Nullable Errno after(int toldCount) {
        return toldCount == count ? null : last;
    }

    /** Marks all errors so far as reported by a handle, and returns their number. */
    public synchronized int tell() {
        told = count;
        return count;
    }

    /** Whether syncfs(2) has a new error to report. The error stays for fsync(2). */
    public synchronized boolean tellSync(boolean owner) {
        int caller = owner ? 1 : 0;
        boolean isNew = count != told && count != toldToSync[caller];
        toldToSync[caller] = count;
        return isNew;
    }

    /**
     * Returns the number of errors that a new handle treats as already reported, namely those that
     * any handle has reported.
     */
    public synchronized int toldBefore() {
        return told;
    }

    public synchronized boolean hasUnreported() {
        return count != told;
    }
}
