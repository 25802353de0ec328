package org.keelfs.client.vfs;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileLock.Type;
import org.keelfs.client.api.Job;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.inode.OpenFilePins;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.vfs.DirectoryWatch.Attention;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes flock(2) on a directory exclude other hosts (docs/design/leases.md). The kernel grants that
 * lock itself, so the mount looks for it before the job's next open, change or uncached read, and
 * takes the cluster's lock in the job's name. If another host has it, the job's opens and changes
 * fail until it gives up its own. Thread-safe; the monitor guards the table.
 */
final class DirectoryLocks {
    private static final Logger LOG = LoggerFactory.getLogger(DirectoryLocks.class);

    /** Covers the second that the other host may need to notice an unlock, and its write-back. */
    private static final long WAIT_NS = 3_000_000_000L;

    /** How long the return of a lease waits if the request for a lock gets no reply. */
    private static final long ATTEMPT_NS = 1_000_000_000L;

    private static final Duration PAUSE = Duration.ofMillis(20);

    /**
     * Beyond so many directories of a job, the least likely to be locked are left to {@link #tick}.
     */
    private static final int ATTENDED_MAX = 32;

    /** A listing is usually over within this time, and then needs no look. */
    private static final long YOUNG_NS = 500_000_000;

    /** The time that one tick may spend on directories without a lock. */
    private static final long TICK_NS = 10_000_000;

    private record Key(Job job, InodeId directory) {}

    private final VfsParts parts;
    private final Handles handles;
    private final Jobs jobs;
    private final LockOperations locks;
    private final OpenFilePins pins;
    private final CloseOperations closes;
    private final KernelCache kernel;

    private final Map<Key, DirectoryWatch> watches = new LinkedHashMap<>();

    /** The watches that calls consult. */
    private final CopyOnWriteArrayList<DirectoryWatch> attended = new CopyOnWriteArrayList<>();

    private final AtomicInteger ticked = new AtomicInteger();

    DirectoryLocks(
            VfsParts parts,
            Handles handles,
            Jobs jobs,
            LockOperations locks,
            OpenFilePins pins,
            CloseOperations closes,
            KernelCache kernel) {
        this.parts = parts;
        this.handles = handles;
        this.jobs = jobs;
        this.locks = locks;
        this.pins = pins;
        this.closes = closes;
        this.kernel = kernel;
    }

    // ---- the job's handles ----

    /** Begins to watch a directory handle. The C library opens with O_NONBLOCK in order to list. */
    synchronized void onOpened(long handle, int thread, int flags) {
        if (handles.file(handle) instanceof FileHandle open
                && open.job.canBeStopped()
                && !open.inode.isInSnapshot()) {
            DirectoryWatch watch = watchOf(open);
            watch.inKernel.onOpened(handle, thread);
            boolean lists = (flags & OpenFlags.NON_BLOCKING) != 0;
            boolean wasEager = watch.attention == Attention.ALL;
            attend(watch, lists && !wasEager ? Attention.USES : Attention.ALL);
        }
    }

    private DirectoryWatch watchOf(FileHandle open) {
        return watches.computeIfAbsent(
                new Key(open.job, open.inode),
                key -> new DirectoryWatch(key.job, key.directory, kernel));
    }

    private @Nullable DirectoryWatch find(long handle) {
        return handles.file(handle) instanceof FileHandle open
                ? watches.get(new Key(open.job, open.inode))
                : null;
    }

    /**
     * A listing explains why the C library has opened a directory, so one look at opens is enough.
     */
    synchronized void onListed(long handle) {
        if (find(handle) instanceof DirectoryWatch watch
                && watch.inKernel.handleCount() == 1
                && watch.attention == Attention.USES) {
            attend(watch, Attention.NEXT_USE);
        }
    }

    private synchronized void attend(DirectoryWatch watch, Attention attention) {
        watch.attention = watch.isLocker ? Attention.ALL : attention;
        if (!isWatched(watch)) {
            attended.remove(watch);
        } else if (attended.addIfAbsent(watch) && attended.size() > ATTENDED_MAX) {
            List<DirectoryWatch> own =
                    attended.stream().filter(each -> each.job.equals(watch.job)).toList();
            if (own.size() > ATTENDED_MAX) {
                own.stream()
                        .filter(each -> each.handle == Handles.NONE && !each.equals(watch))
                        .min(Comparator.comparing(each -> each.attention))
                        .ifPresent(attended::remove);
            }
        }
    }

    private boolean isWatched(DirectoryWatch watch) {
        return watch.equals(watches.get(new Key(watch.job, watch.directory)));
    }

    /** Called before the handle is removed. Never waits. */
    synchronized void onReleased(long handle) {
        if (find(handle) instanceof DirectoryWatch watch) {
            watch.inKernel.onReleased(handle);
            if (watch.isLocker) {
                var _ = settleLater(watch);
            } else {
                forgetIfClosed(watch);
            }
        }
    }

    private synchronized void forgetIfClosed(DirectoryWatch watch) {
        if (watch.inKernel.handleCount() == 0 && watch.handle == Handles.NONE) {
            watches.remove(new Key(watch.job, watch.directory), watch);
            attended.remove(watch);
        }
    }

