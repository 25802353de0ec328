package org.keelfs.client.kernel;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.SystemCall;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Tracks the directory entries that the kernel has cached and may use without a lookup, and expires
 * them when the directory's lease is lost. Thread-safe.
 *
 * <p>An entry must be expired rather than dropped, because dropping it would also detach the mounts
 * below it. To expire an entry, however, the kernel waits for the directory's lock, and a system
 * call may hold that lock while it waits for the server, which in turn waits for the recall of the
 * lease. A recall therefore only invalidates the directory's attributes, which never blocks. The
 * kernel requests them before it resolves a path through the directory, and the reply is delayed
 * until all entries have expired.
 */
public final class KernelNames {
    /**
     * Maximum number of tracked entries in all directories, at about 100 bytes each. Further
     * entries are looked up each time.
     */
    static final int NAMES_MAX = 250_000;

    /**
     * For this long after a directory's entries have expired, the kernel must look up each name,
     * because other mounts are working in the directory.
     */
    static final long QUIET_NS = 1_000_000_000L;

    /**
     * The reply to a lookup may take this long to reach the calling process. A reply that arrived
     * after the expiry would make the entry valid again.
     */
    static final long ON_ITS_WAY_NS = 10_000_000;

    /**
     * Delays after which recently returned entries are expired again, because a lookup reply may
     * take longer than {@link #ON_ITS_WAY_NS} on a busy host. Files that were removed or replaced
     * do not depend on this ({@link LatestLookups}).
     */
    private static final long[] AGAIN_NS = {50_000_000, 200_000_000, 1_000_000_000};

    /** Entries are considered recently returned if no gap of this length lies between them. */
    private static final long SHORTLY_NS = 1_000_000_000L;

    private static final int AGAIN_NAMES_MAX = 1_000;

    /** Interval between checks for a system call that keeps the entries from expiring. */
    private static final long POLL_INTERVAL_MS = 50;

    /** The entries of one directory that the kernel may have cached. Guarded by its own monitor. */
    private static final class Directory {
        private Map<Name, Cell> names = new HashMap<>();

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
    private final MountRecord record;

    /**
     * Creates an empty tracker.
     *
     * @param coveredNs how long a lease covers a directory's entries, or 0 without a lease
     * @param waiters runs each task on its own thread, because a task waits for system calls
     * @param record keeps the entries, so that a successor can expire them
     */
    public KernelNames(
            ToLongFunction<InodeId> coveredNs,
            Executor waiters,
            KernelCache kernel,
            MountRecord record) {
        this.record = record;
        this.coveredNs = coveredNs;
        this.waiters = waiters;
        this.kernel = kernel;
    }

    /**
     * Records that the kernel is being told of a directory entry, or of its absence. Returns for
     * how many nanoseconds the kernel may cache it.
     */
    public long tell(InodeId directory, Name name) {
        long validNs = coveredNs.applyAsLong(directory);
        if (validNs <= 0) {
            return 0;
        }
        // Record the name first and then check the lease again, so that either a recall finds the
        // name or this check finds the recall.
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
            if (!told.names.containsKey(name)) {
                Cell cell = record.cell();
                cell.set(new Fact.ToldName(directory, name));
                told.names.put(name, cell);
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
            if (!old && !told.names.containsKey(oldName)) {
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

    /**
     * Returns whether the kernel may cache the directory's attributes, and therefore use its cached
     * entries.
     */
    public boolean areUsable(InodeId directory) {
        Directory told = directories.get(directory);
        return told == null || !isExpiring(told);
    }

    /**
     * Returns whether the kernel would retry this call after ESTALE ({@link
     * KernelCache#repeatsAfterStale}).
     */
    public boolean mayAskToRepeat(Call call) {
        return kernel.repeatsAfterStale(call.pid());
    }

    private static boolean isExpiring(Directory told) {
        synchronized (told) {
            return told.expiring;
        }
    }

    /**
     * Expires all cached entries of a directory, after its lease is gone and the kernel has dropped
     * its attributes. Never waits.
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
            record.add(new Fact.ExpiringNames(inode));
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
        for (var names = next(directory, told); !names.isEmpty(); names = next(directory, told)) {
            kernel.expireNames(directory, names.keySet());
            names.values().forEach(Cell::clear);
        }
    }

    /** The next names to expire; empty when all have expired. */
    private Map<Name, Cell> next(InodeId directory, Directory told) {
        synchronized (told) {
            try {
                long now = System.nanoTime();
                while (!told.names.isEmpty() && now - told.toldNs < ON_ITS_WAY_NS) {
                    TimeUnit.NANOSECONDS.timedWait(told, told.toldNs + ON_ITS_WAY_NS - now);
                    now = System.nanoTime();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // The mount is shutting down.
            }
            Map<Name, Cell> names = told.names;
            told.names = new HashMap<>();
            total.addAndGet(-CachedDirectory.weight(names.keySet()));
            if (names.isEmpty()) {
                told.expiring = false;
                record.remove(new Fact.ExpiringNames(directory));

                told.notifyAll();
            }
            return names;
        }
    }

    /**
     * Waits until all entries of the directory that the kernel must no longer use have expired.
     *
     * <p>mkdir(2) and similar calls lock the directory, and then request its attributes again if
     * these were invalidated. The entries cannot expire until that request has its reply, so the
     * reply is ESTALE, which makes the kernel release the lock and retry the call. The retry looks
     * up each name, including those that have not expired (LOOKUP_REVAL in fs/namei.c), so it need
     * not wait even if the entries are expiring again by then. A second ESTALE would reach the
     * application. A call that the kernel never retries, such as fchmod(2), uses no entry of the
     * directory and does not wait either.
     */
    public void awaitExpired(Call call, InodeId directory) {
        Directory told = directories.get(directory);
        while (told != null && isExpiring(told)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            if (kernel.isLockedByAsker(directory) && !SystemCall.of(call.pid()).onlyLooks()) {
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

    /**
     * Takes over the entries of the previous process, and begins to expire those that may be stale.
     *
     * @param termNs the longest time for which the kernel may keep an entry
     */
    public void inherit(Facts facts, long termNs, Predicate<InodeId> isLeased) {
        facts.of(Fact.ToldName.class)
                .forEach(
                        told -> {
                            boolean _ = note(told.directory(), told.name(), termNs, true);
                        });
        facts.of(Fact.ExpiringNames.class).forEach(stale -> takeBack(stale.directory()));
        directories.keySet().stream().filter(isLeased.negate()).forEach(this::takeBack);
    }

    /** Forgets the directories whose cached entries have timed out. Called about every second. */
    public void sweep() {
        long now = System.nanoTime();
        for (var e : directories.entrySet()) {
            Directory told = e.getValue();
            synchronized (told) {
                boolean over = now - told.untilNs > 0 && now - told.quietUntilNs > 0;
                if (over && !told.expiring) {
                    told.forgotten = true;
                    total.addAndGet(-CachedDirectory.weight(told.names.keySet()));
                    told.names.values().forEach(Cell::clear);
                    directories.remove(e.getKey(), told);
                }
            }
        }
    }
}
