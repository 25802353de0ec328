package org.keelfs.client.kernel;

import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Attributes;

/**
 * Tracks whether the kernel's copy of an open file's attributes is current (docs/decisions/0024).
 * Thread-safe.
 *
 * <p>The kernel discards a reply to GETATTR that has crossed an invalidation or another reply, and
 * keeps the attributes that it had. This class both guards against that rule and uses it:
 *
 * <ul>
 *   <li>lseek(2) and cached reads would use an old size. So after another mount may have changed
 *       the file, the first such call waits until the kernel has accepted a reply.
 *   <li>A reply with a new modification time makes the kernel drop all pages of the file. If that
 *       happens during a cached append, a reader can get zeros in place of the appended bytes. So
 *       while the kernel is known to need nothing from these replies, they are made void.
 * </ul>
 */
public final class KernelAttributes {
    /** A file counts as growing for this long after a cached write has extended it. */
    private static final long GROWING_NS = 1_000_000_000;

    /**
     * @param isUnchanged whether no other mount can have changed the file since
     * @param verified the attributes at the time when the kernel was seen to have them; null if it
     *     only most likely has them
     */
    private record KernelView(BooleanSupplier isUnchanged, @Nullable Attributes verified) {
        /** Each call gives a new instance, so that a refresh in progress notices it. */
        static KernelView unknown() {
            return new KernelView(() -> false, null);
        }

        boolean hasRightsOf(Attributes now) {
            return verified != null
                    && verified.mode() == now.mode()
                    && verified.uid() == now.uid()
                    && verified.gid() == now.gid();
        }
    }

    private record CachedAppend(long mtimeNs, long atNs) {}

    private final KernelPages pages;
    private final AtomicReference<KernelView> view = new AtomicReference<>(KernelView.unknown());
    private volatile @Nullable CachedAppend lastAppend;
    private volatile @Nullable Attributes lastReply;

    /**
     * @param pages of the same file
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
    }

    /** This mount has changed the file's size or permissions without the kernel's knowledge. */
    public void onOutdated() {
        view.set(KernelView.unknown());
    }

    /** A write through the page cache has extended the file and set this modification time. */
    public void onCachedAppend(long mtimeNs) {
        lastAppend = new CachedAppend(mtimeNs, System.nanoTime());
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
            boolean forSize,
            Supplier<Attributes> read,
            Supplier<BooleanSupplier> watchLease) {
        KernelView known = view.get();
        if (forSize && !known.isUnchanged.getAsBoolean()) {
            // The kernel will discard this reply after the refresh. So it repeats the reply to the
            // refresh, because reading the attributes again could recall the lease a second time.
            call.beforeWait(WaitRank.OTHER_MOUNT);
            BooleanSupplier isUnchanged = watchLease.get();
            lastReply = null;
            if (kernel.refreshAttributes(call.pid()) && lastReply instanceof Attributes refreshed) {
                view.compareAndSet(known, new KernelView(isUnchanged, null));
                return refreshed;
            }
        }
        Attributes now = read.get();
        lastReply = now;
        known = view.get();
        boolean isCurrent = known.isUnchanged.getAsBoolean();
        boolean isGrowing = isGrowingBesideReaders(now);
        if (isGrowing && isCurrent && known.hasRightsOf(now)) {
            boolean _ = kernel.invalidateAttributes(now.inode());
        } else if (forSize && (isGrowing || !isCurrent)) {
            // The first refresh may have timed out while another mount kept the lease.
            call.beforeWait(WaitRank.OTHER_MOUNT);
            BooleanSupplier isUnchanged = watchLease.get();
            // A direct append in progress may still add its bytes to the kernel's previous size.
            boolean isVerified = kernel.refreshAttributes(call.pid()) && !pages.areWrittenPast();
            view.compareAndSet(known, new KernelView(isUnchanged, isVerified ? now : null));
        }
        return now;
    }

    /** Whether the last change was a recent cached append, which another handle may be reading. */
    public boolean isGrowingBesideReaders(Attributes now) {
        CachedAppend append = lastAppend;
        return append != null
                && append.mtimeNs == now.mtimeNs()
                && System.nanoTime() - append.atNs < GROWING_NS
                && pages.haveSeveralHandles()
                && !pages.areWrittenPast();
    }
}
