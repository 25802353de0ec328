package org.keelfs.client.transfer;

import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.DeviceNames;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/**
 * Brings back single files, by clones. Thread-safe.
 *
 * <p>A file that is still the same inode changes in place. Any other file gets its name by a rename
 * when it is complete. The temporary name follows from the final one, so the next run removes what
 * an interrupted run has left.
 */
final class FileRestore {
    /**
     * A larger file whose times do not tell is cloned again. That costs less than to compare its
     * bytes.
     */
    private static final int COMPARED_BYTES_MAX = 1 << 20;

    /** Begins the name of a file that is not complete yet. */
    static final String TEMPORARY_PREFIX = ".keelfs-restore-";

    private final ClientStack client;
    private final Volume tree;
    private final FileSystem files;
    private final Call call;
    private final RestoreOptions order;
    private final AttributeWriter attributes;
    private final FileComparison comparison;

    /** The kept inodes with several names. Each stands for one old file only. */
    private final Set<InodeId> kept = ConcurrentHashMap.newKeySet();

    /** The name that an old file gets. */
    record LiveName(InodeId parent, EntryPath path) {}

    FileRestore(ClientStack client, Volume tree, RestoreOptions order, TransferReport report) {
        this.client = client;
        this.tree = tree;
        this.files = tree.files();
        this.call = tree.call();
        this.order = order;
        this.attributes = new AttributeWriter(tree, report);
        this.comparison = new FileComparison(tree, client.chunkMaps());
    }

    @Nullable Attributes find(LiveName name) {
        return tree.find(name.parent(), name.path().name());
    }

    /** Whether the name still has the inode of then. */
    boolean isSameInode(Attributes old, @Nullable Attributes now) {
        return order.isInPlace() && now != null && now.inode().equals(old.inode().live());
    }

    /** Restores anything but a directory. Returns its live inode. */
    InodeId restore(Attributes old, LiveName name) {
        Attributes now = find(name);
        if (now != null && (now.linkCount() < 2 || claim(old, now))) {
            if (keep(old, now, name.path())) {
                return now.inode();
            }
            kept.remove(now.inode());
        }
        return replace(name, now, temporary -> make(old, name, temporary));
    }

    /**
     * Whether an inode with several names may stand for this old file. An inode of then stands only
     * for itself.
     */
    private boolean claim(Attributes old, Attributes now) {
        boolean isOfOther =
                order.isInPlace() && !isSameInode(old, now) && in(order.from(), now) != null;
        return !isOfOther && kept.add(now.inode());
    }

    /** The same inode in a snapshot, or null. */
    private @Nullable Attributes in(SnapshotValue snapshot, Attributes now) {
        try {
            return tree.attributes(now.inode().inSnapshot(snapshot.getNumber()));
        } catch (FsException e) {
            if (e.errno() == Errno.ENOENT
                    || e.errno() == Errno.ESTALE
                    || e.errno() == Errno.EACCES) {
                return null;
            }
            throw e;
        }
    }

    /** Gives a restored file a further name. */
    void link(InodeId inode, LiveName name) {
        Attributes now = find(name);
        if (now == null) {
            var _ = files.link(call, inode, name.parent(), name.path().name());
        } else if (!now.inode().equals(inode)) {
            var _ =
                    replace(
                            name,
                            now,
                            temporary ->
                                    files.link(call, inode, name.parent(), temporary)
                                            .attributes()
                                            .inode());
        }
    }

    /** Returns false if the file must make way for a new inode. */
    private boolean keep(Attributes old, Attributes now, EntryPath path) {
        boolean sameInode = isSameInode(old, now);
        boolean clones = order.overwrites() && !now.isSharedDevice();
        if (!comparison.hasSameContents(old, now, clones ? COMPARED_BYTES_MAX : Long.MAX_VALUE)) {
            if (sameInode) {
                requireMayOverwrite(now, path);
                overwrite(old, now, path);
            }
            return sameInode;
        }
        // A caller without privileges gets no other owner, so a repetition must not ask for it.
        boolean isOwnCopy =
                !order.overwrites()
                        && !sameInode
                        && (old.uid() != now.uid() || old.gid() != now.gid());
        if (isOwnCopy || comparison.hasSameAttributes(old, now)) {
            return true;
        }
        if (!sameInode && now.linkCount() > 1) {
            return false;
        }
        requireMayOverwrite(now, path);
        setAttributesIfOwner(old, now.inode(), path);
        return true;
    }

    /**
     * Throws unless a name of this file may go. A kept inode has another name, and this restore may
     * have changed it.
     */
    void requireMayRemove(Attributes now, EntryPath path) {
        if (!order.overwrites() || !kept.contains(now.inode())) {
            requireMayOverwrite(now, path);
        }
    }

