package org.keelfs.client.inode;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.StampedLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.RankedLock;
import org.keelfs.base.WaitRank;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.kernel.KernelAttributes;
import org.keelfs.client.kernel.KernelPages;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;

/**
 * Everything that this mount tracks about one inode in use: its open handles, what the kernel has
 * cached, the errors still to be reported, and an {@link OwnedFile} with the pending size and times
 * while the mount holds the WRITE lease. {@link InodeAccess} locks it. A thread that holds the lock
 * may wait for servers, but never for another mount. Methods need the lock unless they say
 * otherwise.
 */
public final class FileState implements AutoCloseable {
    public final InodeId inode;
    final RankedLock lock;
    public final OpenHandles handles = new OpenHandles();
    public final KernelPages pages = new KernelPages();
    public final KernelAttributes inKernel = new KernelAttributes(pages);

    public final WriteErrors errors;

    /**
     * Held for writing while the server and this mount change the size and drop the bytes beyond
     * it. A read validates an optimistic stamp of this lock, because the old size combined with the
     * new bytes would show zeros that the file never contained. The writer also holds the lock of
     * this state.
     */
    final StampedLock resizing = new StampedLock();

    /**
     * Whether the last write(2), or a writer's fsync(2) after it, failed with ENOSPC. That
     * application knows that the file is incomplete.
     */
    public volatile boolean writeRefused;

    /** Whether fsync(2) was called on the file. It may be a journal, whose removal must commit. */
    public volatile boolean wasSynced;

    private final FileStates states;
    private final MountRecord record;

    /**
     * The batch in flight to the server that carries this file's size and times, or null. Its
     * result is a function that applies the outcome to this state.
     */
    private @Nullable CompletableFuture<Consumer<FileState>> sending;

    /** Null without the WRITE lease. */
    private volatile @Nullable OwnedFile owned;

    /** The owned file whose lease was lost with the session, until {@link #settle} handles it. */
    private volatile @Nullable OwnedFile lost;

    /** A new WRITE grant, until {@link #settle} handles it. */
    private final AtomicReference<@Nullable OwnedFile> granted = new AtomicReference<>();

    /** Access time that the server does not know yet, or 0. Used without the WRITE lease too. */
    private volatile long atimeNs;

    private volatile boolean isAtimePending;

    /**
     * @param states the table that holds this state
     */
    FileState(InodeId inode, FileStates states, MountRecord record) {
        this.inode = inode;
        this.errors = new WriteErrors(inode, record);
        this.states = states;
        this.record = record;
        lock = new RankedLock(WaitRank.FILE, inode.value());
    }

    /** Releases the lock. */
    @Override
    public void close() {
        states.unlock(this);
    }

    /**
     * Returns an optimistic lock stamp for {@link #isUnresizedSince}, or 0 while the size is
     * changing. Any thread may call this.
     */
    public long sizeStamp() {
        return resizing.tryOptimisticRead();
    }

    /** Whether no truncation has begun since this stamp. Any thread. */
    public boolean isUnresizedSince(long stamp) {
        return resizing.validate(stamp);
    }

    // ---- handles ----

    /**
     * Records a new handle.
     *
     * @param cached whether the kernel may cache the pages that it reads or writes through the
     *     handle
     */
    public void onOpen(boolean writable, boolean cached) {
        handles.onOpen(writable);
        pages.onOpen(writable, cached);
    }

    /** Records a new handle of an application. */
    public void onOpen(FileHandle handle) {
        onOpen(handle.isWritable(), handle.cached);
        handle.errorsAtOpen = errors.count();
        boolean isEmpty = owned instanceof OwnedFile file && file.size() == 0;
        if (handle.cached && !isEmpty) {
            pages.onFilled(); // The kernel keeps pages for longer than this state lives.
        }
        if (handle.isMappable()) {
            pages.onMappableOpened();
        }
    }

    /** Like {@link #onRelease(boolean, boolean)}, for the handle of an application. */
    public boolean onRelease(FileHandle handle) {
        if (handle.wasReadRefused) {
            errors.tellReader();
        }
        if (handle.isMappable()) {
            pages.onMappableReleased();
        }
        return onRelease(handle.isWritable(), handle.cached);
    }

    /**
     * Records the release of a handle. Returns whether it was the last handle of a pinned file,
     * which the caller must now unpin.
     */
    public boolean onRelease(boolean writable, boolean cached) {
        boolean unpin = handles.onRelease(writable);
        pages.onRelease(writable, cached, handles.isOpen());
        return unpin;
    }

    /**
     * Whether even reading needs the WRITE lease, because the file is open for writing and the
     * kernel may have pages of it (docs/design/leases.md). Any thread.
     */
    public boolean needsWriteToRead() {
        return pages.mayExist() && handles.fillsOnlyUnderWrite();
    }

