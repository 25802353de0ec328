package org.keelfs.client.kernel;

import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.DirectoryDescriptor;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Translates inode numbers for the kernel's caches: the kernel knows the root as 1. */
public record RootedKernelCache(KernelCache kernel, UnaryOperator<InodeId> nodeids)
        implements KernelCache {
    /**
     * Creates a translation that maps {@code root} to 1 and leaves all other inode numbers
     * unchanged.
     */
    public RootedKernelCache(KernelCache kernel, InodeId root) {
        this(kernel, inode -> inode.equals(root) ? InodeId.ROOT : inode);
    }

    private InodeId out(InodeId inode) {
        return nodeids.apply(inode);
    }

    @Override
    public boolean invalidateData(InodeId inode, long offset, long length) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        return kernel.invalidateData(out(inode), offset, length);
    }

    @Override
    public boolean isDroppingPages(InodeId inode) {
        return kernel.isDroppingPages(out(inode));
    }

    @Override
    public boolean invalidateAttributes(InodeId inode) {
        return kernel.invalidateAttributes(out(inode));
    }

    @Override
    public void expireNames(InodeId directory, Collection<Name> names) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        kernel.expireNames(out(directory), names);
    }

    @Override
    public boolean dropName(InodeId directory, Name name) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        return kernel.dropName(out(directory), name);
    }

    @Override
    public boolean isLockedByAsker(InodeId directory) {
        return kernel.isLockedByAsker(out(directory));
    }

    @Override
    public boolean killIfMapping(int thread, InodeId inode) {
        return kernel.killIfMapping(thread, out(inode));
    }

    @Override
    public boolean repeatsAfterStale(int thread) {
        return kernel.repeatsAfterStale(thread);
    }

    @Override
    public boolean checksOnlyPermissions(int thread, Runnable beforeWait) {
        return kernel.checksOnlyPermissions(thread, beforeWait);
    }

    @Override
    public boolean obeysTimeouts() {
        return kernel.obeysTimeouts();
    }

    @Override
    public BooleanSupplier watchReply() {
        return kernel.watchReply();
    }

    @Override
    public boolean refreshAttributes(int thread) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        return kernel.refreshAttributes(thread);
    }

    @Override
    public boolean refreshAttributes(InodeId inode, int opener) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        return kernel.refreshAttributes(out(inode), opener);
    }

    @Override
    public List<? extends DirectoryDescriptor> findDescriptors(
            int thread, InodeId directory, Runnable beforeWait) {
        return kernel.findDescriptors(thread, out(directory), beforeWait);
    }

    @Override
    public boolean mayInspect(int thread) {
        return kernel.mayInspect(thread);
    }

    @Override
    public boolean mapsDirectHandles() {
        return kernel.mapsDirectHandles();
    }

    @Override
    public boolean isReferenced(InodeId inode, long bytes) {
        return kernel.isReferenced(out(inode), bytes);
    }
}
