package org.keelfs.client.kernel;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToLongFunction;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.SystemCall;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Names that the kernel may use without asking, by directory, and how they expire. Thread-safe.
 *
 * <p>The kernel must expire a name, not drop it, because mounts below a dropped name would go too.
 * But to expire a name the kernel waits for the directory's lock. A call may have this lock and
 * wait for the server, which waits for the recall of the lease. So a recall only drops the
 * directory's attributes, which never waits. The kernel asks for them before it uses a path through
 * the directory. The kernel gets the answer after all names have expired.
 */
public final class KernelNames {
    /** Names of all directories, some 100 bytes each. Further names are looked up each time. */
    static final int NAMES_MAX = 250_000;

    /**
     * For this long after a directory's names have expired, the kernel looks up each name: other
     * mounts work in the directory.
     */
    static final long QUIET_NS = 1_000_000_000L;

    /**
     * The answer to a lookup may take this long to reach its program. Such an answer would make an
     * expired name valid again.
     */
    static final long ON_ITS_WAY_NS = 10_000_000;

    /**
     * On a busy host it may take longer. So names that were told shortly before expire again after
     * these pauses. Files that were removed or replaced do not depend on that ({@link
     * LatestLookups}).
     */
    private static final long[] AGAIN_NS = {50_000_000, 200_000_000, 1_000_000_000};

    /** Names without a pause of this length between them count as told shortly before. */
    private static final long SHORTLY_NS = 1_000_000_000L;

    private static final int AGAIN_NAMES_MAX = 1_000;

    /** Pause between two checks for a call that keeps the names from expiring. */
    private static final long POLL_INTERVAL_MS = 50;

    /** Names of one directory that the kernel may have. Guarded by itself. */
    private static final class Directory {
        private Set<Name> names = new HashSet<>();
        private final Set<Name> toldLately = new HashSet<>();
        private long toldNs = System.nanoTime();
        private long untilNs = toldNs;
        private long quietUntilNs = toldNs;
        private boolean expiring;

        /** Removed from the table. */
        private boolean forgotten;
    }

    private final ConcurrentHashMap<InodeId, Directory> directories = new ConcurrentHashMap<>();
    private final AtomicInteger total = new AtomicInteger();
    private final ToLongFunction<InodeId> coveredNs;
    private final Executor waiters;
    private final KernelCache kernel;

    /**
     * @param coveredNs how long a lease covers a directory's names; 0 without a lease
     * @param waiters runs each task on its own thread, because a task waits for calls
     */
    public KernelNames(ToLongFunction<InodeId> coveredNs, Executor waiters, KernelCache kernel) {
        this.coveredNs = coveredNs;
        this.waiters = waiters;
        this.kernel = kernel;
    }

    /** The kernel learns a name, or its absence. Returns for how many nanoseconds it is valid. */
    public long tell(InodeId directory, Name name) {
        long validNs = coveredNs.applyAsLong(directory);
        if (validNs <= 0) {
            return 0;
        }
        // Note the name first, then check the lease again. So a recall finds the name, or this
        // check finds the recall.
        boolean noted = note(directory, name, validNs, false);
        return noted && coveredNs.applyAsLong(directory) > 0 ? validNs : 0;
    }

    private boolean note(InodeId directory, Name name, long validNs, boolean unasked) {
        Directory told = directories.computeIfAbsent(directory, _ -> new Directory());
        synchronized (told) {
            long now = System.nanoTime();
            boolean quiet = told.expiring || now - told.quietUntilNs < 0 || total.get() > NAMES_MAX;
            if (told.forgotten || (quiet && !unasked)) {
                return false;
            }
            if (told.names.add(name)) {
                total.addAndGet(CachedDirectory.weight(name));
            }
            if (now - told.toldNs > SHORTLY_NS || told.toldLately.size() == AGAIN_NAMES_MAX) {
                told.toldLately.clear();
            }
            told.toldLately.add(name);
            told.toldNs = now;
            told.untilNs = Math.max(told.untilNs, now + validNs);
            return true;
        }
    }

    /**
     * After a rename the kernel uses the new name as long as it may use the old one. If the old
     * name was about to expire, another mount may have changed it before the rename. So the new
     * name must expire too. Never waits.
     */
    public void move(InodeId from, Name oldName, InodeId to, Name newName) {
        Directory told = directories.get(from);
        if (told == null) {
            return;
        }
        long untilNs;
        boolean old;
        synchronized (told) {
            old = told.expiring;
            if (!old && !told.names.contains(oldName)) {
                return;
            }
            untilNs = told.untilNs;
        }
        while (!note(to, newName, untilNs - System.nanoTime(), true)) {
            Thread.onSpinWait(); // Another thread is removing the entry.
        }
        if (old || coveredNs.applyAsLong(to) <= 0) {
            takeBack(to);
        }
    }

