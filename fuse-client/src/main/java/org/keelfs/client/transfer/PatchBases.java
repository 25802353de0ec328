package org.keelfs.client.transfer;

import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.transfer.ExportHeader.PatchBase;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * Finds, checks and clones the files to which an import applies the patches of a stream.
 * Thread-safe.
 *
 * @param snapshot the tree in the snapshot of its baseline, or null to use the live files
 * @param bases by the paths of their patches
 */
record PatchBases(
        ClientStack client,
        Volume tree,
        @Nullable Volume snapshot,
        Map<EntryPath, PatchBase> bases) {

    /** For a source without patches. */
    static PatchBases none(ClientStack client, Volume tree) {
        return new PatchBases(client, tree, null, Map.of());
    }

    /**
     * Throws unless the copy has all bases. Call it before the import changes anything.
     *
     * @param missing the files whose patches the import leaves out
     */
    void requireAll(Set<EntryPath> missing) {
        for (PatchBase base : bases.values()) {
            if (!missing.contains(base.from()) && !mayFit(base)) {
                throw new TransferException(
                        Errno.EPERM,
                        base.from()
                                + " is not the file that the stream has a patch for: export with --whole-files");
            }
        }
    }

    private boolean mayFit(PatchBase base) {
        try {
            Volume older = snapshot == null ? tree : snapshot;
            return fits(older.find(base.from()), base.size(), base.mtimeNs());
        } catch (FsException e) {
            // The import opens such a directory later, and checks the base again.
            if (e.errno() == Errno.EACCES) {
                return true;
            }
            throw TransferReport.at(base.from(), e);
        }
    }

    private boolean fits(@Nullable Attributes file, long size, long mtimeNs) {
        return file != null
                && file.isRegular()
                && file.size() == size
                && (snapshot != null || file.mtimeNs() == mtimeNs);
    }

    /**
     * Makes an empty file a clone of the base of a patch. Returns the number of bytes that the
     * patch takes from the base.
     */
    long cloneInto(TreeEntry patch, InodeId target) {
        PatchBase base = bases.get(patch.path());
        if (base == null) {
            throw new FsException(Errno.EINVAL, "the stream names no base for this patch");
        }
        // The live file has been moved to its new path, and an interrupted import may have patched
        // it. Applying a patch to its own result changes nothing.
        Attributes file = snapshot == null ? tree.find(patch.path()) : snapshot.find(base.from());
        boolean isResult = snapshot == null && fits(file, patch.size(), patch.stat().mtimeNs());
        if (file == null || !(isResult || fits(file, base.size(), base.mtimeNs()))) {
            throw new FsException(
                    Errno.EPERM, "it has changed during this import: " + Mirror.RESYNC);
        }
        boolean opened = snapshot == null && tree.grantOwnerAccess(file);
        try {
            client.checked().cloneFile(tree.call(), file.inode(), target);
        } finally {
            if (opened) {
                tree.chmod(file.inode(), file.mode());
            }
        }
        return Math.min(base.size(), patch.size());
    }
}
