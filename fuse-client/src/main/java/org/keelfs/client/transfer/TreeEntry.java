package org.keelfs.client.transfer;

import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.transfer.TreeSource.DataRange;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.Name;

/**
 * One directory entry of a tree, with the inode data that export and import transfer.
 *
 * @param rdev as in {@link Attributes}
 * @param size the size of a regular file
 * @param target the target of a symbolic link, with one char per byte
 * @param linkTo an earlier path of the same inode (a hard link); the entry then has no data. A link
 *     to the entry's own path changes only the attributes of an existing file
 * @param xattrs including the ACLs, in the Linux format
 * @param patchHoles null unless the entry is a patch. Its data then replaces parts of an older
 *     version of the file, and these ranges become holes
 */
record TreeEntry(
        EntryPath path,
        FileType type,
        Stat stat,
        int rdev,
        long size,
        String target,
        @Nullable EntryPath linkTo,
        SortedMap<Name, byte[]> xattrs,
        @Nullable List<DataRange> patchHoles) {
    /** An entry that is no patch. */
    TreeEntry(
            EntryPath path,
            FileType type,
            Stat stat,
            int rdev,
            long size,
            String target,
            @Nullable EntryPath linkTo,
            SortedMap<Name, byte[]> xattrs) {
        this(path, type, stat, rdev, size, target, linkTo, xattrs, null);
    }

    boolean isPatch() {
        return patchHoles != null;
    }

    /**
     * @param atimeNs null if the source has none
     * @param flags see {@link FileFlags}
     */
    record Stat(int mode, int uid, int gid, long mtimeNs, @Nullable Long atimeNs, int flags) {
        static Stat of(Attributes file) {
            return new Stat(
                    file.mode(),
                    file.uid(),
                    file.gid(),
                    file.mtimeNs(),
                    file.atimeNs(),
                    FileFlags.of(file));
        }

        Stat withFlags(int newFlags) {
            return new Stat(mode, uid, gid, mtimeNs, atimeNs, newFlags);
        }
    }

    private static final int MAJOR_MAX = 0xfff;
    private static final int MINOR_MAX = 0xfffff;

    /** new_encode_dev of linux/kdev_t.h. */
    static int rdev(int major, int minor) {
        FsException.require(
                (major & ~MAJOR_MAX) == 0 && (minor & ~MINOR_MAX) == 0,
                Errno.EINVAL,
                "the device number is too large");
        return (minor & 0xff) | major << 8 | (minor & ~0xff) << 12;
    }

    int major() {
        return rdev >>> 8 & MAJOR_MAX;
    }

    int minor() {
        return (rdev & 0xff) | (rdev >>> 12 & 0xfff00);
    }
}
