package org.keelfs.client.inode;

import java.util.Collection;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/** States of inodes that this mount has open, owns, or has errors to report for. Thread-safe. */
public final class FileStates {
    private final ConcurrentHashMap<InodeId, FileState> states = new ConcurrentHashMap<>();
    private final AtomicLong disowned = new AtomicLong();
    private final Deadlines deadlines;

    /**
     * @param deadlines of a call that waits for a lock. A truncation holds it until the metadata
     *     server answers
     */
    public FileStates(Deadlines deadlines) {
        this.deadlines = deadlines;
    }

    /**
     * The locked state of an inode, which the caller closes. Creates the state when there is none.
     */
    public FileState locked(InodeId inode) {
        return locked(inode, state -> state.lock.lock());
    }

    @SuppressWarnings("LockNotBeforeTry") // handed over locked
    private FileState locked(InodeId inode, Consumer<FileState> waitForLock) {
        while (true) {
            FileState state = states.computeIfAbsent(inode, this::made);
            waitForLock.accept(state);
            if (states.get(inode) == state) {
                state.settle();
                return state;
            }
            state.lock.unlock();
        }
    }

    /**
     * The same for a call. Throws {@code WouldBlock} when the call must not wait for the lock, EIO
     * at the deadline, and EINTR when the program is killed.
     */
    public FileState locked(Call call, InodeId inode) {
        return locked(inode, state -> lockInTime(call, state));
    }

    private FileState made(InodeId inode) {
        return new FileState(inode, this);
    }

    private void lockInTime(Call call, FileState state) {
        state.lock.checkOrder();
        if (state.lock.tryLock()) {
            return;
        }
        call.beforeWait();
        try {
            if (!deadlines.await(deadlines.next(), state.lock::tryLock)) {
                throw new FsException(Errno.EIO, state.inode + " is in use for too long");
            }
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted waiting for " + state.inode);
        }
    }

    /** The same when the lock is free, else null. Never waits. */
    public @Nullable FileState tryLocked(InodeId inode) {
        FileState state = states.computeIfAbsent(inode, this::made);
        if (!state.lock.tryLock()) {
            return null;
        }
        if (states.get(inode) == state) {
            state.settle();
            return state;
        }
        state.lock.unlock();
        return null;
    }

    /** Releases the lock, and removes an idle state. */
    void unlock(FileState state) {
        state.settle();
        if (state.isIdle() && !state.lock.hasQueuedThreads()) {
            // Check once more: errors are added without the lock.
            states.computeIfPresent(
                    state.inode, (_, known) -> known == state && known.isIdle() ? null : known);
        }
        state.lock.unlock();
    }

    /** A change that a program has made is lost. The same as {@link #onError} with EIO. */
    public void onLost(InodeId inode) {
        onError(inode, Errno.EIO);
    }

    /**
     * Bytes or changes of a program are lost. When the inode is not open now, fsync(2) reports this
     * to the next program that opens it. Needs no lock.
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
    void onWriteGranted(Attributes attributes, long trimBound) {
        states.compute(
                attributes.inode(),
                (id, known) -> {
                    FileState state = known == null ? made(id) : known;
                    state.onWriteGranted(attributes, trimBound);
                    return state;
                });
    }

    /** The WRITE lease of a locked file goes back. The server has its size and times. */
    public void disown(FileState state) {
        // Count first: a reader that no longer finds the owned size must see the new count.
        disowned.incrementAndGet();
        state.disown();
    }

    /** Number of calls of {@link #disown} so far. */
    public long disowned() {
        return disowned.get();
    }

    /** The state without its lock, to read volatile fields, or null. */
    public @Nullable FileState ifPresent(InodeId inode) {
        return states.get(inode);
    }

    public Collection<FileState> all() {
        return List.copyOf(states.values());
    }

    /** Removes the idle states of files that have lost their lease. Never waits. */
    public void sweep() {
        for (FileState state : states.values()) {
            if (state.ownedOrNull() == null
                    && !state.handles.isOpen()
                    && tryLocked(state.inode) instanceof FileState locked) {
                locked.close();
            }
        }
    }
}
