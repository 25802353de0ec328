package org.keelfs.client.api;

import java.nio.ByteBuffer;
import java.util.List;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;

/**
 * Passes each operation on to another file system. A decorator overrides the operations that it
 * changes.
 */
public abstract class ForwardingFileSystem implements FileSystem {
    protected final FileSystem inner;

    protected ForwardingFileSystem(FileSystem inner) {
        this.inner = inner;
    }

    /**
     * Returns the call to pass to the inner file system, or throws to reject the operation.
     * Operations that close a handle bypass this method, because they must always get through.
     */
    protected Call admit(Call call) {
        return call;
    }

    /** The number by which the inner file system knows an inode. */
    protected InodeId in(InodeId inode) {
        return inode;
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        return inner.lookup(admit(call), in(parent), name);
    }

    @Override
    public long absenceValidNs(InodeId parent, Name name) {
        return inner.absenceValidNs(in(parent), name);
    }

    @Override
    public void forget(InodeId inode, long lookups) {
        inner.forget(in(inode), lookups);
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        return inner.getAttributes(admit(call), in(inode), forSize);
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        return inner.setAttributes(admit(call), in(inode), change);
    }

    @Override
    public void setInodeFlags(Call call, InodeId inode, int flags) {
        inner.setInodeFlags(admit(call), in(inode), flags);
    }

    @Override
    public byte[] readLink(Call call, InodeId inode) {
        return inner.readLink(admit(call), in(inode));
    }

    @Override
    public Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev) {
        return inner.makeNode(admit(call), in(parent), name, mode, rdev);
    }

    @Override
    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
        return inner.makeDirectory(admit(call), in(parent), name, mode);
    }

    @Override
    public Entry symlink(Call call, InodeId parent, Name name, byte[] target) {
        return inner.symlink(admit(call), in(parent), name, target);
    }

    @Override
    public Entry link(Call call, InodeId inode, InodeId newParent, Name newName) {
        return inner.link(admit(call), in(inode), in(newParent), newName);
    }

    @Override
    public void unlink(Call call, InodeId parent, Name name) {
        inner.unlink(admit(call), in(parent), name);
    }

    @Override
    public void removeDirectory(Call call, InodeId parent, Name name) {
        inner.removeDirectory(admit(call), in(parent), name);
    }

    @Override
    public void rename(
            Call call,
            InodeId oldParent,
            Name oldName,
            InodeId newParent,
            Name newName,
            int flags) {
        inner.rename(admit(call), in(oldParent), oldName, in(newParent), newName, flags);
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        return inner.open(admit(call), in(inode), flags);
    }

    @Override
    public Created create(Call call, InodeId parent, Name name, int mode, int flags) {
        return inner.create(admit(call), in(parent), name, mode, flags);
    }

    @Override
    public Created createUnnamed(Call call, InodeId parent, int mode, int flags) {
        return inner.createUnnamed(admit(call), in(parent), mode, flags);
    }

    @Override
    public int read(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer target,
            boolean intoPageCache) {
        return inner.read(admit(call), in(inode), handle, offset, target, intoPageCache);
    }

    @Override
    public int write(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer source,
            int flags,
            boolean killSuidGid,
            boolean fromPageCache) {
        return inner.write(
                admit(call), in(inode), handle, offset, source, flags, killSuidGid, fromPageCache);
    }

    @Override
    public void flush(Call call, InodeId inode, long handle, long lockOwner) {
        inner.flush(call, in(inode), handle, lockOwner);
    }

    @Override
    public void release(
            Call call, InodeId inode, long handle, long lockOwner, boolean unlockFlock) {
        inner.release(call, in(inode), handle, lockOwner, unlockFlock);
    }

    @Override
    public void fsync(Call call, InodeId inode, long handle, boolean dataOnly) {
        inner.fsync(admit(call), in(inode), handle, dataOnly);
    }

    @Override
    public FileLock getLock(Call call, InodeId inode, long handle, long lockOwner, FileLock lock) {
        return inner.getLock(admit(call), in(inode), handle, lockOwner, lock);
    }

    @Override
    public void setLock(
            Call call, InodeId inode, long handle, long lockOwner, FileLock lock, boolean waits) {
        inner.setLock(admit(call), in(inode), handle, lockOwner, lock, waits);
    }

    @Override
    public Opened openDirectory(Call call, InodeId inode, int flags) {
        return inner.openDirectory(admit(call), in(inode), flags);
    }

    @Override
    public void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        inner.readDirectory(admit(call), in(inode), handle, position, plus, sink);
    }

    @Override
    public void releaseDirectory(Call call, InodeId inode, long handle) {
        inner.releaseDirectory(call, in(inode), handle);
    }

    @Override
    public void fsyncDirectory(Call call, InodeId inode, long handle, boolean dataOnly) {
        inner.fsyncDirectory(admit(call), in(inode), handle, dataOnly);
    }

    @Override
    public FileSystemStatistics statfs(Call call, InodeId inode) {
        return inner.statfs(admit(call), in(inode));
    }

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        return inner.getXattr(admit(call), in(inode), name);
    }

    @Override
    public List<Name> listXattrs(Call call, InodeId inode) {
        return inner.listXattrs(admit(call), in(inode));
    }

    @Override
    public void setXattr(
            Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        inner.setXattr(admit(call), in(inode), name, value, flags, killSgid);
    }

    @Override
    public void removeXattr(Call call, InodeId inode, Name name) {
        inner.removeXattr(admit(call), in(inode), name);
    }

    @Override
    public void fallocate(
            Call call, InodeId inode, long handle, int mode, long offset, long length) {
        inner.fallocate(admit(call), in(inode), handle, mode, offset, length);
    }

    @Override
    public long seek(Call call, InodeId inode, long handle, long offset, int whence) {
        return inner.seek(admit(call), in(inode), handle, offset, whence);
    }

    @Override
    public long copyFileRange(
            Call call,
            InodeId source,
            long sourceHandle,
            long sourceOffset,
            InodeId target,
            long targetHandle,
            long targetOffset,
            long length) {
        return inner.copyFileRange(
                admit(call),
                in(source),
                sourceHandle,
                sourceOffset,
                in(target),
                targetHandle,
                targetOffset,
                length);
    }

    @Override
    public void access(Call call, InodeId inode, int mask) {
        inner.access(admit(call), in(inode), mask);
    }

    @Override
    public SessionPrivileges privileges() {
        return inner.privileges();
    }
}
