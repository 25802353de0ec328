package org.keelfs.client.inode;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps unlinked files open for a short grace period. An application on any mount may have looked
 * up the name just before the removal, and its open(2) must still get the old file. Returning
 * ESTALE is not enough, because the kernel retries the lookup only once, and the name may have been
 * replaced again by then.
 *
 * <p>A file is always kept when another file takes its name. A removed file is kept when another
 * mount may have seen it, or when an open(2) has recently come too late, because the name may be
 * created again.
 *
 * <p>A locked file is kept as well ({@link OpenFilePins#pinForLock}).
 *
 * <p>If this mount removed a file's last link, the file is kept beyond the grace period for as long
 * as the kernel uses it, because a bind mount or an O_PATH descriptor has no handle that would keep
 * it. Guarded by this object's monitor.
 */
public final class UnlinkGrace {
    private static final Logger LOG = LoggerFactory.getLogger(UnlinkGrace.class);

    /**
     * The grace period. It is far longer than the time from a lookup to its open(2). It is shorter
     * than the write-back delay, so that the data of a file that is removed at once is never sent.
     */
    private static final long KEPT_NS = 3_000_000_000L;

    /** Maximum number of files in one pin or unpin request. The server accepts 1,024 commands. */
    public static final int BATCH_MAX = 512;

    private record Kept(InodeId inode, long untilNs) {}

    private final FileStates states;
    private final InodeAccess access;
    private final Pins pins;
    private final KernelCache kernel;
    private final ArrayDeque<Kept> kept = new ArrayDeque<>();

    /**
     * Files whose grace period has expired. They are closed when the kernel no longer uses them.
     */
    private final Queue<InodeId> overdue = new ConcurrentLinkedQueue<>();

    /** Files whose pin may have reached the server after their unpin. */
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

    /** Returns whether an open(2) has recently arrived after the removal of its file. */
    public boolean hasMissed() {
        return System.nanoTime() - missedNs < KEPT_NS;
    }

    /** Keeps a file open, like a handle. The caller has locked the state. */
    public void keep(FileState state) {
        state.onOpen(false, false);
        state.handles.graces.incrementAndGet();
        synchronized (this) {
            kept.add(new Kept(state.inode, System.nanoTime() + KEPT_NS));
        }
    }

    /**
     * Begins a grace period for an open file that is about to be locked, unless it has one. Returns
     * whether it did.
     */
    boolean keepForLock(Call call, InodeId inode) {
        if (inode.isInSnapshot()
                || !(states.ifPresent(inode) instanceof FileState open)
                || open.handles.graces.get() > 0
                || open.handles.isGone()) {
            return false;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        try (FileState state = access.lock(call, inode)) {
            keep(state);
        }
        return true;
    }

    /**
     * Called when a pin that was sent without the file's lock has received its reply or was
     * abandoned. If the file was closed in the meantime, its unpin may have overtaken the pin, so
     * the unpin is repeated. This also applies to pins made by unlink, rename or a suspension.
     * Takes no lock.
     */
    public void onPinSent(InodeId inode) {
        FileState state = states.ifPresent(inode);
        if (state == null || !state.handles.isPinned()) {
            overtaken.add(inode);
        }
    }

    /** Records that this mount has removed the last link of a pinned file. Takes no lock. */
    public void onUnnamed(Attributes file) {
        if (states.ifPresent(file.inode()) instanceof FileState state) {
            state.handles.unnamedBytes = file.size();
        }
    }

    /**
     * Closes the files whose grace period has expired. Called about every second. Waits for the
     * server.
     *
     * @param isLocked whether a job relies on a lock of a file, which then stays open
     */
    public void closeDue(Predicate<InodeId> isLocked) {
        closeUntil(System.nanoTime(), isLocked.or(this::isReferenced));
    }

    /**
     * Closes all files immediately, because their space is needed to stay within a quota. Waits for
     * the server.
     */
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
                unpinIf(ending, UnlinkGrace::endGrace);
            }
        } finally {
            overdue.addAll(staying);
        }
    }

    private static boolean endGrace(FileState state) {
        state.handles.graces.decrementAndGet();
        return state.onRelease(false, false);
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
     * Unpins files whose last handles have been closed. If the server does not reply, the files get
     * another grace period, because their space would otherwise not be reclaimed until this mount
     * terminates.
     */
    private void unpin(List<InodeId> inodes) {
        try {
            pins.unpin(inodes);
        } catch (FsException e) {
            LOG.warn("Removed files take space for longer: {}", e.getMessage());
            inodes.forEach(this::keepPinned);
        }
    }

    /**
     * Begins a grace period for a file that the server may have pinned, and unpins it afterwards.
     */
    public void keepPinned(InodeId inode) {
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
