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
 * <p>If several mounts change a directory, the server shares it and decides all changes
 * (docs/design/sharing.md). Only an application in a tight loop makes its mount take over such a
 * directory, after which the mounts take turns in time slices. Guarded by itself; the lock is never
 * held while waiting.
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
     * After the server has refused to hand over a shared directory, it counts as shared so long.
     */
    private static final long REFUSED_NS = 1_000_000_000;

    /** Directories remembered; about 100 bytes each. */
    private static final int REMEMBERED_MAX = 10_000;

    /** Changes and time slices of this mount in one directory. */
    private static final class Seen {
        long lastChangeNs = Long.MIN_VALUE / 2;

        /** When the server last refused the WRITE lease because the directory is shared. */
        long refusedNs = Long.MIN_VALUE / 2;

        /** Changes that the server must still decide before the mount may. */
        int commitsLeft;

        /** Another mount has taken the directory away from this one. */
        boolean takesTurns;
    }

    /** The removals that a thread has made since its last other change or pause. */
    private record Streak(int count, long lastNs) {}

    private final NamespaceWriter names;
    private final Leases leases;

    private final DirectoryOperations directories;
    private final Map<InodeId, Seen> seen = BoundedMap.fifo(REMEMBERED_MAX);

    private final Map<Integer, Streak> removalsByThread = BoundedMap.fifo(REMEMBERED_MAX);

    private final TightLoops loops = new TightLoops();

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

    /**
     * Returns whether the server shares this directory with other mounts. A mount that alone
     * changes it keeps its READ lease, and knows this only from a refused takeover.
     */
    public boolean isShared(InodeId directory) {
        return leases.isSharedDirectory(directory) || wasRefused(directory);
    }

    private synchronized boolean wasRefused(InodeId directory) {
        return seen.get(directory) instanceof Seen s
                && System.nanoTime() - s.refusedNs < REFUSED_NS;
    }

    private synchronized void onRefused(InodeId directory) {
        seen.computeIfAbsent(directory, _ -> new Seen()).refusedNs = System.nanoTime();
    }

    /** Notes that a change or a stat(2) has had its reply from the server. */
    public void afterCall(Call call, InodeId directory) {
        if (isShared(directory)) {
            loops.onWaited(call.pid(), System.nanoTime());
        }
    }

    /**
     * Notes that the caller does more than wait for directories, so that it is in no tight loop.
     */
    public void onOtherWork(Call call) {
        loops.onOtherWork(call.pid());
    }

    private void beforeChange(Call call, InodeId directory) {
        if (!directories.isOwned(directory)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            boolean isShared = isShared(directory);
            if (isShared ? loops.isLooping(call.pid()) : isDue(directory, TOGETHER_NS, false)) {
                takeOver(call, directory, isShared);
            }
        }
        leases.expectUse(directory, NEXT_CHANGE_NS);
        synchronized (this) {
            seen.computeIfAbsent(directory, _ -> new Seen()).lastChangeNs = System.nanoTime();
        }
    }

    /**
     * Prepares for a lookup or an attribute request in a directory, which the kernel sends before
     * each change. Requesting a READ lease for it would end the other mount's time slice at once,
     * so a mount that takes turns with others requests WRITE here instead.
     */
    public void beforeLook(Call call, InodeId directory) {
        loops.onRequest(call.pid(), System.nanoTime());
        if (!leases.covers(directory, LeaseMode.PERMISSIONS)
                && isDue(directory, LOOKUP_AFTER_CHANGE_NS, true)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            takeOver(call, directory, false);
        }
    }

    /**
     * Prepares for a stat(2) that the server would have to serve, because the directory is shared.
     * A thread in a tight loop gets a READ lease instead, which serves many calls until its recall.
     */
    public void beforeStat(Call call, InodeId directory) {
        if (leases.isSharedDirectory(directory) && loops.isLooping(call.pid())) {
            directories.access().use(call, directory, LeaseMode.READ, false).close();
        }
    }

    private synchronized boolean isDue(
            InodeId directory, long changedWithinNs, boolean onlyInTurns) {
        Seen s = seen.get(directory);
        return s != null
                && ((s.takesTurns && s.commitsLeft == 0) || !onlyInTurns)
                && System.nanoTime() - s.lastChangeNs <= changedWithinNs;
    }

    private void takeOver(Call call, InodeId directory, boolean insists) {
        if (directories.isKnownRefused(call, directory)) {
            return;
        }
        try {
            directories.own(call, directory, insists);
        } catch (FsException e) {
            if (e.errno() == Errno.EIO || e.errno() == Errno.EINTR) {
                throw e; // This call has run out of time.
            }
            if (e.errno() == Errno.EAGAIN) {
                onRefused(directory);
            }
            LOG.debug("{}: no directory delegation: {}", directory, e.getMessage());
        } finally {
            leases.expectUse(directory, NEXT_CHANGE_NS);
        }
    }

    /**
     * Records that the mount is returning a lease. The return of a WRITE lease ends a time slice.
     */
    public synchronized void onReturned(InodeId inode, LeaseMode held) {
        if (held == LeaseMode.WRITE && seen.get(inode) instanceof Seen s) {
            s.takesTurns = true;
        }
    }
}
