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
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether this mount may queue a change of a name, or has to wait for the metadata server
 * (rule 1 of docs/design/suspension.md). A lock taken with mkdir(2) or O_EXCL looks like any other
 * new entry, and excludes other hosts only once the server has it. A job therefore queues new names
 * only in directories under construction, and elsewhere only long runs of removals. A {@code
 * keelfs} command may queue any change, because it reports nothing before the server has it.
 *
 * <p>To queue a change, the mount takes the directory over: it acquires the WRITE lease and reads
 * the entries. Guarded by itself; the lock is never held while waiting.
 */
public final class DirectoryDelegation {
    private static final Logger LOG = LoggerFactory.getLogger(DirectoryDelegation.class);

    /** Two changes within this time are treated as the start of a burst. */
    private static final long TOGETHER_NS = 2_000_000_000L;

    /**
     * After so many removals in a row, a thread is deleting files and not releasing a lock, so its
     * further removals need no commit.
     */
    private static final int REMOVALS_IN_ROW = 2;

    /**
     * After the server has refused to hand over a directory, the mount does not ask for so long.
     */
    private static final long REFUSED_NS = 1_000_000_000;

    /** Directories remembered; about 100 bytes each. */
    private static final int REMEMBERED_MAX = 10_000;

    /** The removals that a thread has made since its last other change or pause. */
    private record Streak(int count, long lastNs) {}

    private final NamespaceWriter names;
    private final Leases leases;
    private final DirectoryOperations directories;
    private final Map<InodeId, Long> changedNs = BoundedMap.fifo(REMEMBERED_MAX);
    private final Map<InodeId, Long> refusedNs = BoundedMap.fifo(REMEMBERED_MAX);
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
        endStreak(call);
        return !needsClose(call)
                && mayQueue(call, one)
                && mayQueue(call, other)
                && prepare(call, one, other);
    }

    /** Like {@link #beforeChange}, for a new file that the caller opens for writing. */
    public boolean beforeNewFile(Call call, InodeId directory) {
        endStreak(call);
        return mayQueue(call, directory) && prepare(call, directory, directory);
    }

    private synchronized void endStreak(Call call) {
        removalsByThread.remove(call.pid());
    }

    private boolean needsClose(Call call) {
        return names.reliesOnClose() && !call.job().equals(Job.NONE);
    }

    /**
     * Like {@link #beforeChange}, for unlink(2) and rmdir(2).
     *
     * @param mayBeJournal whether the removal may be what commits a transaction
     */
    public boolean beforeRemoval(Call call, InodeId directory, boolean mayBeJournal) {
        if (needsClose(call)) {
            return false;
        }
        if (mayQueue(call, directory)
                || (call.job().canBeStopped() && isRemovingMany(call) && !mayBeJournal)) {
            return prepare(call, directory, directory);
        }
        expectChanges(directory);
        return false;
    }

    private boolean mayQueue(Call call, InodeId directory) {
        return call.job().equals(Job.NONE)
                || (call.job().canBeStopped() && names.constructions().isBuilding(directory));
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

    /** Announces more changes to this directory. The next one that may be queued takes it over. */
    public synchronized void expectChanges(InodeId directory) {
        changedNs.put(directory, System.nanoTime());
    }

    private boolean prepare(Call call, InodeId one, InodeId other) {
        if (!names.isEnabled()) {
            return false;
        }
        if (!names.hasCapacity()) {
            call.beforeWait(WaitRank.SERVER);
            names.awaitCapacity();
        }
        prepare(call, one);
        if (!other.equals(one)) {
            prepare(call, other);
        }
        return true;
    }

    private void prepare(Call call, InodeId directory) {
        if (!directories.isOwned(directory)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            if (isWorthOwning(directory)
                    && !leases.isSharedDirectory(directory)
                    && !directories.isKnownRefused(call, directory)) {
                takeOver(call, directory);
            }
        }
        expectChanges(directory);
    }

    private synchronized boolean isWorthOwning(InodeId directory) {
        long nowNs = System.nanoTime();
        return changedNs.get(directory) instanceof Long changed
                && nowNs - changed <= TOGETHER_NS
                && !(refusedNs.get(directory) instanceof Long refused
                        && nowNs - refused < REFUSED_NS);
    }

    private void takeOver(Call call, InodeId directory) {
        try {
            directories.own(call, directory);
        } catch (FsException e) {
            if (e.errno() == Errno.EIO || e.errno() == Errno.EINTR) {
                throw e; // This call has run out of time.
            }
            if (e.errno() == Errno.EAGAIN) {
                synchronized (this) {
                    refusedNs.put(directory, System.nanoTime());
                }
            }
            LOG.debug("{}: no directory delegation: {}", directory, e.getMessage());
        }
    }
}
