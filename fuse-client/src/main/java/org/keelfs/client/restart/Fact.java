package org.keelfs.client.restart;

import org.keelfs.base.Errno;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;

/**
 * An entry of the {@link MountRecord}: something that the next process of the mount must know if
 * this one crashes, such as an open handle or a lock. A job is identified by its POSIX session ID,
 * or by 0 for callers that cannot be stopped.
 */
public sealed interface Fact {
    /**
     * The process that serves the mount, and its history.
     *
     * @param restarts the number of planned restarts before it
     * @param crashes the number of processes that ended without a planned restart
     * @param sinceMs when it took over, in milliseconds since 1970
     * @param crashedMs when a process last crashed, or 0
     * @param lostFiles the number of files that lost changes or locks in that crash, and in those
     *     that preceded it at intervals of less than a day
     */
    record ServingProcess(
            long pid, int restarts, int crashes, long sinceMs, long crashedMs, int lostFiles)
            implements Fact {
        /** The number of processes that have served the mount before this one. */
        public int predecessors() {
            return restarts + crashes;
        }
    }

    /** The 16 bytes by which the metadata server recognizes the sessions of this mount. */
    record Identity(long high, long low) implements Fact {}

    /** An NFS server exports the mount. */
    record Exported() implements Fact {}

    /**
     * An open file or directory.
     *
     * @param flags the flags of open(2)
     * @param cached whether the kernel may keep pages that it reads or writes through the handle
     * @param errorsSeen the number of the file's write-back errors that the handle has reported
     */
    record OpenHandle(
            long handle, InodeId inode, int flags, boolean cached, int job, int errorsSeen)
            implements Fact {}

    /** The position of the last entry that the listing of a directory handle shows. */
    record ListingEnd(long handle, long position) implements Fact {}

    /** A job holds the file locks of this owner, and has taken some through this handle. */
    record HeldLock(long handle, int job, LockOwner owner) implements Fact {}

    /** A locked range of a file. */
    record LockedRange(InodeId inode, RangeLock lock) implements Fact {}

    /** The server has been asked for this lock, and may have converted its owner's old one. */
    record PendingLock(InodeId inode, RangeLock lock) implements Fact {}

    /** A job has released a lock of this file, and what it has changed under it may be unsaved. */
    record RecentLock(InodeId inode, int job) implements Fact {}

    /** The kernel may have pages of this file that are older than the mount's lease on it. */
    record StalePages(InodeId inode) implements Fact {}

    /** The locks of this handle are lost, so that it fails with EIO until it is closed. */
    record LostLock(long handle) implements Fact {}

    /**
     * A thread has changed the contents of a file, and that change may not be durable.
     *
     * @param parent the directory in which the file was last seen, for messages; 0 if unknown
     */
    record UnsavedWrite(InodeId inode, long parent, int job, int thread) implements Fact {}

    /**
     * A metadata operation has changed this inode, and the server has not confirmed it yet.
     *
     * @param number the operation's position in the queue of its process
     * @param parent the inode's directory, for messages; 0 if unknown
     * @param job the job that must be stopped if the operation is lost
     */
    record QueuedChange(long number, InodeId inode, long parent, int job) implements Fact {}

    /**
     * The write-back errors of an inode.
     *
     * @param count the number of errors
     * @param told how many of them some fsync(2) has reported
     * @param toldToOthers the count at the last syncfs(2) by a user other than the mount's owner
     * @param toldToOwner the count at the last syncfs(2) by the owner
     */
    record WriteError(
            InodeId inode, Errno last, int count, int told, int toldToOthers, int toldToOwner)
            implements Fact {}

    /** A job has processes, and was started by {@code parent}, which is 0 if there is none. */
    record KnownJob(int job, int parent) implements Fact {}

    /** A process counts as a descendant of this job, even after its parent has exited. */
    record StartedBy(int process, int job) implements Fact {}

    /**
     * A reason why a job is stopped.
     *
     * @param handle the handle whose locks it has lost, or 0 if it has lost a metadata operation
     */
    record JobStop(int job, long handle) implements Fact {}

    /** The next change by this process fails, unless fsync(2) reports the file's error first. */
    record LostData(int job, int process, InodeId inode) implements Fact {}
}