    /** Whether the kernel may keep the directory's attributes, and so use its names. */
    public boolean areUsable(InodeId directory) {
        Directory told = directories.get(directory);
        return told == null || !isExpiring(told);
    }

    /** {@link KernelCache#repeatsAfterStale}. */
    public boolean mayAskToRepeat(Call call) {
        return kernel.repeatsAfterStale(call.pid());
    }

    private static boolean isExpiring(Directory told) {
        synchronized (told) {
            return told.expiring;
        }
    }

    /**
     * No lease covers the inode any more, and the kernel has dropped its attributes. Makes all
     * names of the directory expire. Never waits.
     */
    public void takeBack(InodeId inode) {
        Directory told = directories.get(inode);
        if (told == null) {
            return;
        }
        List<Name> lately;
        synchronized (told) {
            long now = System.nanoTime();
            told.quietUntilNs = now + QUIET_NS;
            if (told.expiring || told.names.isEmpty()) {
                return;
            }
            told.expiring = true;
            lately = now - told.toldNs > SHORTLY_NS ? List.of() : List.copyOf(told.toldLately);
        }
        waiters.execute(() -> expire(inode, told));
        if (!lately.isEmpty()) {
            waiters.execute(() -> expireAgain(inode, lately));
        }
    }

    private void expireAgain(InodeId directory, List<Name> names) {
        for (long pauseNs : AGAIN_NS) {
            LockSupport.parkNanos(pauseNs);
            kernel.expireNames(directory, names);
        }
    }

    private void expire(InodeId directory, Directory told) {
        for (Set<Name> names = next(told); !names.isEmpty(); names = next(told)) {
            kernel.expireNames(directory, names);
        }
    }

    /** The next names to expire; empty when all have expired. */
    private Set<Name> next(Directory told) {
        synchronized (told) {
            try {
                long now = System.nanoTime();
                while (!told.names.isEmpty() && now - told.toldNs < ON_ITS_WAY_NS) {
                    TimeUnit.NANOSECONDS.timedWait(told, told.toldNs + ON_ITS_WAY_NS - now);
                    now = System.nanoTime();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // The mount ends.
            }
            Set<Name> names = told.names;
            told.names = new HashSet<>();
            total.addAndGet(-CachedDirectory.weight(names));
            if (names.isEmpty()) {
                told.expiring = false;

                told.notifyAll();
            }
            return names;
        }
    }

    /**
     * Waits until all names have expired that the kernel must not use any more.
     *
     * <p>mkdir(2) and similar calls lock the directory, and then ask for its attributes again if
     * these were dropped. The names cannot expire before this answer. So the answer is ESTALE: the
     * kernel then releases the lock and repeats the call. This attempt asks for each name, also for
     * those that have not expired (LOOKUP_REVAL of fs/namei.c). So it need not wait, even if the
     * names are expiring once more by then. A second ESTALE would reach the program. A call that
     * the kernel never repeats, such as fchmod(2), uses no name of the directory, and does not wait
     * either.
     */
    public void awaitExpired(Call call, InodeId directory) {
        Directory told = directories.get(directory);
        while (told != null && isExpiring(told)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            if (kernel.isLockedByAsker(directory) && !SystemCall.of(call.pid()).locksNothing()) {
                FsException.require(
                        !kernel.repeatsAfterStale(call.pid()),
                        Errno.ESTALE,
                        "the caller has locked the directory");
                return;
            }
            awaitChange(told);
        }
    }

    @SuppressWarnings("WaitNotInLoop") // the loop is the caller's
    private static void awaitChange(Directory told) {
        synchronized (told) {
            try {
                if (told.expiring) {
                    told.wait(POLL_INTERVAL_MS);
                }
            } catch (InterruptedException e) {
                throw new FsException(Errno.EINTR, "interrupted while names were expired");
            }
        }
    }

    /** Removes entries whose time is over. Called about every second. */
    public void sweep() {
        long now = System.nanoTime();
        for (var e : directories.entrySet()) {
            Directory told = e.getValue();
            synchronized (told) {
                boolean over = now - told.untilNs > 0 && now - told.quietUntilNs > 0;
                if (over && !told.expiring) {
                    told.forgotten = true;
                    total.addAndGet(-CachedDirectory.weight(told.names));
                    directories.remove(e.getKey(), told);
                }
            }
        }
    }
}
