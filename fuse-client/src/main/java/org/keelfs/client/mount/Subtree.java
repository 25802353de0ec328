package org.keelfs.client.mount;

import java.util.List;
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
 * The directory that a mount shows, and the numbers that the kernel gets: 1 for that directory. A
 * snapshot has the numbers of the live files, so backup tools recognize a file from one snapshot to
 * the next. Thread-safe.
 */
final class Subtree {
    private final List<Name> path;

    /** The kernel's cache is needed to open the volume, before the directory can be found. */
    private volatile InodeId top = InodeId.ROOT;

    /**
     * @param path from the root of the volume
     */
    Subtree(List<Name> path) {
        this.path = path;
    }

    /**
     * Finds the directory, and returns the file system below it. Throws ENOENT, ENOTDIR or EACCES.
     */
    FileSystem open(FileSystem files) {
        top = find(files);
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
        return at;
    }

    private boolean isOfOneSnapshot() {
        return top.isInSnapshot() && !top.isSnapshotDirectory();
    }

    /** The inode of a number of the kernel. */
    InodeId inode(InodeId nodeid) {
        if (nodeid.equals(InodeId.ROOT)) {
            return top;
        }
        return isOfOneSnapshot() ? nodeid.inSnapshot(top.snapshot()) : nodeid;
    }

    /** The kernel's number of an inode. */
    InodeId nodeid(InodeId inode) {
        if (inode.equals(top)) {
            return InodeId.ROOT;
        }
        return isOfOneSnapshot() ? inode.live() : inode;
    }
}
