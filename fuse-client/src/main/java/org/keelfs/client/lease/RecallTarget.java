package org.keelfs.client.lease;

import java.util.Collection;
import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;

/**
 * The work that must be done before a lease is returned, such as flushing the file and emptying the
 * mount's caches. The VFS core implements this interface, and runs the work on threads that may
 * wait.
 */
public interface RecallTarget {
    /** Whether the kernel may fill pages of the file, through an open handle or a mapping. */
    boolean mayFillPages(InodeId inode);

    /**
     * Whether the file is open for writing, so that the kernel's pages are filled only under WRITE.
     * A fill that began while this was true counts too.
     */
    boolean fillsOnlyUnderWrite(InodeId inode);

    /** The gate that fills of the file's pages pass, or null if the file is not in use. */
    @Nullable PageGate gateOf(InodeId inode);

    /** Whether the inode is a directory, or may be one. */
    boolean mayBeDirectory(InodeId inode);

    /**
     * Returns the mode to keep after a recall: {@code keep}, or NONE if this mount is going to
     * continue writing.
     */
    LeaseMode modeToKeep(InodeId inode, LeaseMode keep);

    /** These leases are about to be returned. Flushes small files together. */
    void beforeReturns(Collection<InodeId> inodes);

    /**
     * More recalls will most likely follow. Sends the sizes of stored files, so that these recalls
     * find nothing to send. Runs on a thread of its own: no recall waits for it.
     */
    void beforeMoreRecalls();

    /**
     * Prepares the return of a lease that has no users left. Flushes data, size and times, adds the
     * hand-overs to the request, and empties the caches except for what {@code keep} covers.
     *
     * <p>Returns normally if rejected data was discarded; the outcome of those writes is unknown,
     * and a later call reports the error. Throws if the storage nodes or the server did not
     * respond, or if dirty data is waiting for free space. In that case nothing is lost, and the
     * caller retries.
     *
     * @param held NONE when the server recalls a lease that this mount does not have
     */
    void beforeReturn(
            InodeId inode, LeaseMode held, LeaseMode keep, ReturnLeaseRequest.Builder request);

    /** Called on the event loop when the mount keeps a READ lease after a return. */
    void onReadKept(InodeId inode);

    /**
     * The mount has no lease any more, although it has not prepared for that: it has given up a
     * shared mode without a return, or the server has not let it keep READ. Runs on a thread that
     * may wait.
     */
    void onDropped(InodeId inode);

    /** The mount wanted to keep READ, but the server left no lease. */
    void forget(InodeId inode);

    /**
     * The lease is lost, alone or with its session. Never waits, because a user of the file may be
     * waiting for the server.
     */
    void onLost(InodeId inode);
}