    /** Takes over the watches of the previous process, after its handles and locks. */
    synchronized void inherit(Facts facts) {
        for (Fact.OpenHandle fact : facts.of(Fact.OpenHandle.class).toList()) {
            if ((fact.flags() & FileHandle.DIRECTORY) != 0) {
                onOpened(fact.handle(), 0, 0);
            } else if ((fact.flags() & FileHandle.FOR_LOCK) != 0
                    && handles.file(fact.handle()) instanceof FileHandle own) {
                DirectoryWatch watch = watchOf(own);
                watch.handle = fact.handle();
                watch.held = locks.flockOf(own.inode, fact.handle());
                onLocked(watch);
            }
        }
    }

    private void onLocked(DirectoryWatch watch) {
        watch.isLocker = true;
        attend(watch, Attention.ALL);
    }

    // ---- looking for locks ----

    /**
     * Makes sure that the cluster has granted the directory locks that a change relies on.
     *
     * @throws FsException EIO if another host has one of them
     */
    void requireForChange(Call call) {
        requireAll(call, Attention.CHANGES);
    }

    /** Like {@link #requireForChange}, for an open. */
    void requireForOpen(Call call, boolean isFile) {
        if (!attended.isEmpty()) {
            requireAll(jobs.identify(call), isFile ? Attention.NEXT_USE : Attention.ALL);
        }
    }

    /**
     * Makes a read that no lease covers wait for the cluster's locks. It does not fail if another
     * host has one, because the kernel would drop the entry of a failed lookup, and detach the
     * mounts below it.
     */
    void awaitForRead(Call call, InodeId inode) {
        if (attended.isEmpty() || parts.leases().covers(inode, LeaseMode.READ)) {
            return;
        }
        for (DirectoryWatch watch : attended) {
            if (watch.attention.includes(Attention.USES)
                    && watch.held == Type.UNLOCK
                    && watch.inKernel.isDue()
                    && jobs.identify(call).job().isWithin(watch.job)
                    && watch.lacks(watch.inKernel.look(call))
                    && (locks.isLost(watch.handle) || !awaitLock(call, watch))) {
                watch.onUncached(System.nanoTime());
            }
        }
    }

    /**
     * Called before a lease is returned. A job with an unnoticed lock may have read the inode from
     * a cache, which is harmless if the cluster grants that lock before the inode can change. Waits
     * for an unlock that is on its way, but not for another holder, who may need this very lease.
     */
    void beforeReturn() {
        long beganNs = System.nanoTime();
        for (DirectoryWatch watch : attended) {
            if (watch.held == Type.UNLOCK
                    && watch.attention.includes(Attention.USES)
                    && (watch.isLocker || watch.inKernel.isDue())) {
                notice(watch)
                        .acceptEither(watch.blocked, _ -> {})
                        .orTimeout(beganNs + ATTEMPT_NS - System.nanoTime(), TimeUnit.NANOSECONDS)
                        .exceptionally(_ -> null)
                        .join();
            }
            watch.onUncached(beganNs);
        }
    }

    /** Called when a lease has ended without a return. Never waits. */
    void onLeaseLost() {
        attended.forEach(watch -> watch.onUncached(System.nanoTime()));
    }

    private void requireAll(Call call, Attention needed) {
        for (DirectoryWatch watch : attended) {
            if (watch.attention.includes(needed)
                    && call.job().isWithin(watch.job)
                    && watch.held != Type.EXCLUSIVE
                    && watch.inKernel.isDue()) {
                require(call, watch);
            }
        }
    }

    private void require(Call call, DirectoryWatch watch) {
        Type seen = watch.inKernel.look(call);
        if (watch.lacks(seen) || locks.isLost(watch.handle)) {
            FsException.require(
                    awaitLock(call, watch), Errno.EIO, "another host has locked a directory");
        } else if (watch.attention == Attention.NEXT_USE) {
            attend(watch, Attention.CHANGES);
        }
    }

