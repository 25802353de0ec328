package org.keelfs.client.directory;

import java.util.Map;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when this mount takes over an existing directory, so that it can create and remove
 * entries locally instead of asking the metadata server each time. To do so, the mount acquires the
 * WRITE lease and reads the entries. Directories that the mount creates are its own from the start.
 *
 * <p>In a directory that has been idle, the server decides the first few changes even if the mount
 * owns the directory (rule 1 of docs/design/suspension.md). The reason is that a lock taken with
 * mkdir(2) or O_EXCL looks like any other new entry, and it excludes other hosts only once the
 * server has it.
 *
 * <p>Busy mounts that share a directory take turns in time slices. If a time slice contains only a
 * few changes, the server could have handled them with fewer messages, so after such time slices
 * the mount stops taking over the directory for a while. Guarded by itself; the lock is never held
 * while waiting.
 */
public final class DirectoryDelegation {
    private static final Logger LOG = LoggerFactory.getLogger(DirectoryDelegation.class);

    /** Two changes within this time are treated as the start of a burst. */
    private static final long TOGETHER_NS = 2_000_000_000L;

    /**
     * The number of changes that the server decides after a directory has been idle for {@link
     * #TOGETHER_NS}. That covers two rounds of a lock, a temporary file, its rename and the unlock.
     */
    private static final int COMMITTED_CHANGES = 8;

    /**
     * After so many removals in a row, a thread is deleting files and not releasing a lock, so its
     * further removals need no commit.
     */
    private static final int REMOVALS_IN_ROW = 2;

    /** An application in a loop makes its next change within this time, even on a busy host. */
    private static final long NEXT_CHANGE_NS = 3_000_000;

    /**
     * A lookup or attribute request this soon after a change is assumed to begin the next change.
     * The change itself may have waited for a time slice.
     */
    private static final long LOOKUP_AFTER_CHANGE_NS = 50_000_000;

    /**
     * A time slice with fewer changes than this is called short, because it was not worth the cost
     * of transferring the lease.
     */
    private static final int CHANGES_MIN = 4;

    /**
     * How many consecutive short time slices are tolerated without a pause. The first ones are
     * short until the server has noticed the contention.
     */
    private static final int SHORT_TIME_SLICES_FREE = 4;

    /** The first pause. It doubles with each further short time slice, up to 1.28 s. */
    private static final long PAUSE_NS = 10_000_000;

    private static final int DOUBLINGS_MAX = 7;

    /** Directories remembered; about 100 bytes each. */
    private static final int REMEMBERED_MAX = 10_000;

    /** Changes and time slices of this mount in one directory. */
    private static final class Seen {
        long lastChangeNs = Long.MIN_VALUE / 2;
        long pauseEndNs = Long.MIN_VALUE / 2;

        /** Changes that the server must still decide before the mount may. */
        int commitsLeft;

        int changesInTimeSlice;
        int shortTimeSlices;

        /** Another mount has taken the directory away from this one. */
        boolean shared;
    }

    /** The removals that a thread has made since its last other change or pause. */
    private record Streak(int count, long lastNs) {}

    private final NamespaceWriter names;
    private final Leases leases;

    private final DirectoryOperations directories;
    private final Map<InodeId, Seen> seen = BoundedMap.fifo(REMEMBERED_MAX);

    private final Map<Integer, Streak> removalsByThread = BoundedMap.fifo(REMEMBERED_MAX);

    public DirectoryDelegation(
            Leases leases, NamespaceWriter writer, DirectoryOperations directories) {
        this.names = writer;
        this.leases = leases;
        this.directories = directories;
    }

    /**
     * Does everything that may block before a command changes these directories, and takes them
     * over where that is worthwhile.
     *
     * @return false if the server must decide the command
     */
    public boolean beforeChange(Call call, InodeId one, InodeId other) {
        synchronized (this) {
            removalsByThread.remove(call.pid());
        }
        return !mustCommit(call, one, other) && prepare(call, one, other);
    }

    /** Like {@link #beforeChange}, for unlink(2) and rmdir(2). */
    public boolean beforeRemoval(Call call, InodeId directory) {
        return (skipsCommit(call, directory) || !mustCommit(call, directory, directory))
                && prepare(call, directory, directory);
    }

    /** A removal has succeeded. */
    public synchronized void onRemoved(Call call) {
        long nowNs = System.nanoTime();
        removalsByThread.put(
                call.pid(),
                new Streak(Math.min(removalsInRow(call, nowNs) + 1, REMOVALS_IN_ROW), nowNs));
    }

    /** Returns whether the caller has just removed several entries in a row. */
    public synchronized boolean isRemovingMany(Call call) {
        return removalsInRow(call, System.nanoTime()) == REMOVALS_IN_ROW;
    }

    private int removalsInRow(Call call, long nowNs) {
        return removalsByThread.get(call.pid()) instanceof Streak last
                        && nowNs - last.lastNs <= TOGETHER_NS
                ? last.count
                : 0;
    }

    /**
     * Returns whether a removal needs no commit, because the caller is removing many entries. The
     * commits that are still due remain due for other calls.
     */
    private synchronized boolean skipsCommit(Call call, InodeId directory) {
        long nowNs = System.nanoTime();
        boolean skips = call.job().canBeStopped() && removalsInRow(call, nowNs) == REMOVALS_IN_ROW;
        if (skips) {
            int left = commitsLeft(directory, nowNs);
            seen.computeIfAbsent(directory, _ -> new Seen()).commitsLeft = left;
        }
        return skips;
    }

