package org.keelfs.model;

/**
 * The fields that stat(2) shows of an inode, and the inode's version.
 *
 * @param inode number
 * @param type file type
 * @param mode the low 12 bits of st_mode (permissions, setuid, setgid, sticky)
 * @param uid owner, unsigned 32 bits
 * @param gid group, unsigned 32 bits
 * @param linkCount st_nlink
 * @param rdev device number of a device node, else 0 (Linux's 32-bit encoding of the FUSE protocol)
 * @param size bytes; for a symlink, the length of its target
 * @param allocatedSectors 4 KiB sectors that hold data; st_blocks is eight times this
 * @param atimeNs nanoseconds since 1970, as are the next three
 * @param mtimeNs last change of content
 * @param ctimeNs last change of content or attributes
 * @param btimeNs creation
 * @param flags inode flags of FS_IOC_GETFLAGS (immutable 0x10, append-only 0x20), and {@link
 *     #SHARED_DEVICE}
 * @param version incremented by every change of the inode, which shows the newer of two copies
 * @param snapshot the number of the snapshot that has this inode; 0 for a live inode and for {@code
 *     .snapshots}
 */
public record Attributes(
        InodeId inode,
        FileType type,
        int mode,
        int uid,
        int gid,
        int linkCount,
        int rdev,
        long size,
        long allocatedSectors,
        long atimeNs,
        long mtimeNs,
        long ctimeNs,
        long btimeNs,
        int flags,
        long version,
        int snapshot) {
    /**
     * Flag of a shared block device. Linux reserves this bit (FS_RESERVED_FL), and it is never
     * passed to the kernel.
     */
    public static final int SHARED_DEVICE = 0x80000000;

    /** The attributes of a live inode. */
    public Attributes(
            InodeId inode,
            FileType type,
            int mode,
            int uid,
            int gid,
            int linkCount,
            int rdev,
            long size,
            long allocatedSectors,
            long atimeNs,
            long mtimeNs,
            long ctimeNs,
            long btimeNs,
            int flags,
            long version) {
        this(
                inode,
                type,
                mode,
                uid,
                gid,
                linkCount,
                rdev,
                size,
                allocatedSectors,
                atimeNs,
                mtimeNs,
                ctimeNs,
                btimeNs,
                flags,
                version,
                0);
    }

    /**
     * Tells this inode from earlier ones with the same number, as the generation in a file handle
     * does. It is 0 until the slots of snapshots are reused.
     */
    public int generation() {
        return inode.isInSnapshot() ? (snapshot - 1) / InodeId.SLOT_MAX : 0;
    }

    /**
     * Returns whether this file is a shared block device, which several hosts write under rule R8
     * and no mount may write.
     */
    public boolean isSharedDevice() {
        return (flags & SHARED_DEVICE) != 0;
    }

    public boolean isDirectory() {
        return type == FileType.DIRECTORY;
    }

    public boolean isRegular() {
        return type == FileType.REGULAR;
    }

    /** The whole st_mode: type and permission bits. */
    public int stMode() {
        return type.modeBits() | mode;
    }

    public Attributes withPrivileges(int newMode, int newUid, int newGid) {
        return withOwnership(newMode, newUid, newGid, linkCount, flags);
    }

    /** Returns a copy with another inode number. */
    public Attributes withInode(InodeId number) {
        return new Attributes(
                number,
                type,
                mode,
                uid,
                gid,
                linkCount,
                rdev,
                size,
                allocatedSectors,
                atimeNs,
                mtimeNs,
                ctimeNs,
                btimeNs,
                flags,
                version,
                snapshot);
    }

    public Attributes withLinkCount(int count) {
        return withOwnership(mode, uid, gid, count, flags);
    }

    public Attributes withFlags(int newFlags) {
        return withOwnership(mode, uid, gid, linkCount, newFlags);
    }

    public Attributes withSize(long bytes, long sectors) {
        return withContent(bytes, sectors, atimeNs, mtimeNs, ctimeNs, version);
    }

    public Attributes withTimes(long newAtimeNs, long newMtimeNs, long newCtimeNs) {
        return withContent(size, allocatedSectors, newAtimeNs, newMtimeNs, newCtimeNs, version);
    }

    public Attributes withVersion(long newVersion) {
        return withContent(size, allocatedSectors, atimeNs, mtimeNs, ctimeNs, newVersion);
    }

    private Attributes withOwnership(
            int newMode, int newUid, int newGid, int newLinkCount, int newFlags) {
        return new Attributes(
                inode,
                type,
                newMode,
                newUid,
                newGid,
                newLinkCount,
                rdev,
                size,
                allocatedSectors,
                atimeNs,
                mtimeNs,
                ctimeNs,
                btimeNs,
                newFlags,
                version,
                snapshot);
    }

    private Attributes withContent(
            long newSize,
            long newAllocatedSectors,
            long newAtimeNs,
            long newMtimeNs,
            long newCtimeNs,
            long newVersion) {
        return new Attributes(
                inode,
                type,
                mode,
                uid,
                gid,
                linkCount,
                rdev,
                newSize,
                newAllocatedSectors,
                newAtimeNs,
                newMtimeNs,
                newCtimeNs,
                btimeNs,
                flags,
                newVersion,
                snapshot);
    }
}
