package org.keelfs.client.inode;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import org.keelfs.base.FsException;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Files without a name that this mount keeps open for a moment. A program on any mount may have
 * looked up the name just before, and its open(2) must still get the old file. ESTALE is not
 * enough: the kernel looks up the name only once more, and the name may be replaced again by then.
 *
 * <p>A file is always kept when another one takes its name. A removed file is kept when another
 * mount may have seen it, or when an open(2) has just come too late: the name may be created again.
 *
 * <p>A file whose last name this mount has removed stays beyond that moment for as long as the
 * kernel uses it, because a bind mount or an O_PATH descriptor has no handle that would keep it.
 * Guarded by itself.
 */
public final class UnlinkGrace {
    private static final Logger LOG = LoggerFactory.getLogger(UnlinkGrace.class);

    /**
     * Far longer than the time from a lookup to its open(2). Shorter than dirty bytes wait, so the
     * bytes of a file that is removed at once are never sent.
     */
    private static final long KEPT_NS = 3_000_000_000L;

    /** Files in one request to pin or unpin; the server takes 1,024 commands. */
    static final int BATCH_MAX = 512;

    private record Kept(InodeId inode, long untilNs) {}

    private final FileStates states;
    private final InodeAccess access;
    private final Pins pins;
    private final KernelCache kernel;
    private final ArrayDeque<Kept> kept = new ArrayDeque<>();

    /** Files whose time is over. They are closed when the kernel no longer uses them. */
    private final Queue<InodeId> overdue = new ConcurrentLinkedQueue<>();

    /** Files whose pin may have reached the server behind their unpin. */
    private final Queue<InodeId> overtaken = new ConcurrentLinkedQueue<>();

    /** Closed files whose unpin waits for the request in flight. */
    private final Queue<InodeId> closed = new ConcurrentLinkedQueue<>();

    private final ReentrantLock unpinningClosed = new ReentrantLock();

    private volatile long missedNs = System.nanoTime() - KEPT_NS;

    public UnlinkGrace(FileStates states, Pins pins, KernelCache kernel) {
        this.kernel = kernel;
        this.states = states;
        this.access = pins.access();
        this.pins = pins;
    }

    /** An open(2) came after the removal of its file. The kernel looks up the name once more. */
    public void onMissed() {
        missedNs = System.nanoTime();
    }

    /** Whether an open(2) has come too late a moment ago. */
    public boolean hasMissed() {
        return System.nanoTime() - missedNs < KEPT_NS;
    }

    /** Keeps a file open, like a handle. The caller has locked the state. */
    public void keep(FileState state) {
        state.onOpen(false, false);
        synchronized (this) {
            kept.add(new Kept(state.inode, System.nanoTime() + KEPT_NS));
        }
    }

    /**
     * A pin was sent without the file's lock, and is answered or given up. If the file was closed
     * meanwhile, its unpin may have overtaken the pin, and is repeated. The same holds for a pin
     * that unlink, rename or a suspension has made. Takes no lock.
     */
    public void onPinSent(InodeId inode) {
        FileState state = states.ifPresent(inode);
        if (state == null || !state.handles.isPinned()) {
            overtaken.add(inode);
        }
    }

    /** This mount has removed the last name of a pinned file. Takes no lock. */
    public void onUnnamed(Attributes file) {
        if (states.ifPresent(file.inode()) instanceof FileState state) {
            state.handles.unnamedBytes = file.size();
        }
    }

    /** Closes the files whose time is over. Called about every second. Waits for the server. */
    public void closeDue() {
        closeUntil(System.nanoTime(), this::isReferenced);
    }

    /** Closes all files now, because a quota needs their room. Waits for the server. */
    public void closeAll() {
        closeUntil(System.nanoTime() + KEPT_NS, _ -> false);
    }

    private boolean isReferenced(InodeId inode) {
        return states.ifPresent(inode) instanceof FileState state
                && state.handles.unnamedBytes >= 0
                && kernel.isReferenced(inode, state.handles.unnamedBytes);
    }

    private void closeUntil(long untilNs, Predicate<InodeId> stays) {
        for (var stray = take(overtaken); !stray.isEmpty(); stray = take(overtaken)) {
            unpinIf(stray, state -> state.handles.onStrayPin());
        }
        moveOverdue(untilNs);
        List<InodeId> staying = new ArrayList<>();
        try {
            for (var due = take(overdue); !due.isEmpty(); due = take(overdue)) {
                List<InodeId> ending = new ArrayList<>();
                due.forEach(inode -> (stays.test(inode) ? staying : ending).add(inode));
                unpinIf(ending, state -> state.onRelease(false, false));
            }
        } finally {
            overdue.addAll(staying);
        }
    }

    /** Unpins the files for which {@code decide}, called with the file's lock, returns true. */
    private void unpinIf(List<InodeId> inodes, Predicate<FileState> decide) {
        List<InodeId> unpinned = new ArrayList<>();
        for (InodeId inode : inodes) {
            FileState free = access.tryLock(inode);
            if (free == null) {
                // An open(2) may wait for these unpins, so they must not wait for a lock.
                unpin(unpinned);
                unpinned.clear();
            }
            try (FileState state = free != null ? free : access.lock(inode)) {
                if (decide.test(state)) {
                    unpinned.add(inode);
                }
            }
        }
        unpin(unpinned);
    }

    /**
     * Unpins a file after its last close. If another thread is already doing so, that thread takes
     * the file along in its next request, so that the exit of a process with many open files does
     * not cost a round trip for each.
     */
    public void unpinClosed(InodeId inode) {
        closed.add(inode);
        while (!closed.isEmpty() && unpinningClosed.tryLock()) {
            try {
                unpin(take(closed));
            } finally {
                unpinningClosed.unlock();
            }
        }
    }

    private static List<InodeId> take(Queue<InodeId> from) {
        List<InodeId> batch = new ArrayList<>();
        while (batch.size() < BATCH_MAX && from.poll() instanceof InodeId inode) {
            batch.add(inode);
        }
        return batch;
    }

    /**
     * The last handles of these files are closed. If the server does not answer, the files are kept
     * for a moment again. Otherwise their space would be lost until this mount ends.
     */
    private void unpin(List<InodeId> inodes) {
        try {
            pins.unpin(inodes);
        } catch (FsException e) {
            LOG.warn("Removed files take space for longer: {}", e.getMessage());
            inodes.forEach(this::keepPinned);
        }
    }

    private void keepPinned(InodeId inode) {
        try (FileState state = access.lock(inode)) {
            if (!state.handles.isGone()) {
                state.handles.pinned(true);
                keep(state);
            }
        }
    }

    private synchronized void moveOverdue(long untilNs) {
        while (!kept.isEmpty() && kept.peek().untilNs - untilNs <= 0) {
            overdue.add(kept.remove().inode);
        }
    }
}