    private boolean prepare(Call call, InodeId one, InodeId other) {
        if (!names.isEnabled()) {
            return false;
        }
        if (!names.hasCapacity()) {
            call.beforeWait(WaitRank.SERVER);
            names.awaitCapacity();
        }
        beforeChange(call, one);
        if (!other.equals(one)) {
            beforeChange(call, other);
        }
        return true;
    }

    /** Whether the server must decide a change of these directories. If so, counts the change. */
    private synchronized boolean mustCommit(Call call, InodeId one, InodeId other) {
        long nowNs = System.nanoTime();
        boolean commits =
                call.job().canBeStopped()
                        ? commitsLeft(one, nowNs) > 0 || commitsLeft(other, nowNs) > 0
                        : call.job().equals(Job.GATEWAY);
        if (commits) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            countCommit(one, nowNs);
            if (!other.equals(one)) {
                countCommit(other, nowNs);
            }
        }
        return commits;
    }

    private int commitsLeft(InodeId directory, long nowNs) {
        return seen.get(directory) instanceof Seen s && nowNs - s.lastChangeNs <= TOGETHER_NS
                ? s.commitsLeft
                : COMMITTED_CHANGES;
    }

    private void countCommit(InodeId directory, long nowNs) {
        int left = commitsLeft(directory, nowNs);
        Seen s = seen.computeIfAbsent(directory, _ -> new Seen());
        s.commitsLeft = Math.max(0, left - 1);
        s.lastChangeNs = nowNs;
    }

    /**
     * Announces many changes to this directory, because it is new or is being removed. The first of
     * them takes it over.
     */
    public synchronized void expectChanges(InodeId directory) {
        Seen s = seen.computeIfAbsent(directory, _ -> new Seen());
        s.lastChangeNs = System.nanoTime();
        s.commitsLeft = 0;
    }

    /** Whether another mount keeps taking the directory after a few changes of this one. */
    public synchronized boolean isWatched(InodeId directory) {
        return seen.get(directory) instanceof Seen s
                && s.shortTimeSlices > SHORT_TIME_SLICES_FREE
                && System.nanoTime() - s.pauseEndNs < 0;
    }

    private void beforeChange(Call call, InodeId directory) {

        boolean owned = directories.isOwned(directory);
        if (!owned) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            owned = isDue(directory, TOGETHER_NS, false) && takeOver(call, directory);
        }
        leases.expectUse(directory, NEXT_CHANGE_NS);
        synchronized (this) {
            Seen s = seen.computeIfAbsent(directory, _ -> new Seen());
            s.lastChangeNs = System.nanoTime();
            s.changesInTimeSlice += owned ? 1 : 0;
        }
    }

    /**
     * Prepares for a lookup or an attribute request in a directory, which the kernel sends before
     * each change. Requesting a READ lease for it would end the other mount's time slice at once,
     * so a mount that takes turns with others requests WRITE here instead.
     */
    public void beforeLook(Call call, InodeId directory) {
        if (!leases.covers(directory, LeaseMode.READ)
                && isDue(directory, LOOKUP_AFTER_CHANGE_NS, true)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            boolean _ = takeOver(call, directory);
        }
    }

    private synchronized boolean isDue(
            InodeId directory, long changedWithinNs, boolean onlyIfShared) {
        Seen s = seen.get(directory);
        long now = System.nanoTime();
        return s != null
                && ((s.shared && s.commitsLeft == 0) || !onlyIfShared)
                && now - s.lastChangeNs <= changedWithinNs
                && now - s.pauseEndNs >= 0;
    }

    private boolean takeOver(Call call, InodeId directory) {
        if (directories.isKnownRefused(call, directory)) {
            return false;
        }
        try {
            directories.own(call, directory);
            return true;
        } catch (FsException e) {
            if (e.errno() == Errno.EIO || e.errno() == Errno.EINTR) {
                throw e; // This call has run out of time.
            }
            LOG.debug("{}: no directory delegation: {}", directory, e.getMessage());
            return false;
        } finally {
            leases.expectUse(directory, NEXT_CHANGE_NS);
        }
    }

    /**
     * Records that the mount is returning a lease. The return of a WRITE lease ends a time slice.
     */
    public synchronized void onReturned(InodeId inode, LeaseMode held) {
        Seen s = held == LeaseMode.WRITE ? seen.get(inode) : null;
        if (s == null) {
            return;
        }
        s.shared = true;
        s.shortTimeSlices =
                s.changesInTimeSlice >= CHANGES_MIN
                        ? 0
                        : Math.min(
                                s.shortTimeSlices + 1, SHORT_TIME_SLICES_FREE + DOUBLINGS_MAX + 1);
        s.changesInTimeSlice = 0;
        if (s.shortTimeSlices > SHORT_TIME_SLICES_FREE) {
            s.pauseEndNs =
                    System.nanoTime()
                            + (PAUSE_NS << (s.shortTimeSlices - SHORT_TIME_SLICES_FREE - 1));
        }
    }
}