    /** Throws unless the snapshot for the undo has this file, or the caller does without one. */
    private void requireMayOverwrite(Attributes now, EntryPath path) {
        FsException.require(
                order.overwrites(), Errno.EEXIST, "it exists and differs; --force overwrites it");
        FsException.require(
                !now.isSharedDevice(), Errno.EPERM, "a shared block device is left as it is");
        if (now.isRegular() && path.parent().raw().equals(DeviceNames.DIRECTORY)) {
            List<String> users = client.devices(call).users(now.inode());
            FsException.require(
                    users.isEmpty(),
                    Errno.EPERM,
                    "it is in use by " + String.join(", ", users) + ", and is left as it is");
        }
        if (order.undo() instanceof SnapshotValue undo) {
            Attributes saved = in(undo, now);
            boolean held =
                    saved != null
                            && (now.isDirectory()
                                    || (saved.size() == now.size()
                                            && saved.mtimeNs() == now.mtimeNs()));
            FsException.require(
                    held,
                    Errno.EEXIST,
                    "it has changed since the restore began, and is left as it is");
        }
    }

    private void overwrite(Attributes old, Attributes now, EntryPath path) {
        files.access(call, old.inode(), Modes.READ);
        boolean opened = tree.openUp(now);
        long handle = files.open(call, now.inode(), OpenFlags.WRITE_ONLY).handle();
        try {
            if (!FileComparison.hasSameRights(old, now)) {
                // The old contents must not be open to the present readers.
                setAttributesIfOwner(old, now.inode(), path);
            }
            if (now.size() > old.size()) {
                var _ =
                        files.setAttributes(
                                call, now.inode(), AttributeChange.ofSize(old.size(), handle));
            }
            client.checked().cloneFile(call, old.inode(), now.inode());
        } catch (FsException e) {
            if (opened) {
                tree.chmod(now.inode(), now.mode());
            }
            throw e;
        } finally {
            files.release(call, now.inode(), handle, 0, false);
        }
        setAttributesIfOwner(old, now.inode(), path);
    }

    /**
     * Makes an inode under a temporary name, and renames it. After a failure the present file
     * stays.
     */
    private InodeId replace(LiveName name, @Nullable Attributes now, Function<Name, InodeId> make) {
        if (now != null) {
            requireMayRemove(now, name.path());
        }
        Name temporary =
                Name.of(
                        TEMPORARY_PREFIX
                                + HexFormat.of()
                                        .formatHex(
                                                Sha256.begin().digest(name.path().name().bytes()),
                                                0,
                                                16));
        if (tree.find(name.parent(), temporary) != null) {
            files.unlink(call, name.parent(), temporary);
        }
        try {
            InodeId made = make.apply(temporary);
            Attributes victim = now == null ? null : find(name);
            if (victim != null) {
                requireMayRemove(victim, name.path());
            }
            if (victim != null && victim.isDirectory()) {
                files.removeDirectory(call, name.parent(), name.path().name());
            }
            files.rename(
                    call,
                    name.parent(),
                    temporary,
                    name.parent(),
                    name.path().name(),
                    victim == null ? RenameCommand.NOREPLACE : 0);
            return made;
        } catch (FsException e) {
            try {
                files.unlink(call, name.parent(), temporary);
            } catch (FsException later) {
                e.addSuppressed(later);
            }
            throw e;
        }
    }

    private InodeId make(Attributes old, LiveName name, Name temporary) {
        InodeId made;
        if (old.isRegular()) {
            Created created =
                    files.create(
                            call,
                            name.parent(),
                            temporary,
                            0600,
                            OpenFlags.WRITE_ONLY | OpenFlags.EXCLUSIVE);
            made = created.entry().attributes().inode();
            try {
                client.checked().cloneFile(call, old.inode(), made);
            } finally {
                files.release(call, made, created.opened().handle(), 0, false);
            }
        } else {
            made =
                    (old.type() == FileType.SYMLINK
                                    ? files.symlink(
                                            call,
                                            name.parent(),
                                            temporary,
                                            files.readLink(call, old.inode()))
                                    : files.makeNode(
                                            call,
                                            name.parent(),
                                            temporary,
                                            old.type().modeBits() | 0600,
                                            old.rdev()))
                            .attributes()
                            .inode();
        }
        setAttributes(old, made, name.path());
        return made;
    }

    /** Gives an inode the owner, the mode, the times and the xattrs of an old one. */
    private void setAttributes(Attributes old, InodeId inode, EntryPath path) {
        var stat =
                new TreeEntry.Stat(old.mode(), old.uid(), old.gid(), old.mtimeNs(), old.atimeNs());
        attributes.apply(
                new TreeEntry(
                        path,
                        old.type(),
                        stat,
                        old.rdev(),
                        old.size(),
                        "",
                        null,
                        tree.xattrs(old.inode())),
                inode,
                false);
    }

    /** The same, but the file of another user keeps its attributes, as with cp(1). */
    void setAttributesIfOwner(Attributes old, InodeId inode, EntryPath path) {
        try {
            setAttributes(old, inode, path);
        } catch (FsException e) {
            if (tree.isPrivileged() || e.errno() != Errno.EPERM) {
                throw e;
            }
        }
    }
}
