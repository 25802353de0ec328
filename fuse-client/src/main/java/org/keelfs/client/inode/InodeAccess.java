package org.keelfs.client.inode;

import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.kernel.KernelPages;
import org.keelfs.client.lease.AwaitedUse;
import org.keelfs.client.lease.LeaseOptions;
import org.keelfs.client.lease.LeaseUse;
import org.keelfs.client.lease.Leases;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * The single place where a thread acquires the leases and locks of an inode, so that their order
 * can be enforced and deadlocks avoided. The order is: the use of the inode's lease, the lock on
 * its pages in the kernel, the lock of its state, and the lock on its size
 * (docs/design/locking.md). No other class may take them. Each method declares its wait to {@link
 * LockOrder} even if it does not block. Thread-safe.
 */
public final class InodeAccess {
    /**
     * Maximum number of attempts to use two leases at once. Two attempts are enough unless other
     * mounts use both files.
     */
    private static final int LEASE_ATTEMPTS_MAX = 16;

    /** A lock that the current thread holds until it closes this object. */
    public interface Section extends AutoCloseable {
        @Override
        void close();
    }

    /** The leases of both files of a clone. */
    public record BothInodes(InodeUse source, InodeUse target) implements AutoCloseable {
        @Override
        public void close() {
            source.close();
            target.close();
        }
    }

    /** The locked states of both files of a clone. */
    public record BothStates(FileState source, FileState target) implements AutoCloseable {
        @Override
        public void close() {
            source.close();
            target.close();
        }
    }

    private final Leases leases;
    private final FileStates states;
    private final InodeReader reader;

    public InodeAccess(Leases leases, FileStates states, InodeReader reader) {
        this.leases = leases;
        this.states = states;
        this.reader = reader;
    }

    // ---- leases ----

    /**
     * Starts using a lease of at least the given mode, and acquires it from the server if
     * necessary.
     *
     * @param kernelIo whether the kernel may need the reply before it can drop its pages. If so, a
     *     lease that is being recalled is also accepted.
     * @throws FsException ESTALE if the inode is gone, EIO at the deadline
     */
    public InodeUse use(Call call, InodeId inode, LeaseMode least, boolean kernelIo) {
        return use(call, inode, least, kernelIo, LeaseOptions.NONE);
    }

