package org.keelfs.client.vfs;

import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.Pins;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quota.MountQuotas;

/** The parts of a mount that most system calls need. Each is thread-safe. */
record VfsParts(
        Leases leases,
        NamespaceWriter writer,
        MetadataCache cache,
        FileData data,
        FileStates states,
        InodeReader reader,
        Pins pins,
        MountQuotas quotas,
        LossGuard guard) {
    /**
     * Notes that all changes of a file so far are saved, if they are. A lock from before then
     * cannot cost its later changes. The state is locked.
     *
     * @param pagesSent whether the kernel has just sent its pages, as for fsync(2)
     */
    void noteIfSaved(FileState state, boolean pagesSent) {
        if (state.ownedOrNull() instanceof OwnedFile file
                && !file.hasUnsentSizeOrMode()
                && !(pagesSent ? state.pages.areMapped() : state.mayHaveDirtyPages())
                && !data.isDirty(state.inode)
                && !writer.isPending(state.inode)) {
            file.unsavedSinceNs = System.nanoTime();
        }
    }
}
