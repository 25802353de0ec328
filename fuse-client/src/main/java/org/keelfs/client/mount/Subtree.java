package org.keelfs.client.mount;

import java.util.List;
import java.util.function.Function;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * The directory of the volume that a mount shows as its root, and the mapping between inode numbers
 * and the kernel's nodeids, in which that directory is 1. A mounted snapshot shows the inode
 * numbers of the live files, so that backup tools recognize a file from one snapshot to the next.
 * Thread-safe.
 */
final class Subtree {
    private final List<Name> path;

    /**
     * The mounted directory. It is set late, because the kernel's cache is needed to open the
     * volume, before the directory can be found.
     */
    private volatile InodeId top = InodeId.ROOT;

    /**
     * Creates a subtree whose directory has yet to be looked up.
     *
     * @param path the path from the root of the volume
     */
    Subtree(List<Name> path) {
        this.path = path;
    }

    /**
     * Finds the directory, and returns the file system below it. Throws ENOENT, ENOTDIR or EACCES.
     */
    FileSystem open(FileSystem volume, Function<InodeId, FileSystem> filesAt) {
        InodeId directory = find(volume);
        return openAt(filesAt.apply(directory), directory);
    }

    /** Returns the file system below a directory that an earlier process has found. */
    FileSystem openAt(FileSystem files, InodeId directory) {
        top = directory;
        return path.isEmpty() ? files : new SubtreeFileSystem(files, this);
    }

    /** Throws if the path leads elsewhere now. The mount follows its directory through renames. */
    void requireUnmoved(FileSystem files) {
        FsException.require(
                find(files).equals(top), Errno.ENOENT, "the mounted directory was moved");
    }

    private InodeId find(FileSystem files) {
        var volume = new Volume(files, new Call(Caller.ROOT, 0, 0, true));
        InodeId at = InodeId.ROOT;
        for (EntryPath step : EntryPath.of(path).steps()) {
            Attributes found = volume.lookup(at, step.name());
            if (found == null) {
                throw new FsException(
                        Errno.ENOENT,
                        at.isSnapshotDirectory()
                                ? "the volume has no snapshot '" + step.name() + "'"
                                : "the volume has no directory /" + step);
            }
            FsException.require(
                    found.isDirectory(), Errno.ENOTDIR, "/" + step + " is not a directory");
            at = found.inode();
        }
        // On a mirror's copy, the directory was found in a snapshot that will be replaced.
        return path.indexOf(Name.SNAPSHOTS) == 0 ? at : at.live();
    }

    private boolean isOfOneSnapshot() {
        return top.isInSnapshot() && !top.isSnapshotDirectory();
    }

    /** Translates a nodeid of the kernel to an inode. */
    InodeId inode(InodeId nodeid) {
        if (nodeid.equals(InodeId.ROOT)) {
            return top;
        }
        return isOfOneSnapshot() ? nodeid.inSnapshot(top.slot()) : nodeid;
    }

    /** The kernel's number of an inode. */
    InodeId nodeid(InodeId inode) {
        if (inode.equals(top)) {
            return InodeId.ROOT;
        }
        return isOfOneSnapshot() ? inode.live() : inode;
    }
}
