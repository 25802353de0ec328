package org.keelfs.client.kernel;

import java.util.Collection;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Translates inode numbers for the kernel's caches: the kernel knows the root as 1. */
public record RootedKernelCache(KernelCache kernel, InodeId root) implements KernelCache {
    private InodeId out(InodeId inode) {
        return inode.equals(root) ? InodeId.ROOT : inode;
    }

    @Override
    public boolean invalidateData(InodeId inode, long offset, long length) {
        return kernel.invalidateData(out(inode), offset, length);
    }

    @Override
    public boolean invalidateAttributes(InodeId inode) {
        return kernel.invalidateAttributes(out(inode));
    }

    @Override
    public void expireNames(InodeId directory, Collection<Name> names) {
        kernel.expireNames(out(directory), names);
    }

    @Override
    public boolean isLockedByAsker(InodeId directory) {
        return kernel.isLockedByAsker(out(directory));
    }

    @Override
    public boolean repeatsAfterStale(int thread) {
        return kernel.repeatsAfterStale(thread);
    }

    @Override
    public boolean mapsDirectHandles() {
        return kernel.mapsDirectHandles();
    }
}