    /** Returns false if another host prevents the lock. */
    private boolean awaitLock(Call call, DirectoryWatch watch) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        onLocked(watch);
        CompletableFuture<Boolean> mayGoOn = settleLater(watch);
        parts.leases().deadlines().awaitEnd(mayGoOn, "the lock of a directory");
        return mayGoOn.join();
    }

    /** Notices the locks and unlocks that no call has followed. Called about every second. */
    void tick() {
        List<DirectoryWatch> all = all();
        for (DirectoryWatch watch : all) {
            if (watch.isLocker && !watch.settling.isLocked()) {
                var _ = settleLater(watch);
            }
        }
        long beganNs = System.nanoTime();
        all.removeIf(watch -> watch.isLocker || beganNs - watch.beganNs < YOUNG_NS);
        Collections.rotate(all, -ticked.get());
        for (int i = 0; i < all.size() && System.nanoTime() - beganNs < TICK_NS; i++) {
            ticked.incrementAndGet();
            var _ = notice(all.get(i));
        }
    }

    private CompletableFuture<Boolean> notice(DirectoryWatch watch) {
        if (!watch.lacks(search(watch))) {
            return CompletableFuture.completedFuture(true);
        }
        onLocked(watch);
        return settleLater(watch);
    }

    private synchronized List<DirectoryWatch> all() {
        return new ArrayList<>(watches.values());
    }

    private @Nullable Type search(DirectoryWatch watch) {
        return watch.inKernel.search(() -> jobs.processesFrom(watch.job));
    }

    // ---- the cluster's lock ----

    /** Runs on another thread, so that the steps do not count as those of the current request. */
    private CompletableFuture<Boolean> settleLater(DirectoryWatch watch) {
        var attempt = new CompletableFuture<Boolean>();
        CompletableFuture<Boolean> shared = watch.queued.compareAndExchange(null, attempt);
        if (shared != null) {
            return shared;
        }
        return attempt.completeAsync(() -> settle(watch), parts.waiters());
    }

    /** Makes the cluster's lock match the kernel's. Returns false if another host prevents that. */
    private boolean settle(DirectoryWatch watch) {
        watch.settling.lock();
        try {
            watch.queued.set(null);
            Type held = watch.held;
            Type seen = search(watch);
            if (seen != null && seen != held) {
                // The job may lock again at any time, and its calls must then wait for the result.
                watch.held = Type.UNLOCK;
                seen = search(watch);
                watch.held = seen == null || seen == held ? held : Type.UNLOCK;
            }
            boolean isRefused = locks.isLost(watch.handle);
            if (seen == Type.UNLOCK || (seen == null && isRefused && held == Type.UNLOCK)) {
                release(watch);
                return true;
            }
            return !isRefused && (seen == null || seen == held || acquire(watch, seen));
        } catch (RuntimeException failure) {
            LOG.warn("{}: cannot lock or unlock: {}", watch.directory, failure.toString());
            throw failure;
        } finally {
            if (watch.blocked.isDone()) {
                watch.blocked = new CompletableFuture<>();
            }
            watch.settling.unlock();
            forgetIfClosed(watch);
        }
    }

    private boolean acquire(DirectoryWatch watch, Type type) {
        Call call = callOf(watch);
        if (watch.handle == Handles.NONE) {
            try (FileState state = parts.access().lock(watch.directory)) {
                state.onOpen(false, false);
                var own = new FileHandle(watch.directory, watch.job, FileHandle.FOR_LOCK, false, 0);
                watch.handle = handles.add(own);
            }
        }
        pins.pinForLock(call, watch.directory);
        if (isHeldBeside(watch, type)) {
            return true;
        }
        long beganNs = System.nanoTime();
        while (!locks.tryFlock(call, watch.directory, watch.handle, type)) {
            if (mayHaveReadStale(watch) || System.nanoTime() - beganNs > WAIT_NS) {
                return refuse(watch);
            }
            if (System.nanoTime() - beganNs > LockOperations.RELEASE_NS) {
                watch.blocked.complete(false);
            }
            Poll.pause(PAUSE);
        }
        if (mayHaveReadStale(watch)) {
            return refuse(watch);
        }
        watch.onGranted(type);
        return true;
    }

    /**
     * Releases the conflicting locks that other jobs of this host have given up unnoticed. Returns
     * whether one is still there. The kernel grants no conflicting locks, so both jobs then share a
     * descriptor.
     */
    private boolean isHeldBeside(DirectoryWatch watch, Type type) {
        for (DirectoryWatch other : attended) {
            if (!other.equals(watch)
                    && other.directory.equals(watch.directory)
                    && other.held != Type.UNLOCK
                    && (type == Type.EXCLUSIVE || other.held == Type.EXCLUSIVE)) {
                // Only a job that holds a lock is waited for, and it waits for no other job.
                other.settling.lock();
                try {
                    if (search(other) == type && other.held == type) {
                        return true;
                    }
                    release(other);
                } finally {
                    other.settling.unlock();
                }
            }
        }
        return false;
    }

    /**
     * Whether another holder may have changed what the job has read in the belief that it had the
     * lock. That was cached, because other reads wait for the lock.
     */
    private boolean mayHaveReadStale(DirectoryWatch watch) {
        return watch.hasUncachedUnderLock() && locks.isContended(watch.directory);
    }

    private boolean refuse(DirectoryWatch watch) {
        LOG.warn(
                "{}: job {} has locked this directory, but so has another host. The job gets EIO until it unlocks",
                watch.directory,
                watch.job.id());
        locks.refuse(watch.directory, watch.handle);
        return false;
    }

    private void release(DirectoryWatch watch) {
        long handle = watch.handle;
        watch.held = Type.UNLOCK;
        if (handle != Handles.NONE) {
            locks.release(watch.directory, handle);
            jobs.onClosed(handle);
            closes.release(callOf(watch), watch.directory, handle);
            watch.handle = Handles.NONE;
        }
    }

    private static Call callOf(DirectoryWatch watch) {
        return new Call(new Caller(0, 0, new int[0]), 0, 0, true, watch.job);
    }
}