    /** Whether a mapped page may have changes that the kernel has not sent yet. Any thread. */
    public boolean mayHaveDirtyPages() {
        return pages.mayBeDirty();
    }

    /**
     * Makes the write-back of mapped pages fail until {@link #endStalePages}, because they are
     * older than the lease. Calls may nest. Any thread.
     */
    public synchronized void beginStalePages() {
        record.add(new Fact.StalePages(inode));
        pages.stale.incrementAndGet();
    }

    /** The pages have been dropped, or have turned out to be valid. Any thread. */
    public synchronized void endStalePages() {
        if (pages.stale.decrementAndGet() == 0) {
            record.remove(new Fact.StalePages(inode));
        }
    }

    // ---- under WRITE ----

    /** Size and times while this mount holds the WRITE lease, else null. Any thread. */
    public @Nullable OwnedFile ownedOrNull() {
        return owned;
    }

    /**
     * Returns the size and times, for a caller that is using the WRITE lease. Throws EIO if the
     * lease has been lost in the meantime.
     */
    public OwnedFile owned() {
        OwnedFile file = owned;
        if (file == null) {
            throw new FsException(Errno.EIO, inode + ": the lease was lost");
        }
        return file;
    }

    /** See {@link OwnedFile#isMadeHere}. Any thread. */
    public boolean isMadeHere() {
        OwnedFile file = owned;
        return file != null && file.isMadeHere;
    }

    /**
     * Takes ownership of a file that this mount has just created, and that no other mount knows
     * yet.
     */
    public void ownMade(Attributes attributes) {
        owned = new OwnedFile(attributes, 0, 0, true, record);
    }

    /** The WRITE lease was granted, with these attributes. Any thread. */
    void onWriteGranted(Attributes attributes, long trimBound, long doubtfulSectors) {
        granted.set(new OwnedFile(attributes, trimBound, doubtfulSectors, false, record));
    }

    /**
     * Gives up ownership when the WRITE lease is gone. Any pending changes are lost with it, which
     * fsync(2) reports.
     */
    void disown() {
        OwnedFile file = owned;
        owned = null;
        end(file);
    }

    /** The error of a call that reports lost bytes. */
    public FsException lostWrite(Errno error) {
        return new FsException(error, inode + ": an earlier write was lost");
    }

    private void end(@Nullable OwnedFile file) {
        if (file != null && file.take(Long.MAX_VALUE).isChange() && !handles.isGone()) {
            errors.add(Errno.EIO);
        }
        forget(file);
        dropAccess();
    }

    private static void forget(@Nullable OwnedFile file) {
        if (file != null) {
            file.forget();
        }
    }

    /**
     * Records that the session is gone, and the lease with it. Any thread may call this without the
     * lock, because the lock's holder may be waiting for the server, which replies only to the next
     * session. {@link #settle} does the rest.
     */
    public synchronized void lose() {
        OwnedFile file = owned;
        owned = null;
        granted.set(null);
        lost = file == null ? lost : file;
    }

    /**
     * Gives up ownership of a lease that was broken during a suspension. It is up to the caller to
     * report a loss, because a pending mtime alone does not count as one.
     */
    public void onLeaseBroken() {
        forget(owned);
        owned = null;
        granted.set(null);
        dropAccess();
    }

    /**
     * Applies what happened asynchronously: a lost session, a new grant, or the completion of a
     * batch. Runs whenever a thread acquires or releases the lock.
     */
    void settle() {
        OwnedFile file = lost;
        if (file != null) {
            lost = null;
            end(file);
        }
        OwnedFile grant = granted.getAndSet(null);
        if (grant != null && owned == null) {
            owned = grant;
        }
        if (sending != null && sending.isDone()) {
            endSending(sending.resultNow());
        }
    }

    /** See {@link OwnedSectors#add}. Counted only while the mount owns the file. */
    public void addAllocated(long delta, long doubtful) {
        OwnedFile file = owned;
        if (file != null) {
            file.sectors.add(delta, doubtful);
        }
    }

    // ---- restarts ----

    /**
     * Takes ownership of a file of the previous process, before the server has described it.
     *
     * @param dirtyEnd the end of its dirty data
     */
    public void inherit(Fact.@Nullable PendingFile changes, long dirtyEnd) {
        own(
                new OwnedFile(
                        inode,
                        changes == null || changes.size() == 0 ? dirtyEnd : changes.size(),
                        record),
                changes);
    }

    /**
     * Completes {@link #inherit} with the server's description, which includes all earlier
     * commands.
     */
    public void inherit(
            Fact.@Nullable PendingFile changes, Attributes attributes, LeaseGrant lease) {
        own(
                new OwnedFile(
                        attributes,
                        lease.getTrimBound(),
                        lease.getDoubtfulSectors(),
                        false,
                        record),
                changes);
    }

