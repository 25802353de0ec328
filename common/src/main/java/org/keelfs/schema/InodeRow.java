package org.keelfs.schema;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * A stored inode. Changes go through {@link org.keelfs.namespace.InodeEdit}, which increments the
 * version.
 *
 * @param attributes what stat(2) shows
 * @param volume number of its volume, which never changes
 * @param parent for a directory, its parent directory (the root is its own parent); otherwise 0
 * @param nextPosition for a directory, the position of its next entry, starting at {@link
 *     EntryRow#FIRST_POSITION}
 * @param trimBound byte offset up to which sectors beyond the file size may hold stale data; they
 *     are erased before the file grows (DESIGN, "Files and chunks", size after a crash)
 * @param xattrBits flags for the extended attributes that the file system itself needs, such as
 *     ACCESS_ACL
 * @param xattrBytes total size of the names and values of all extended attributes
 * @param target the target of a symlink, otherwise empty; must not be modified
 * @param linkable whether it was created by O_TMPFILE and never linked, so that link(2) may give it
 *     a name although its link count is 0
 * @param stamps the session suspensions during which it was changed or locked
 * @param mark set if it is a directory under construction, or a file that was made in one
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
        InodeStamps stamps,
        @Nullable ConstructionMark mark) {
    /** Bit for system.posix_acl_access. */
    public static final int ACCESS_ACL = 1;

    /** Bit for system.posix_acl_default. */
    public static final int DEFAULT_ACL = 2;

    /** Bit for security.capability. */
    public static final int CAPABILITY = 4;

    /**
     * Set if the inode's hard links and extended attributes are included in the usage sums. A row
     * from release 0.1.0 gets this bit when these grow by the equivalent of one file.
     */
    public static final int EXTRAS_COUNTED = 8;

    /**
     * Set if the file has at most as many sectors with data as its attributes say. Otherwise that
     * number is an estimate, which must not be shown ({@link org.keelfs.namespace.SectorCount}).
     */
    public static final int SECTORS_CONFIRMED = 16;

    /** The target of every inode that is not a symlink. */
    public static final byte[] NO_TARGET = {};

    /** Creates an inode that was not touched during any suspension. */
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
                InodeStamps.NONE,
                null);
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
                stamps,
                mark);
    }

    /** This row with another {@link #mark}. */
    public InodeRow withMark(@Nullable ConstructionMark newMark) {
        return new InodeRow(
                attributes,
                volume,
                parent,
                nextPosition,
                trimBound,
                xattrBits,
                xattrBytes,
                target,
                linkable,
                stamps,
                newMark);
    }

    public boolean hasFlag(int flag) {
        return (attributes.flags() & flag) != 0;
    }
}
