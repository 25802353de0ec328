package org.keelfs.client.kernel;

import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * Tracks whether the kernel's copy of an open file's attributes is current (docs/decisions/0024).
 * Thread-safe.
 *
 * <p>The kernel discards a GETATTR reply that has raced with an invalidation or another reply, and
 * keeps the attributes that it had. This class both guards against that rule and exploits it.
 *
 * <p>It guards against it because lseek(2) and cached reads would use a stale size. After another
 * mount may have changed the file, the first such call therefore waits until the kernel has
 * accepted a reply.
 *
 * <p>It exploits it because a reply with a new modification time makes the kernel drop all pages of
 * the file. If that happens during a cached append, a reader can get zeros in place of the appended
 * bytes. So as long as the kernel is known to need nothing from these replies, it is made to
 * discard them.
 */
public final class KernelAttributes {
    /** A file is considered to be growing for this long after a cached write has extended it. */
    private static final long GROWING_NS = 1_000_000_000;

    /**
     * What is known about the kernel's copy of the attributes.
     *
     * @param isUnchanged whether no other mount can have changed the file since the kernel got them
     * @param verified the attributes at the time when the kernel was confirmed to have them, or
     *     null if it probably has them but that was not confirmed
     */
    private record KernelView(BooleanSupplier isUnchanged, @Nullable Attributes verified) {
        /** Each call gives a new instance, so that a refresh in progress notices it. */
        static KernelView unknown() {
            return new KernelView(() -> false, null);
        }

        boolean hasPermissionsOf(Attributes now) {
            return verified != null
                    && verified.mode() == now.mode()
                    && verified.uid() == now.uid()
                    && verified.gid() == now.gid();
        }
    }

    /**
     * A write through the page cache that extends the file.
     *
     * @param end the size of the file after the write
     * @param isApplied tells whether the kernel has raised its own size to {@code end}
     */
    private record CachedAppend(long end, long atNs, int thread, BooleanSupplier isApplied) {}

    public final KernelMtime mtime = new KernelMtime();

    private final KernelPages pages;
    private final AtomicReference<KernelView> view = new AtomicReference<>(KernelView.unknown());
    private volatile BooleanSupplier isUnchangedSinceOpen = () -> false;
    private volatile BooleanSupplier isUnchangedSinceRefresh = () -> false;
    private volatile @Nullable CachedAppend lastAppend;
    private volatile @Nullable Attributes lastReply;

    /**
     * The end offset of the last write on this mount as the kernel computed it, which ignores the
     * appends of other hosts. The value is -1 unless that write was an append.
     */
    public volatile long appendEnd = -1;

    /**
     * Creates the tracker for one file.
     *
     * @param pages the page cache state of that file
     */
    public KernelAttributes(KernelPages pages) {
        this.pages = pages;
    }

    /**
     * The file gets its first handle, for which the kernel has just checked the attributes.
     *
     * @param isUnchanged tells later whether no other mount can have changed the file since
     */
    public void onFirstOpen(BooleanSupplier isUnchanged) {
        view.set(new KernelView(isUnchanged, null));
        isUnchangedSinceOpen = isUnchanged;
    }

    /** This mount is changing the file's size or permissions in a way that the kernel may miss. */
    public void onOutdated() {
        view.set(KernelView.unknown());
        isUnchangedSinceOpen = () -> false;
    }

    /**
     * Whether the kernel may check permissions against an old mode or owner. It discards all
     * replies to GETATTR while a cached write extends the file, and a busy writer leaves it no gap.
     */
    public boolean mayHaveOldPermissions() {
        return pages.mayExist() && !isUnchangedSinceOpen.getAsBoolean();
    }

    /** Whether no other mount can have changed the file since the kernel had its attributes. */
    public boolean areCurrent() {
        return view.get().isUnchanged.getAsBoolean();
    }

    /** Whether another mount may have changed the size since the kernel last accepted it. */
    public boolean mayHaveOldSize() {
        return !areCurrent() && !isUnchangedSinceRefresh.getAsBoolean();
    }

