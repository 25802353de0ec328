package org.keelfs.client.activity;

import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.CommandTrail;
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
import org.keelfs.wire.proto.AuditProto.AccessKind;

/**
 * A decorator that records opens, and calls that fail for lack of permission, in the {@link
 * AccessLog}. It wraps all permission checks, so that it sees their failures. Thread-safe.
 */
public final class AuditedFileSystem extends ForwardingFileSystem {
    private final AccessLog log;
    private final UnaryOperator<InodeId> inodeOf;

    /**
     * @param inodeOf translates the kernel's number of an inode to the server's
     */
    public AuditedFileSystem(FileSystem inner, AccessLog log, UnaryOperator<InodeId> inodeOf) {
        super(inner);
        this.log = log;
        this.inodeOf = inodeOf;
    }

    private FsException noted(
            FsException failure, AccessKind kind, Call call, InodeId inode, @Nullable Name name) {
        int errno = failure.errno().number();
        if (CommandTrail.isRefusal(errno)) {
            log.add(kind, call.caller().uid(), inodeOf.apply(inode), name, errno);
        }
        return failure;
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        AccessKind kind =
                OpenFlags.writes(flags) ? AccessKind.ACCESS_OPEN_WRITE : AccessKind.ACCESS_OPEN;
        try {
            Opened opened = inner.open(call, inode, flags);
            log.add(kind, call.caller().uid(), inodeOf.apply(inode), null, 0);
            return opened;
        } catch (FsException e) {
            throw noted(e, kind, call, inode, null);
        }
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        try {
            return inner.lookup(call, parent, name);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_LOOKUP, call, parent, name);
        }
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        try {
            return inner.setAttributes(call, inode, change);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_SET_ATTRIBUTES, call, inode, null);
        }
    }

    @Override
    public void setInodeFlags(Call call, InodeId inode, int flags) {
        try {
            inner.setInodeFlags(call, inode, flags);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_SET_ATTRIBUTES, call, inode, null);
        }
    }

    @Override
    public Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev) {
        try {
            return inner.makeNode(call, parent, name, mode, rdev);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_CREATE, call, parent, name);
        }
    }

    @Override
    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
        try {
            return inner.makeDirectory(call, parent, name, mode);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_CREATE, call, parent, name);
        }
    }

    @Override
    public Entry symlink(Call call, InodeId parent, Name name, byte[] target) {
        try {
            return inner.symlink(call, parent, name, target);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_CREATE, call, parent, name);
        }
    }

    @Override
    public Created create(Call call, InodeId parent, Name name, int mode, int flags) {
        try {
            return inner.create(call, parent, name, mode, flags);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_CREATE, call, parent, name);
        }
    }

    @Override
    public Created createUnnamed(Call call, InodeId parent, int mode, int flags) {
        try {
            return inner.createUnnamed(call, parent, mode, flags);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_CREATE, call, parent, null);
        }
    }

    @Override
    public Entry link(Call call, InodeId inode, InodeId newParent, Name newName) {
        try {
            return inner.link(call, inode, newParent, newName);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_LINK, call, inode, null);
        }
    }

    @Override
    public void unlink(Call call, InodeId parent, Name name) {
        try {
            inner.unlink(call, parent, name);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_REMOVE, call, parent, name);
        }
    }

    @Override
    public void removeDirectory(Call call, InodeId parent, Name name) {
        try {
            inner.removeDirectory(call, parent, name);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_REMOVE, call, parent, name);
        }
    }

    @Override
    public void rename(
            Call call,
            InodeId oldParent,
            Name oldName,
            InodeId newParent,
            Name newName,
            int flags) {
        try {
            inner.rename(call, oldParent, oldName, newParent, newName, flags);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_RENAME, call, oldParent, oldName);
        }
    }

    @Override
    public Opened openDirectory(Call call, InodeId inode, int flags) {
        try {
            return inner.openDirectory(call, inode, flags);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_LIST, call, inode, null);
        }
    }

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        try {
            return inner.getXattr(call, inode, name);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_GET_XATTR, call, inode, null);
        }
    }

    @Override
    public void setXattr(
            Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        try {
            inner.setXattr(call, inode, name, value, flags, killSgid);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_SET_XATTR, call, inode, null);
        }
    }

    @Override
    public void removeXattr(Call call, InodeId inode, Name name) {
        try {
            inner.removeXattr(call, inode, name);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_SET_XATTR, call, inode, null);
        }
    }

    @Override
    public void access(Call call, InodeId inode, int mask) {
        try {
            inner.access(call, inode, mask);
        } catch (FsException e) {
            throw noted(e, AccessKind.ACCESS_ACCESS, call, inode, null);
        }
    }
}