    private synchronized void own(OwnedFile file, Fact.@Nullable PendingFile changes) {
        OwnedFile old = owned;
        record.change(
                () -> {
                    forget(old);
                    if (changes != null) {
                        file.inherit(changes);
                    }
                });
        owned = file;
    }

    /**
     * The server has a pin of the previous process. The size is as in {@link
     * OpenHandles#unnamedBytes}.
     */
    public void inheritPin(long unnamedBytes) {
        handles.unnamedBytes = unnamedBytes;
    }

    // ---- access time ----

    /** The file was read. The server learns this later. */
    void onAccess(long nowNs) {
        atimeNs = nowNs;
        isAtimePending = true;
    }

    /**
     * Discards the pending access time, because utimensat(2) or the next holder of the lease sets
     * it. Any thread may call this.
     */
    public void dropAccess() {
        atimeNs = 0;
        isAtimePending = false;
    }

    /** The access time that the server does not know, or 0. */
    long pendingAccessNs() {
        return isAtimePending ? atimeNs : 0;
    }

    /** Records that the server has this access time. A later one remains pending. */
    void onAccessSent(long sentNs) {
        if (atimeNs == sentNs) {
            dropAccess();
        }
    }

    // ---- sending ----

    public boolean hasPendingChanges() {
        OwnedFile file = owned;
        return isAtimePending || (file != null && file.hasPendingChanges());
    }

    /**
     * Returns whether there is a pending size above this one, which the server does not know yet.
     */
    boolean hasPendingSizeAbove(long bytes) {
        OwnedFile file = owned;
        return file != null && file.hasPendingSizeAbove(bytes);
    }

    /**
     * Returns whether applications have made changes to the file that the server does not know yet.
     * Any thread may call this.
     */
    public boolean hasPendingModification() {
        OwnedFile file = owned;
        return file != null && file.hasPendingModification();
    }

    /** Returns whether a batch with this inode's size and times is in flight to the server. */
    public boolean isSending() {
        return sending != null;
    }

    /**
     * Records a batch in flight. The sender must complete the future without taking the lock of any
     * file.
     */
    void onSending(CompletableFuture<Consumer<FileState>> batch) {
        sending = batch;
    }

    /**
     * Waits until the batch in flight, if any, has arrived, so that the next command on the inode
     * is ordered after it.
     */
    public void awaitSent() {
        LockOrder.beforeWait(WaitRank.WRITE_BACK);
        if (sending != null) {
            endSending(sending.join());
        }
    }

    private void endSending(Consumer<FileState> outcome) {
        sending = null;
        outcome.accept(this);
        arrived();
    }

    /** See {@link OwnedFile#take}. */
    PendingAttributes takePending(long sizeMax) {
        OwnedFile file = owned;
        PendingAttributes taken = file == null ? PendingAttributes.NOTHING : file.take(sizeMax);
        taken = isAtimePending ? taken.withAccess(atimeNs) : taken;
        isAtimePending = false;
        return taken;
    }

    /** Puts back changes that could not be sent. */
    public void putBack(PendingAttributes taken) {
        OwnedFile file = owned;
        if (file != null) {
            file.putBack(taken);
        }
        isAtimePending = isAtimePending || taken.atimeNs() != 0;
    }

    /**
     * Records that the changes in flight are now part of the server's attributes, or were put back.
     */
    public void arrived() {
        OwnedFile file = owned;
        if (file != null) {
            file.arrived();
        }
        if (!isAtimePending) {
            atimeNs = 0;
        }
    }

    /**
     * The server's attributes with the changes that the server does not know yet. Any thread.
     *
     * @param unreportedSectors {@link org.keelfs.client.data.FileData#unreportedSectors}, read
     *     before this call
     */
    Attributes overlay(Attributes known, long unreportedSectors) {
        long pendingChanges = atimeNs;
        long atime =
                pendingChanges == 0 ? known.atimeNs() : Math.max(pendingChanges, known.atimeNs());
        OwnedFile file = owned;
        return file == null
                ? known.withTimes(atime, known.mtimeNs(), known.ctimeNs())
                : file.overlay(known, atime, unreportedSectors, mayHaveDirtyPages());
    }

    /**
     * Returns whether this state can be discarded. This is atomic with respect to {@link #lose},
     * because a state must be kept until its loss has been turned into an error.
     */
    synchronized boolean isIdle() {
        return !handles.isOpen()
                && owned == null
                && lost == null
                && granted.get() == null
                && !handles.isPinned()
                && !handles.isUnpinning()
                && sending == null
                && !hasPendingChanges()
                && (!errors.hasUnreported() || handles.isGone());
    }
}
