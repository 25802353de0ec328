package org.keelfs.client.lock;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Job;
import org.keelfs.client.meta.CarriedReturn;
import org.keelfs.model.InodeId;

/**
 * Lets the lock code save or discard the changes that a job has made under a file lock. A lock may
 * protect any file of the volume, so these are all changes that the job and its descendants make
 * while it holds the lock. Only {@link #store} waits.
 */
public interface LockedChanges {
    /** For locks that guard no changes. */
    LockedChanges NONE =
            new LockedChanges() {
                @Override
                public List<InodeId> unsaved(ReleasedLock lock) {
                    return List.of();
                }

                @Override
                public void store(ReleasedLock lock) {}

                @Override
                public void stop(Job job, long handle) {}

                @Override
                public void discard(Job job, long sinceNs) {}
            };

    /** The inodes whose changes under this lock have not reached the servers yet. */
    List<InodeId> unsaved(ReleasedLock lock);

    /**
     * Makes the changes under this lock durable. Waits.
     *
     * @throws org.keelfs.base.FsException if the servers refuse them
     */
    void store(ReleasedLock lock);

    /** Begins to store the mapped pages that may have been changed under this lock. */
    default void storeMappedPagesLater(ReleasedLock lock) {}

    /** Begins to return the lease of a file that is stored, if another host will need it. */
    default @Nullable CarriedReturn passLeaseOn(InodeId inode) {
        return null;
    }

    /**
     * The job has lost the locks that it holds through this handle, and must change nothing more.
     */
    void stop(Job job, long handle);

    /**
     * The job has lost a lock that it got at this {@link System#nanoTime}. Drops its unsaved
     * changes since then.
     */
    void discard(Job job, long sinceNs);
}
