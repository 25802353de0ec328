package org.keelfs.client.restart;

import com.google.protobuf.ByteString;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.api.RequestScope;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.Timestamp;
import org.keelfs.schema.InodePool;
import org.keelfs.wire.proto.MetadataProto.Attr;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.RestartProto.DecidedCommand;
import org.keelfs.wire.proto.RestartProto.SpooledFile;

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
     */
    record ServingProcess(long pid, int restarts, int crashes, long sinceMs, long crashedMs)
            implements Fact {
        /** The number of processes that have served the mount before this one. */
        public int predecessors() {
            return restarts + crashes;
        }

        /**
         * The first of the 2^40 numbers that this process has for handles, and for lock requests.
         */
        public long firstNumber() {
            return ((long) predecessors() << 40) + 1;
        }
    }

    /** The 16 bytes by which the metadata server recognizes the sessions of this mount. */
    record Identity(long high, long low) implements Fact {}

    /** Lets a successor that cannot unlock the volume write a spool file. */
    record SpoolKey(ByteString key) implements Fact {
        @Override
        public String toString() {
            return "SpoolKey";
        }
    }

    /** An NFS server exports the mount. */
    record Exported() implements Fact {}

    /**
     * A bind mount of a directory, which the CSI driver has announced.
     *
     * @param key tells it from the other bind mounts of this host
     */
    record Bound(long key, InodeId directory, AtimePolicy atimes, boolean isReadOnly)
            implements Fact {}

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

    /**
     * A job holds the file locks of this owner, and has taken some through this handle.
     *
     * @param sinceNs like all times in nanoseconds here, a {@link System#nanoTime}
     */
    record HeldLock(long handle, int job, LockOwner owner, long sinceNs) implements Fact {}

    /** A locked range of a file. */
    record LockedRange(InodeId inode, RangeLock lock) implements Fact {}

    /** The server has been asked for this lock, and may have converted its owner's old one. */
    record PendingLock(InodeId inode, RangeLock lock) implements Fact {}

    /** A job has released a lock of this file, and what it has changed under it may be unsaved. */
    record RecentLock(
            InodeId inode, int job, long sinceNs, long untilNs, boolean exclusive, boolean exposed)
            implements Fact {}

    /** The kernel may have pages of this file that are older than the mount's lease on it. */
    record StalePages(InodeId inode) implements Fact {}

    /** The locks of this handle are lost, so that it fails with EIO until it is closed. */
    record LostLock(long handle) implements Fact {}

    /** A job has changed the contents of a file, and that change may not be durable. */
    record UnsavedWrite(InodeId inode, int job, int thread, long firstNs, long lastNs)
            implements Fact {}

    /**
     * The write-back errors of an inode.
     *
     * @param count the number of errors
     * @param told how many of them some fsync(2) has reported
     * @param toldToOthers the count at the last syncfs(2) by a user other than the mount's owner
     * @param toldToOwner the count at the last syncfs(2) by the owner
     * @param toldToReader the count when a program that could not read the file last closed it
     * @param beforeResize the count when an application last set the size
     */
    record WriteError(
            InodeId inode,
            Errno last,
            int count,
            int told,
            int toldToOthers,
            int toldToOwner,
            int toldToReader,
            int beforeResize)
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

    /**
     * The next change by this process fails, or for 0 that of its job, unless fsync(2) reports the
     * file's error first.
     */
    record LostData(int job, int process, InodeId inode) implements Fact {}

    /** The mount's session with the metadata server, as the server has opened it. */
    record Session(OpenSessionReply opened) implements Fact {}

    /**
     * The server incarnation from which a session has reclaimed its leases and locks.
     *
     * @param resuming the incarnation to which RESUME may have been sent, or 0
     */
    record Reclaimed(long session, long incarnation, long resuming) implements Fact {}

    /** The session has used no sequence number from this one on. */
    record NextCommand(long session, long sequence) implements Fact {}

    /** The inode numbers of the session that no command has used. */
    record UnusedInodes(long session, InodePool pool) implements Fact {}

    /** No timestamp of this mount has a higher counter. */
    record CounterBound(long counter) implements Fact {}

    /**
     * A lease for which no return has been sent.
     *
     * @param mode NONE while the mount waits to learn what a return leaves of the lease
     * @param generation 0 for a new inode whose grant is still to come
     */
    record Lease(InodeId inode, LeaseMode mode, long generation) implements Fact {}

    /** What writes have changed of a file and the server may lack. 0 stands for no change. */
    record PendingFile(InodeId inode, long size, long mtimeNs, boolean killSuidGid)
            implements Fact {}

    /** A command that the mount has decided, and the server has not confirmed. */
    record Queued(long number, int job, long sinceNs, DecidedCommand command) implements Fact {}

    /** A queued command has a conflict, and must not be applied unless it already was. */
    record Cancelled(long number) implements Fact {}

    /** The first commands of the queue have been sent with these sequence numbers. */
    record QueueSent(long firstSequence, int count) implements Fact {}

    /**
     * Commands that the server decides have been sent, and have no reply.
     *
     * @param request the request of the kernel that they carry out, or 0
     */
    record BatchSent(long request, SubmitRequest batch) implements Fact {}

    /** The server may have marked this directory as under construction. */
    record Building(InodeId directory) implements Fact {}

    /** The server may have locks, waits or a delegation of this session on a file. */
    record LockedFile(InodeId inode) implements Fact {}

    /** The kernel may use this directory entry, or its absence, without a lookup. */
    record ToldName(InodeId directory, Name name) implements Fact {}

    /** The entries of this directory in the kernel may be stale, and are being expired. */
    record ExpiringNames(InodeId directory) implements Fact {}

    /** The last close of a file without a link may have reached the server. */
    record Deleting(InodeId inode) implements Fact {}

    /** The last attributes of a removed inode that may be a working directory or an open pipe. */
    record Removed(Attr attributes) implements Fact {}

    /** The owner and the path of a file with unsaved writes, which lost+found would need. */
    record LastKnown(SpooledFile file) implements Fact {}

    /** Another ESTALE would reach this application. */
    record Retrying(RequestScope.Retry retry) implements Fact {}

    /** A step of a request of the kernel that may have no reply yet ({@link Receipt}). */
    sealed interface OfRequest extends Fact {
        /** The kernel's number for the request. */
        long request();
    }

    /** The request has begun to change the contents of a file. */
    record Begun(long request) implements OfRequest {}

    /** These bytes of the request are in the write buffer, and the file's size covers them. */
    record Written(long request, long offset, int bytes) implements OfRequest {}

    /**
     * A command of the request has succeeded.
     *
     * @param resizes whether the command sets the size of a file
     * @param made the inode to which it has given a name, or an empty message
     */
    record Applied(long request, boolean resizes, Attr made) implements OfRequest {}

    /** The request has opened this handle. */
    record HandleOpened(long request, long handle) implements OfRequest {}

    /** The run of a write under DIRECT at this offset may have been sent with this timestamp. */
    record Stamped(long request, long offset, long keyId, Timestamp timestamp)
            implements OfRequest {}

    /** The session has ended while the server was deciding a command of the request. */
    record InDoubt(long request) implements OfRequest {}
}
