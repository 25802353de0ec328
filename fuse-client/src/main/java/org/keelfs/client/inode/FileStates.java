package org.keelfs.client.inode;

import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * The table of {@link FileState}s, for the inodes that this mount has open, owns, or has errors to
 * report for. A state is removed when it becomes idle. Thread-safe.
 */
public final class FileStates {
    private final ConcurrentHashMap<InodeId, FileState> states = new ConcurrentHashMap<>();
    private final AtomicLong disowned = new AtomicLong();
    private final MountRecord record;
    private final Set<InodeId> deleting = ConcurrentHashMap.newKeySet();

    /**
     * @param record keeps the write-back errors for a successor
     */
    public FileStates(MountRecord record) {
        this.record = record;
    }

    /**
     * Returns the state of an inode, creating it if necessary. This is only for {@link
     * InodeAccess}, because an idle state disappears when it is unlocked.
     */
    FileState getOrCreate(InodeId inode) {
        return states.computeIfAbsent(inode, this::made);
    }

    private FileState made(InodeId inode) {
        return new FileState(inode, this, record);
    }

    /** Releases the lock, and removes an idle state. */
    void unlock(FileState state) {
        state.settle();
        if (state.isIdle() && !state.lock.hasQueuedThreads()) {
            // Check again, because errors are added without the lock.
            states.computeIfPresent(
                    state.inode,
                    (_, known) -> {
                        if (known != state || !known.isIdle()) {
                            return known;
                        }
                        known.errors.onDiscarded();
                        return null;
                    });
        }
        state.lock.unlock();
    }

    /** Records that an application's change was lost, by calling {@link #onError} with EIO. */
    public void onLost(InodeId inode) {
        onError(inode, Errno.EIO);
    }

    /**
     * Records that an application's data or changes were lost. If the inode is not open now,
     * fsync(2) reports the error to the next application that opens it. Needs no lock.
     */
    public void onError(InodeId inode, Errno errno) {
        states.compute(
                inode,
                (id, known) -> {
                    FileState state = known == null ? made(id) : known;
                    state.errors.add(errno);
                    return state;
                });
    }

    /** The WRITE lease was granted, with these attributes. Never waits. */
    void onWriteGranted(Attributes attributes, long trimBound, long doubtfulSectors) {
        states.compute(
                attributes.inode(),
                (id, known) -> {
                    FileState state = known == null ? made(id) : known;
                    state.onWriteGranted(attributes, trimBound, doubtfulSectors);
                    return state;
                });
    }

    /**
     * Gives up ownership of a locked file whose WRITE lease is being returned. The server already
     * has its size and times.
     */
    public void disown(FileState state) {
        // Count first, because a reader that no longer finds the owned size must see the new
        // count.
        disowned.incrementAndGet();
        state.disown();
    }

    /** Number of calls of {@link #disown} so far. */
    public long disowned() {
        return disowned.get();
    }

    /**
     * Returns the state without locking it, for reading its volatile fields, or null if there is
     * none.
     */
    public @Nullable FileState ifPresent(InodeId inode) {
        return states.get(inode);
    }

    public Collection<FileState> all() {
        return List.copyOf(states.values());
    }

    /** Notes that a file without a link is about to be unpinned, which may delete it. */
    public void beginDeleting(InodeId inode) {
        deleting.add(inode);
        record.add(new Fact.Deleting(inode));
    }

    /** The unpin of a file has its outcome. */
    public void endDeleting(InodeId inode) {
        if (deleting.remove(inode)) {
            record.remove(new Fact.Deleting(inode));
        }
    }

    /**
     * Whether this process or its predecessor has {@link #beginDeleting begun to delete} a file.
     */
    public boolean isDeleting(InodeId inode) {
        return deleting.contains(inode);
    }
}
