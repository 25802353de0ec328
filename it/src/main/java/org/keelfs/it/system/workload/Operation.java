package org.keelfs.it.system.workload;

import java.util.List;

/** The kinds of step that a program takes. Each seed uses only some of them. */
public enum Operation {
    OPEN,
    CLOSE,
    READ,
    WRITE,
    APPEND,
    TRUNCATE,

    /** Grows a file by hundreds of MiB in one call, which the server checks against the quotas. */
    GROW,
    FALLOCATE,

    /** copy_file_range(2) of any range. */
    COPY,

    /** copy_file_range(2) of whole chunks, which the two files then share. */
    CLONE,

    /** A store into a shared mapping. */
    STORE,
    FSYNC,
    STAT,
    SEEK,
    CHOWN,
    CHMOD,
    XATTR,

    /** A write or a stat under a file lock. */
    LOCK,
    RENAME,
    LINK,
    UNLINK,
    LIST,

    /** Changes the mode of a directory, or checks its mode or its version. */
    DIRECTORY,

    /** Creates, renames or removes a subdirectory or a symbolic link in one. */
    TREE,

    /** Writes a file that was opened with O_TMPFILE, and gives it a name. */
    TMPFILE,

    /** Writes a new file, and renames it over an old one, as an editor does. */
    SAVE,
    /** Writes and removes a temporary file in a directory of its own mount, as a compiler does. */
    SCRATCH,
    STATFS,
    /** syncfs(2), which stores the changes of all files on the mount. */
    SYNCFS,

    /** Reads a file of a snapshot, or one that was restored from a snapshot. */
    READ_FROZEN,

    /** An update by a {@link LockingApplication}. */
    APPLICATION,

    /** A step of the {@link BuildingApplication}. */
    BUILD,

    /** A read or a write of a sector of a file, which {@link SectorHistory} checks. */
    SECTOR,

    /** A read or a write of a sector of a shared block device. */
    DEVICE;

    /** The steps that hold several locks or leases at once. Narrow runs choose among these. */
    static final List<Operation> CONTENDING =
            List.of(
                    APPEND, TRUNCATE, GROW, FALLOCATE, COPY, CLONE, STORE, FSYNC, CHOWN, LOCK,
                    RENAME, LINK, UNLINK, DIRECTORY, TMPFILE, SAVE, SCRATCH, SYNCFS);
}
