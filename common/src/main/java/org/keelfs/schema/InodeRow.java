package org.keelfs.schema;

import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * A stored inode. Changes go through {@link org.keelfs.namespace.InodeEdit}, which raises the
 * version.
 *
 * @param attributes what stat(2) shows
 * @param volume number of its volume: an inode never leaves it
 * @param parent only for a directory: the directory that holds it (the root: itself); otherwise 0
 * @param nextPosition only for a directory: the position of its next entry, from {@link
 *     EntryRow#FIRST_POSITION}
 * @param trimBound bytes: from the size to here sectors may hold old bytes; they are erased before
 *     the file grows (DESIGN, "Files and chunks", size after a crash)
 * @param xattrBits extended attributes that the file system itself needs: ACCESS_ACL and so on
 * @param xattrBytes names and values of all extended attributes together
 * @param target the target of a symlink; else empty. Not to be changed
 * @param linkable made by O_TMPFILE and never linked: link(2) may give it a name although its link
 *     count is 0
 * @param touchedAt the newest suspension during which it was changed or locked ({@link
 *     org.keelfs.namespace.Suspensions})
 * @param writtenAt the newest suspension during which its contents were changed, or it was locked
 *     exclusively; never above {@code touchedAt}
 */
public record InodeRow(
        Attributes attributes,
        int volume,
        InodeId parent,
        long nextPosition,
        long trimBound,
        int xattrBits,
        int xattrBytes,
        byte[] target,
        boolean linkable,
        long touchedAt,
        long writtenAt) {
    /** Bit for system.posix_acl_access. */
    public static final int ACCESS_ACL = 1;

    /** Bit for system.posix_acl_default. */
    public static final int DEFAULT_ACL = 2;

    /** Bit for security.capability. */
    public static final int CAPABILITY = 4;

    /**
     * Bit for a row whose links and attributes are in the usage sums. Rows of release 0.1.0 get it
     * when they grow by a file.
     */
    public static final int EXTRAS_COUNTED = 8;

    /** Target of all inodes that are no symlinks. */
    public static final byte[] NO_TARGET = {};

    /** An inode that no suspension concerns. */
    public InodeRow(
            Attributes attributes,
            int volume,
            InodeId parent,
            long nextPosition,
            long trimBound,
            int xattrBits,
            int xattrBytes,
            byte[] target,
            boolean linkable) {
        this(
                attributes,
                volume,
                parent,
                nextPosition,
                trimBound,
                xattrBits,
                xattrBytes,
                target,
                linkable,
                0,
                0);
    }

    public InodeId id() {
        return attributes.inode();
    }

    public boolean isDirectory() {
        return attributes.isDirectory();
    }

    public boolean hasXattrBit(int bit) {
        return (xattrBits & bit) != 0;
    }

    /** This row with {@link #EXTRAS_COUNTED}. */
    public InodeRow withExtrasCounted() {
        return new InodeRow(
                attributes,
                volume,
                parent,
                nextPosition,
                trimBound,
                xattrBits | EXTRAS_COUNTED,
                xattrBytes,
                target,
                linkable,
                touchedAt,
                writtenAt);
    }

    public boolean hasFlag(int flag) {
        return (attributes.flags() & flag) != 0;
    }
}