    /** Starts using a lease, for a caller that can cope with an inode in a shared mode. */
    public InodeUse use(
            Call call, InodeId inode, LeaseMode least, boolean kernelIo, LeaseOptions options) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        LeaseUse held = leases.tryUse(inode, needed(inode, least), kernelIo, options);
        return held != null
                ? new InodeUse(inode, held, reader)
                : acquire(
                        call,
                        inode,
                        least,
                        () -> kernelIo,
                        reader.withLayoutIfLocked(inode, options));
    }

    /**
     * Starts using a lease of at least the given mode, for a request that may turn into kernel I/O
     * while it waits for the lease.
     */
    public InodeUse use(Call call, InodeId inode, LeaseMode least, BooleanSupplier kernelIo) {
        return acquire(call, inode, least, kernelIo, LeaseOptions.NONE);
    }

    private InodeUse acquire(
            Call call,
            InodeId inode,
            LeaseMode least,
            BooleanSupplier kernelIo,
            LeaseOptions options) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        return new InodeUse(
                inode,
                leases.use(
                        inode, () -> needed(inode, least), kernelIo, options, reader::onAcquired),
                reader);
    }

    /** Uses a lease that the mount holds and that is not recalled, or returns null. Never waits. */
    public @Nullable InodeUse tryUse(InodeId inode, LeaseMode least) {
        LeaseUse held = leases.tryUse(inode, needed(inode, least), false);
        return held == null ? null : new InodeUse(inode, held, reader);
    }

    /**
     * Takes over the lease use that was granted when the inode was created. Returns null if no
     * lease was granted.
     */
    public @Nullable InodeUse take(InodeId inode, AwaitedUse awaited) {
        return awaited.take() instanceof LeaseUse granted
                ? new InodeUse(inode, granted, reader)
                : null;
    }

    /**
     * Starts using a READ lease for a prefetch, which waits only for servers and completes on
     * another thread. Returns null if the mount has no such lease. Never waits.
     */
    public @Nullable LeaseUse tryUseInBackground(InodeId inode) {
        return leases.tryUse(inode, LeaseMode.READ, false);
    }

    /**
     * Returns the lease mode to request, which is WRITE instead of READ for a file whose pages
     * applications could modify ({@link FileState#needsWriteToRead}).
     */
    private LeaseMode needed(InodeId inode, LeaseMode least) {
        FileState state = least == LeaseMode.READ ? states.ifPresent(inode) : null;
        return state != null && state.needsWriteToRead() ? LeaseMode.WRITE : least;
    }

    /**
     * Uses two leases, but never one while it waits for the other, because that request could queue
     * behind another mount's rename, which waits for the first lease. If one is missing, this
     * method releases the other, waits, and starts again.
     *
     * @param modes gives the mode that each inode needs
     * @return null if other mounts took one of the leases each time
     */
    public @Nullable BothInodes useBoth(
            Call call, InodeId source, InodeId target, Function<InodeId, LeaseMode> modes) {
        for (int attempt = 0; attempt < LEASE_ATTEMPTS_MAX; attempt++) {
            boolean sourceFirst = attempt % 2 == 0;
            InodeId awaited = sourceFirst ? source : target;
            InodeId other = sourceFirst ? target : source;
            InodeUse first = use(call, awaited, modes.apply(awaited), false);
            if (tryUse(other, modes.apply(other)) instanceof InodeUse second) {
                return sourceFirst ? new BothInodes(first, second) : new BothInodes(second, first);
            }
            first.close();
        }
        return null;
    }

    // ---- the kernel's pages ----

    /**
     * Blocks direct writes while a READ request fills the kernel's page cache ({@link
     * KernelPages}).
     */
    public Section fillPages(Call call, FileState state) {
        LockOrder.beforeWait(WaitRank.PAGES);
        long stamp = state.pages.beginFill(call);
        return held(WaitRank.PAGES, () -> state.pages.endFill(stamp));
    }

    /**
     * Blocks fills of the kernel's page cache during a write that bypasses it.
     *
     * @param fills the value of {@link KernelPages#fills} before the pages were dropped, or a
     *     negative number to accept any value
     * @return null if more pages have been filled since
     */
    public @Nullable Section writePastPages(Call call, FileState state, long fills) {
        LockOrder.beforeWait(WaitRank.PAGES);
        long stamp = state.pages.beginWrite(call, fills);
        return stamp == 0 ? null : held(WaitRank.PAGES, () -> state.pages.endWrite(stamp));
    }

    private static Section held(WaitRank rank, Runnable release) {
        LockOrder.onAcquired(rank, 0);
        return () -> {
            LockOrder.onReleased(rank, 0);
            release.run();
        };
    }

    // ---- file states ----

    /**
     * Locks the state of an inode, and creates it if there is none. Waits without a limit. The
     * caller closes the state.
     */
    public FileState lock(InodeId inode) {
        return lock(inode, state -> state.lock.lock());
    }

    /**
     * Locks the state of an inode for an application's system call. The wait can be long, because a
     * truncation holds this lock until the metadata server replies.
     *
     * @throws FsException EIO at the deadline, EINTR if the application is killed
     */
    public FileState lock(Call call, InodeId inode) {
        return lock(inode, state -> lockInTime(call, state));
    }

    private FileState lock(InodeId inode, Consumer<FileState> waitForLock) {
        while (true) {
            FileState state = states.getOrCreate(inode);
            waitForLock.accept(state);
            if (keepIfCurrent(state)) {
                return state;
            }
        }
    }

    private void lockInTime(Call call, FileState state) {
        state.lock.beforeWait();
        if (state.lock.tryLock()) {
            return;
        }
        call.requireMayBlock();
        try {
            if (!leases.deadlines().await(leases.deadlines().next(), state.lock::tryLock)) {
                throw new FsException(Errno.EIO, state.inode + " is in use for too long");
            }
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted waiting for " + state.inode);
        }
    }

    /** Locks the state of an inode if its lock is free, or returns null. Never waits. */
    public @Nullable FileState tryLock(InodeId inode) {
        FileState state = states.getOrCreate(inode);
        return state.lock.tryLock() && keepIfCurrent(state) ? state : null;
    }

    /**
     * Checks that a state that was just locked is still in the table, and unlocks it if not. The
     * previous holder of the lock may have removed it as idle.
     */
    private boolean keepIfCurrent(FileState state) {
        if (!state.equals(states.ifPresent(state.inode))) {
            state.lock.unlock();
            return false;
        }
        state.settle();
        return true;
    }

    /** Locks the states of two different files, in the order of their numbers. */
    public BothStates lockBoth(Call call, InodeId source, InodeId target) {
        boolean sourceFirst = source.value() < target.value();
        FileState first = lock(call, sourceFirst ? source : target);
        try {
            FileState second = lock(call, sourceFirst ? target : source);
            return sourceFirst ? new BothStates(first, second) : new BothStates(second, first);
        } catch (RuntimeException e) {
            first.close();
            throw e;
        }
    }

    /**
     * Takes the size lock of a file whose state is locked, which makes concurrent reads retry
     * ({@link FileState#sizeStamp}).
     */
    public Section resize(FileState state) {
        LockOrder.beforeWait(WaitRank.RESIZE);
        long stamp = state.resizing.writeLock();
        return held(WaitRank.RESIZE, () -> state.resizing.unlockWrite(stamp));
    }

    /** Removes the idle states of files that have lost their lease. Never waits. */
    public void sweep() {
        for (FileState state : states.all()) {
            if (state.ownedOrNull() == null
                    && !state.handles.isOpen()
                    && tryLock(state.inode) instanceof FileState locked) {
                locked.close();
            }
        }
    }
}
