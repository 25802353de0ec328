package org.keelfs.client.api;

import java.nio.ByteBuffer;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;

/**
 * The POSIX operations on inodes, which every adapter calls. The interface does not depend on FUSE.
 * Any thread may call the operations at any time, even for inodes that this process never handed
 * out (after a restart, or over NFS), because the nodeid is the inode number.
 *
 * <p>Each operation throws {@link org.keelfs.base.FsException} with the errno from its man page, or
 * {@link WouldBlock} (see {@link Call}). Byte arguments are read or filled before the call returns.
 *
 * <p>With the kernel adapter, the kernel checks permissions against the mode bits
 * (default_permissions). Commands check them again when they change the namespace. The kernel does
 * not know the permissions of an unprivileged session, so the file system checks those itself.
 */
public interface FileSystem {
    /**
     * Looks up a directory entry. It also accepts "." and "..", which exporting by file handle
     * needs.
     */
    Entry lookup(Call call, InodeId parent, Name name);

    /**
     * Returns how long the kernel may cache a negative entry after a lookup failed with ENOENT, in
     * nanoseconds.
     */
    long absenceValidNs(InodeId parent, Name name);

    /** The kernel drops {@code lookups} references to the inode. Never waits, never fails. */
    void forget(InodeId inode, long lookups);

    /** The attributes that stat(2) shows. */
    default CachedAttributes getAttributes(Call call, InodeId inode) {
        return getAttributes(call, inode, false);
    }

    /**
     * The attributes of an inode.
     *
     * @param forSize whether the kernel asks in order to update its own size of an open file, as it
     *     does for lseek(2) and cached reads (FUSE_GETATTR_FH)
     */
    CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize);

    CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change);

    /**
     * FS_IOC_SETFLAGS: sets all of {@link Attributes#flags}. EOPNOTSUPP for flags that are not
     * kept.
     */
    void setInodeFlags(Call call, InodeId inode, int flags);

    byte[] readLink(Call call, InodeId inode);

    /** mknod(2) of any type but directories and symlinks. */
    Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev);

    Entry makeDirectory(Call call, InodeId parent, Name name, int mode);

    Entry symlink(Call call, InodeId parent, Name name, byte[] target);

    Entry link(Call call, InodeId inode, InodeId newParent, Name newName);

    void unlink(Call call, InodeId parent, Name name);

    void removeDirectory(Call call, InodeId parent, Name name);

    /** {@code flags}: RENAME_NOREPLACE 1, RENAME_EXCHANGE 2, RENAME_WHITEOUT 4. */
    void rename(
            Call call, InodeId oldParent, Name oldName, InodeId newParent, Name newName, int flags);

    /** {@code flags}: those of open(2), as Linux numbers them. O_TRUNC truncates here. */
    Opened open(Call call, InodeId inode, int flags);

    Created create(Call call, InodeId parent, Name name, int mode, int flags);

    /** O_TMPFILE in a directory. */
    Created createUnnamed(Call call, InodeId parent, int mode, int flags);

    /**
     * Fills {@code target} from its position, and returns the number of bytes read. This is less
     * than the space remaining in {@code target} only at the end of the file.
     *
     * @param intoPageCache whether the kernel puts the bytes into its page cache, to serve later
     *     reads from it
     */
    int read(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer target,
            boolean intoPageCache);

    /**
     * Writes what remains in {@code source}, and returns the number of bytes written. A write that
     * reaches a quota limit is short, and the next one throws EDQUOT.
     *
     * @param flags the flags of the write request: open flags in effect (O_APPEND 0x400, O_SYNC,
     *     O_DSYNC, O_DIRECT)
     * @param killSuidGid clear setuid and setgid, as WRITE_KILL_SUIDGID requests
     * @param fromPageCache whether this is the write-back of a mapped page (WRITE_CACHE), in which
     *     case the caller is unknown, and a lease recall in progress waits for the write
     */
    int write(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer source,
            int flags,
            boolean killSuidGid,
            boolean fromPageCache);

    /**
     * Runs at each close(2) of a descriptor. Reports known write-back errors, and does not wait.
     */
    void flush(Call call, InodeId inode, long handle, long lockOwner);

    /** The last reference to a handle is gone. */
    void release(Call call, InodeId inode, long handle, long lockOwner, boolean unlockFlock);

    void fsync(Call call, InodeId inode, long handle, boolean dataOnly);

    /**
     * Returns a lock that conflicts with this one (F_GETLK), or a lock of type {@link
     * FileLock.Type#UNLOCK} if there is none.
     *
     * @param lockOwner the kernel's number for the process or open file description
     */
    FileLock getLock(Call call, InodeId inode, long handle, long lockOwner, FileLock lock);

    /**
     * Acquires, converts or releases an fcntl(2), OFD or flock(2) lock. Fails with EAGAIN if
     * another lock conflicts and {@code waits} is not set, and with EDEADLK, ENOLCK and EINTR as in
     * fcntl(2).
     */
    void setLock(
            Call call, InodeId inode, long handle, long lockOwner, FileLock lock, boolean waits);

    Opened openDirectory(Call call, InodeId inode, int flags);

    /**
     * Adds the entries after {@code position} to the sink until it is full. Position 0 starts at
     * the beginning, including "." and "..".
     */
    void readDirectory(
            Call call, InodeId inode, long handle, long position, boolean plus, DirectorySink sink);

    void releaseDirectory(Call call, InodeId inode, long handle);

    void fsyncDirectory(Call call, InodeId inode, long handle, boolean dataOnly);

    FileSystemStatistics statfs(Call call, InodeId inode);

    byte[] getXattr(Call call, InodeId inode, Name name);

    List<Name> listXattrs(Call call, InodeId inode);

    /**
     * {@code flags}: XATTR_CREATE 1, XATTR_REPLACE 2. {@code killSgid}:
     * FUSE_SETXATTR_ACL_KILL_SGID.
     */
    void setXattr(Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid);

    void removeXattr(Call call, InodeId inode, Name name);

    /** {@code mode}: fallocate(2)'s FALLOC_FL bits. */
    void fallocate(Call call, InodeId inode, long handle, int mode, long offset, long length);

    /** {@code whence}: SEEK_DATA 3, SEEK_HOLE 4. */
    long seek(Call call, InodeId inode, long handle, long offset, int whence);

    long copyFileRange(
            Call call,
            InodeId source,
            long sourceHandle,
            long sourceOffset,
            InodeId target,
            long targetHandle,
            long targetOffset,
            long length);

    /**
     * access(2) and chdir(2). The kernel asks only on a mount without default_permissions.
     *
     * @param mask R_OK 4, W_OK 2, X_OK 1
     */
    default void access(Call call, InodeId inode, int mask) {
        throw new FsException(Errno.ENOSYS);
    }

    /**
     * Returns the permissions of the current session. A later session may have different ones.
     * Never blocks.
     */
    default SessionPrivileges privileges() {
        return SessionPrivileges.ROOT;
    }
}