    /**
     * Makes the kernel accept the attributes, without a call that needs them.
     *
     * @param isUnchanged tells later whether no other mount can have changed the file since
     * @param refresh returns whether the kernel has accepted them
     */
    public void refreshSize(BooleanSupplier isUnchanged, BooleanSupplier refresh) {
        KernelView before = view.get();
        if (refresh.getAsBoolean()) {
            isUnchangedSinceRefresh = () -> before.equals(view.get()) && isUnchanged.getAsBoolean();
        }
    }

    /** A write through the page cache is about to extend the file to this size. */
    public void onCachedAppend(Call call, KernelCache kernel, long end) {
        lastAppend = new CachedAppend(end, System.nanoTime(), call.pid(), kernel.watchReply());
    }

    /**
     * Returns the attributes for a reply to GETATTR, and prepares the kernel for that reply. The
     * caller must not use a lease.
     *
     * @param forSize whether the kernel will use its own size afterwards, instead of the reply's
     * @param read gets the current attributes, and may wait for the lease
     * @param watchLease returns a test of whether the mount has held the file's lease since
     */
    public Attributes forReply(
            Call call,
            KernelCache kernel,
            InodeId inode,
            boolean forSize,
            Supplier<Attributes> read,
            Supplier<BooleanSupplier> watchLease) {

        KernelView known = view.get();
        if (forSize && !known.isUnchanged.getAsBoolean()) {
            // The kernel will discard this reply after the refresh. It therefore repeats the
            // attributes of the refresh, because reading them again could recall the lease a
            // second time.
            call.beforeWait(WaitRank.OTHER_MOUNT);
            BooleanSupplier isUnchanged = watchLease.get();
            lastReply = null;
            if (refresh(call, kernel, inode) && lastReply instanceof Attributes refreshed) {
                view.compareAndSet(known, new KernelView(isUnchanged, null));
                return refreshed;
            }
        }
        Attributes now = read.get();
        lastReply = now;
        CachedAppend append = lastAppend;
        boolean showsAppend = append != null && append.end == now.size();
        if (append != null && showsAppend && !forSize) {
            awaitApplied(call, append);
        }
        known = view.get();
        boolean isCurrent = known.isUnchanged.getAsBoolean();
        boolean mustKeepPages = showsAppend && isGrowingBesideReaders();
        if (mustKeepPages && isCurrent && known.hasPermissionsOf(now)) {
            boolean _ = kernel.invalidateAttributes(now.inode());
        } else if (forSize && (mustKeepPages || !isCurrent)) {
            // The first refresh may have timed out while another mount kept the lease.
            call.beforeWait(WaitRank.OTHER_MOUNT);
            BooleanSupplier isUnchanged = watchLease.get();
            if (refresh(call, kernel, inode)) {
                // A direct append in progress may still add its bytes to the kernel's old size.
                view.compareAndSet(
                        known, new KernelView(isUnchanged, pages.hasDirectWriters() ? null : now));
            }
        }
        return now;
    }

    private static boolean refresh(Call call, KernelCache kernel, InodeId inode) {
        return call.pid() == 0
                ? kernel.refreshAttributes(inode, 0)
                : kernel.refreshAttributes(call.pid());
    }

    /**
     * Delays stat(2) until the kernel has the size that it will show. Otherwise a read up to that
     * size would end early, and a mapping of it would raise SIGBUS.
     */
    private void awaitApplied(Call call, CachedAppend append) {
        // The kernel sends the next cached write only after it has applied this one.
        BooleanSupplier isApplied =
                () -> !append.equals(lastAppend) || append.isApplied.getAsBoolean();
        if (append.thread != call.pid() && !isApplied.getAsBoolean()) {
            TruncateBarrier.awaitApplied(call, isApplied);
        }
    }

    /** Whether a cached write has just extended the file. */
    public boolean isGrowing() {
        CachedAppend append = lastAppend;
        return append != null && System.nanoTime() - append.atNs < GROWING_NS;
    }

    /** Whether a cached write has just extended the file, and another handle may be reading it. */
    public boolean isGrowingBesideReaders() {
        return isGrowing() && pages.haveSeveralHandles() && !pages.hasDirectWriters();
    }
}
