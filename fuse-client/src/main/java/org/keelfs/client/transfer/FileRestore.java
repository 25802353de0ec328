package org.keelfs.client.transfer;

import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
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
 * Restores individual files from a snapshot by cloning them. Thread-safe.
 *
 * <p>A file that is still the same inode is changed in place. Any other file is created under a
 * temporary name and renamed when it is complete. The temporary name is derived from the final one,
 * so that the next run removes what an interrupted run left behind. It also contains the time of
 * the snapshot, so that it differs from any such leftover in the snapshot itself.
 */
final class FileRestore {
    /**
     * Largest file whose data is compared when its timestamps are inconclusive. A larger file is
     * cloned again, which is cheaper than comparing it.
     */
    private static final int COMPARED_BYTES_MAX = 1 << 20;

    /** Name prefix of a file that is not yet completely restored. */
    static final String TEMPORARY_PREFIX = ".keelfs-restore-";

    private final ClientStack client;
    private final Volume tree;
    private final FileSystem files;
    private final Call call;
    private final RestoreOptions order;
    private final AttributeWriter attributes;
    private final FileComparison comparison;

    /**
     * Live inodes with several hard links that the restore has kept. Each may represent only one
     * file of the snapshot.
     */
    private final Set<InodeId> kept = ConcurrentHashMap.newKeySet();

    /** The inodes whose flags differ from the snapshot's, for {@link #setFlags}. */
    private final Map<InodeId, TreeEntry> flagged = new ConcurrentHashMap<>();

    /** The live directory entry to which a file of the snapshot is restored. */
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

    /**
     * Returns whether the directory entry still refers to the inode that it had in the snapshot.
     */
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
     * Tries to claim a live inode with several hard links as the restored version of this snapshot
     * file. An inode that exists in the snapshot can represent only itself.
     */
    private boolean claim(Attributes old, Attributes now) {
        boolean isOfOther =
                order.isInPlace() && !isSameInode(old, now) && in(order.from(), now) != null;
        return !isOfOther && kept.add(now.inode());
    }

    /** Returns the attributes that a live inode has in a snapshot, or null. */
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

    /** Adds another hard link to a restored file. */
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

    /**
     * Tries to keep the live inode, updating it if necessary. Returns false if it must be replaced
     * by a new inode.
     */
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
        // An unprivileged caller cannot give a file to another owner, so a repeated restore must
        // not insist on the original owner.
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
     * Throws unless a link to this file may be removed. A kept inode is exempt from the check when
     * overwriting, because it has another link and this restore may have changed it.
     */
    void requireMayRemove(Attributes now, EntryPath path) {
        if (!order.overwrites() || !kept.contains(now.inode())) {
            requireMayOverwrite(now, path);
        }
    }

    /**
     * Throws unless the file may be overwritten. In particular, the undo snapshot, if the caller
     * uses one, must contain the file's current state.
     */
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
            requireUnchanged(
                    saved != null && hasSavedAttributes(saved, now) && hasSavedData(saved, now));
        }
    }

    /**
     * Throws if somebody has changed the permissions or xattrs of a directory since the undo
     * snapshot.
     */
    void requireMayChangeDirectory(Attributes now) {
        if (order.undo() instanceof SnapshotValue undo
                && in(undo, now) instanceof Attributes saved) {
            requireUnchanged(hasSavedAttributes(saved, now));
        }
    }

    /**
     * The ctime alone cannot decide, because the restore itself changes it by renames and links.
     */
    private boolean hasSavedAttributes(Attributes saved, Attributes now) {
        return FileComparison.isUntouched(saved, now)
                || ((now.isDirectory() || saved.mtimeNs() == now.mtimeNs())
                        && FileComparison.hasSamePermissions(saved, now)
                        && comparison.hasSameXattrs(saved, now));
    }

    private boolean hasSavedData(Attributes saved, Attributes now) {
        return now.isDirectory()
                || FileComparison.isUntouched(saved, now)
                || (saved.size() == now.size() && comparison.shareAllChunks(saved, now));
    }

    private static void requireUnchanged(boolean isUnchanged) {
        FsException.require(
                isUnchanged,
                Errno.EEXIST,
                "it has changed since the restore began, and is left as it is");
    }

    private void overwrite(Attributes old, Attributes now, EntryPath path) {
        files.access(call, old.inode(), Modes.READ);
        boolean opened = tree.grantOwnerAccess(now);
        long handle = files.open(call, now.inode(), OpenFlags.WRITE_ONLY).handle();
        try {
            if (!FileComparison.hasSamePermissions(old, now)) {
                // Restore the permissions first, so that the old contents are not exposed to the
                // file's current readers.
                setAttributesIfOwner(old, now.inode(), path);
            }
            Attributes checked = tree.attributes(now.inode());
            if (order.undo() instanceof SnapshotValue undo) {
                requireUnchanged(
                        in(undo, checked) instanceof Attributes saved
                                && hasSavedData(saved, checked));
            }
            client.checked()
                    .replaceContents(
                            call,
                            old.inode(),
                            now.inode(),
                            handle,
                            last ->
                                    requireUnchanged(
                                            last.ctimeNs() == checked.ctimeNs()
                                                    && last.mtimeNs() == checked.mtimeNs()
                                                    && last.size() == checked.size()));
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
     * Creates an inode under a temporary name and renames it into place. After a failure the
     * existing file is unchanged.
     */
    private InodeId replace(LiveName name, @Nullable Attributes now, Function<Name, InodeId> make) {
        if (now != null) {
            requireMayRemove(now, name.path());
        }
        Name temporary =
                Name.of(
                        TEMPORARY_PREFIX
                                + order.from().getCreatedMs() / 1000
                                + "-"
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
            flagged.values().removeIf(entry -> entry.path().equals(name.path()));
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

    /** Copies the owner, mode, timestamps and xattrs of a snapshot file to an inode. */
    private void setAttributes(Attributes old, InodeId inode, EntryPath path) {
        var entry =
                new TreeEntry(
                        path,
                        old.type(),
                        TreeEntry.Stat.of(old),
                        old.rdev(),
                        old.size(),
                        "",
                        null,
                        tree.xattrs(old.inode()));
        boolean flagsDiffer = FileFlags.of(old) != FileFlags.of(tree.attributes(inode));
        attributes.apply(entry, inode, false);
        if (flagsDiffer) {
            flagged.put(inode, entry);
        }
    }

    /** Sets the inode flags, after all other work. */
    void setFlags(TransferReport report) {
        flagged.forEach(
                (inode, entry) ->
                        report.attempt(
                                entry.path(),
                                () ->
                                        FileFlags.set(
                                                tree,
                                                tree.attributes(inode),
                                                entry.stat().flags())));
    }

    /**
     * Copies the attributes of a snapshot file to an inode, except that, as with cp(1), another
     * user's file keeps its attributes if the caller is unprivileged.
     */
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
