package org.keelfs.cli.files;

import java.util.Arrays;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Modes;

/**
 * Changes the entries of one group in the ACLs of a tree. Does not follow symbolic links. Used by
 * one thread.
 */
final class TreeAccess {
    private final FileSystem files;
    private final VolumeFiles paths;
    private final Call call;

    /** Computes the new ACL of an inode. */
    private interface AclChange {
        Acl of(Acl before, Attributes inode);
    }

    TreeAccess(VolumeSession session) {
        this.files = session.fileSystem();
        this.paths = session.files();
        this.call = session.call();
    }

    /** The ACL of an inode, or the one that its mode stands for. */
    Acl acl(Attributes inode) {
        Acl acl = read(inode, Acl.ACCESS);
        return acl == null ? Acl.ofMode(inode.mode()) : acl;
    }

    /** The ACL that new entries of a directory inherit, or null. */
    @Nullable Acl defaultAcl(Attributes inode) {
        return inode.isDirectory() ? read(inode, Acl.DEFAULT) : null;
    }

    private @Nullable Acl read(Attributes inode, Name name) {
        try {
            return Acl.decode(files.getXattr(call, inode.inode(), name));
        } catch (FsException e) {
            if (e.errno() != Errno.ENODATA) {
                throw e;
            }
            return null;
        }
    }

    /**
     * Gives a group these permissions. The group may also search directories, and execute what the
     * owner may execute.
     *
     * @param onRefused receives the path of each inode that the caller may not change or list
     */
    void grant(String path, int gid, int permissions, Consumer<String> onRefused) {
        walk(
                path,
                (acl, inode) -> {
                    boolean runs = inode.isDirectory() || (inode.mode() >> 6 & Modes.EXECUTE) != 0;
                    return acl.withGroup(gid, runs ? permissions | Modes.EXECUTE : permissions);
                },
                onRefused);
    }

    /** Removes the entries of a group, or only their write permission. */
    void revoke(String path, int gid, boolean onlyWrite, Consumer<String> onRefused) {
        walk(
                path,
                (acl, _) -> onlyWrite ? acl.withoutWrite(gid) : acl.withoutGroup(gid),
                onRefused);
    }

    /**
     * The first directory above a path that a member of only this group may not search, or null.
     */
    @Nullable String closedParent(String path, int gid) {
        var member = new Caller(SessionPrivileges.NOBODY, gid, new int[0], 0);
        var parent = new StringBuilder("/");
        for (Name name : VolumeFiles.components(path)) {
            Attributes directory = paths.attributes(parent.toString());
            if (!acl(directory).allows(member, directory.gid(), Modes.EXECUTE)) {
                return parent.toString();
            }
            parent.append(name).append('/');
        }
        return null;
    }

    private void walk(String path, AclChange change, Consumer<String> onRefused) {
        Attributes top = paths.attributes(path);
        FsException.require(
                top.type() != FileType.SYMLINK, Errno.EINVAL, path + " is a symbolic link");
        BiConsumer<EntryPath, FsException> onFailure =
                (at, e) -> TreeWalk.skipIfRefused(e, () -> onRefused.accept(at.below(path)));
        TreeWalk walk = paths.volume().walk(top, onFailure);
        while (walk.next() instanceof TreeWalk.Visit(EntryPath at, Attributes entry)) {
            try {
                if (entry.type() != FileType.SYMLINK) {
                    apply(entry, change);
                }
            } catch (FsException e) {
                onFailure.accept(at, e);
            }
        }
        files.fsyncDirectory(call, InodeId.ROOT, 0, false);
    }

    private void apply(Attributes listed, AclChange change) {
        // The mode may have changed since the listing.
        Attributes inode = files.getAttributes(call, listed.inode()).attributes();
        Acl before = acl(inode);
        write(inode, Acl.ACCESS, before, change.of(before, inode));
        if (inode.isDirectory()) {
            Acl inherited = defaultAcl(inode);
            Acl base = inherited == null ? before.withoutNames() : inherited;
            write(inode, Acl.DEFAULT, base, change.of(base, inode));
        }
    }

    private void write(Attributes inode, Name name, Acl before, Acl after) {
        byte[] value = after.encode();
        if (Arrays.equals(before.encode(), value)) {
            return;
        }
        if (name.equals(Acl.DEFAULT) && after.isMinimal()) {
            files.removeXattr(call, inode.inode(), name);
        } else {
            files.setXattr(call, inode.inode(), name, value, 0, false);
        }
    }
}
