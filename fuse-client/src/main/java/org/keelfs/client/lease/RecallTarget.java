package org.keelfs.client.lease;

import java.util.Collection;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;

/** Work before the return of a lease. The VFS core implements this, on threads that may wait. */
public interface RecallTarget {
    /** Whether the kernel may fill pages of the file, through an open handle or a mapping. */
    boolean mayFillPages(InodeId inode);

    /** Whether the inode is a directory, or may be one. */
    boolean mayBeDirectory(InodeId inode);

    /** The mode to keep after a recall: {@code keep}, or NONE when this mount writes on. */
    LeaseMode modeToKeep(InodeId inode, LeaseMode keep);

    /** These leases are about to be returned. Flushes small files together. */
    void beforeReturns(Collection<InodeId> inodes);

    /**
     * More recalls will most likely follow. Sends the sizes of stored files, so that these recalls
     * find nothing to send. Runs on a thread of its own: no recall waits for it.
     */
    void beforeMoreRecalls();

    /**
     * The lease has no users any more. Flushes bytes, size and times, adds the hand-overs to the
     * request, and empties the caches except for what {@code keep} covers.
     *
     * <p>Returns normally when refused bytes were dropped: these are in doubt, and a call reports
     * them. Throws when the nodes or the server did not answer, or when bytes wait for space:
     * nothing is lost, and the caller tries again.
     *
     * @param held NONE when the server recalls a lease that this mount does not have
     */
    void beforeReturn(
            InodeId inode, LeaseMode held, LeaseMode keep, ReturnLeaseRequest.Builder request);

    /** The server has left READ to the mount. On the event loop. */
    void onReadKept(InodeId inode);

    /** The mount wanted to keep READ, but the server left no lease. */
    void forget(InodeId inode);

    /**
     * The lease is lost, alone or with its session. Never waits, because a user of the file may be
     * waiting for the server.
     */
    void onLost(InodeId inode);
}
