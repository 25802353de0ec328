package org.keelfs.client.permissions;

import java.util.function.UnaryOperator;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Modes;

/**
 * Refuses changes to snapshots with EROFS, and reserves the name {@code .snapshots} in the root
 * directory. Writes need no check here, because they require a writable handle, which a file in a
 * snapshot never gets. The server performs these checks too. Thread-safe.
 */
public final class ReadOnlySnapshots extends ForwardingFileSystem {
    private final UnaryOperator<InodeId> inodeOf;

    /**
     * @param inodeOf translates the kernel's inode number to the server's
     */
    public ReadOnlySnapshots(FileSystem inner, UnaryOperator<InodeId> inodeOf) {
        super(inner);
        this.inodeOf = inodeOf;
    }

    private static void requireLive(InodeId inode) {
        FsException.require(!inode.isInSnapshot(), Errno.EROFS, "a snapshot is read-only");
    }

    private void requireFree(InodeId parent, Name name, Errno ifReserved) {
        requireLive(parent);
        FsException.require(
                !name.equals(Name.SNAPSHOTS)
                        || !inodeOf.apply(parent).equals(inodeOf.apply(InodeId.ROOT)),
                ifReserved,
                "this name belongs to the snapshots");
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        requireLive(inode);
        return inner.setAttributes(call, inode, change);
    }

    @Override
    public void setInodeFlags(Call call, InodeId inode, int flags) {
        requireLive(inode);
        inner.setInodeFlags(call, inode, flags);
    }

    @Override
    public Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev) {
        requireFree(parent, name, Errno.EEXIST);
        return inner.makeNode(call, parent, name, mode, rdev);
    }

    @Override
    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
        requireFree(parent, name, Errno.EEXIST);
        return inner.makeDirectory(call, parent, name, mode);
    }

    @Override
    public Entry symlink(Call call, InodeId parent, Name name, byte[] target) {
        requireFree(parent, name, Errno.EEXIST);
        return inner.symlink(call, parent, name, target);
    }

    @Override
    public Entry link(Call call, InodeId inode, InodeId newParent, Name newName) {
        requireFree(newParent, newName, Errno.EEXIST);
        FsException.require(
                !inode.isInSnapshot(), Errno.EXDEV, "a file of a snapshot gets no other name");
        return inner.link(call, inode, newParent, newName);
    }

    @Override
    public void unlink(Call call, InodeId parent, Name name) {
        requireFree(parent, name, Errno.EROFS);
        inner.unlink(call, parent, name);
    }

    @Override
    public void removeDirectory(Call call, InodeId parent, Name name) {
        requireFree(parent, name, Errno.EROFS);
        inner.removeDirectory(call, parent, name);
    }

    @Override
    public void rename(
            Call call,
            InodeId oldParent,
            Name oldName,
            InodeId newParent,
            Name newName,
            int flags) {
        requireFree(oldParent, oldName, Errno.EROFS);
        requireFree(newParent, newName, Errno.EROFS);
        inner.rename(call, oldParent, oldName, newParent, newName, flags);
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        FsException.require(!inode.isSnapshotDirectory(), Errno.EISDIR, "is a directory");
        if (OpenFlags.writes(flags) || (flags & OpenFlags.TRUNCATE) != 0) {
            requireLive(inode);
        }
        return inner.open(call, inode, flags);
    }

    @Override
    public Created create(Call call, InodeId parent, Name name, int mode, int flags) {
        requireFree(parent, name, Errno.EEXIST);
        return inner.create(call, parent, name, mode, flags);
    }

    @Override
    public Created createUnnamed(Call call, InodeId parent, int mode, int flags) {
        requireLive(parent);
        return inner.createUnnamed(call, parent, mode, flags);
    }

    @Override
    public void setXattr(
            Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        requireLive(inode);
        inner.setXattr(call, inode, name, value, flags, killSgid);
    }

    @Override
    public void removeXattr(Call call, InodeId inode, Name name) {
        requireLive(inode);
        inner.removeXattr(call, inode, name);
    }

    @Override
    public void access(Call call, InodeId inode, int mask) {
        if ((mask & Modes.WRITE) != 0) {
            requireLive(inode);
        }
        inner.access(call, inode, mask);
    }
}
