package org.keelfs.client.permissions;

import java.util.function.IntUnaryOperator;
import java.util.function.UnaryOperator;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Xattrs;

/**
 * Makes a user's files appear to belong to the local account on that user's own mount. The user's
 * uid and primary gid in the cluster are swapped with the local ones in attributes, in chown(2) and
 * in ACLs. All other ids are unchanged. Thread-safe.
 */
public final class IdMappedFileSystem extends ForwardingFileSystem {
    private record Swap(int local, int cluster) implements IntUnaryOperator {
        @Override
        public int applyAsInt(int id) {
            return id == local ? cluster : id == cluster ? local : id;
        }
    }

    private final Swap users;
    private final Swap groups;
    private final KernelCache kernel;

    /**
     * @param inner the file system of a user's session
     */
    public IdMappedFileSystem(FileSystem inner, int localUid, int localGid, KernelCache kernel) {
        super(inner);
        Caller user = SessionCallers.userRowOf(inner.privileges());
        this.users = new Swap(localUid, user.uid());
        this.groups = new Swap(localGid, user.gid());
        this.kernel = kernel;
    }

    private Attributes swapped(Attributes a) {
        return a.withPrivileges(a.mode(), users.applyAsInt(a.uid()), groups.applyAsInt(a.gid()));
    }

    private Entry swapped(Entry entry) {
        return new Entry(
                swapped(entry.attributes()), entry.entryValidNs(), entry.attributesValidNs());
    }

    private CachedAttributes swapped(CachedAttributes answer) {
        return new CachedAttributes(swapped(answer.attributes()), answer.validNs());
    }

    private Created swapped(Created created) {
        return new Created(swapped(created.entry()), created.opened());
    }

    private byte[] swapped(Name name, byte[] value) {
        Acl acl = Xattrs.isAcl(name) ? Acl.decode(value) : null;
        return acl == null ? value : acl.withIds(users, groups).encode();
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        Integer uid = change.uid();
        Integer gid = change.gid();
        return swapped(
                inner.setAttributes(
                        call,
                        inode,
                        change.withOwner(
                                uid == null ? null : users.applyAsInt(uid),
                                gid == null ? null : groups.applyAsInt(gid))));
    }

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        return swapped(name, inner.getXattr(call, inode, name));
    }

    @Override
    public void setXattr(
            Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        inner.setXattr(call, inode, name, swapped(name, value), flags, killSgid);
        if (name.equals(Acl.ACCESS)) {
            // Without POSIX_ACL the kernel does not know that the mode has changed.
            boolean _ = kernel.invalidateAttributes(inode);
        }
    }

    @Override
    public void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        inner.readDirectory(
                call,
                inode,
                handle,
                position,
                plus,
                sink.mapping(UnaryOperator.identity(), this::swapped));
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        return swapped(inner.lookup(call, parent, name));
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        return swapped(inner.getAttributes(call, inode, forSize));
    }

    @Override
    public Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev) {
        return swapped(inner.makeNode(call, parent, name, mode, rdev));
    }

    @Override
    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
        return swapped(inner.makeDirectory(call, parent, name, mode));
    }

    @Override
    public Entry symlink(Call call, InodeId parent, Name name, byte[] target) {
        return swapped(inner.symlink(call, parent, name, target));
    }

    @Override
    public Entry link(Call call, InodeId inode, InodeId newParent, Name newName) {
        return swapped(inner.link(call, inode, newParent, newName));
    }

    @Override
    public Created create(Call call, InodeId parent, Name name, int mode, int flags) {
        return swapped(inner.create(call, parent, name, mode, flags));
    }

    @Override
    public Created createUnnamed(Call call, InodeId parent, int mode, int flags) {
        return swapped(inner.createUnnamed(call, parent, mode, flags));
    }
}
