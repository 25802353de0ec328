package org.keelfs.client.transfer;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Xattrs;

/**
 * Applies the owner, mode, timestamps and xattrs of a {@link TreeEntry} to an inode during an
 * import or a restore. It orders the changes so that one does not undo or block another, and sets
 * only what an unprivileged caller may set. Thread-safe.
 */
final class AttributeWriter {
    private static final int SETUID = 04000;
    private static final int SETGID = 02000;

    private final Volume tree;
    private final TransferReport report;
    private final Set<Integer> refusedGroups = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean hasWarned = new AtomicBoolean();

    AttributeWriter(Volume tree, TransferReport report) {
        this.tree = tree;
        this.report = report;
    }

    /**
     * @param keepsOtherXattrs if false, removes the xattrs that the entry lacks, such as an
     *     inherited ACL
     */
    void apply(TreeEntry entry, InodeId inode, boolean keepsOtherXattrs) {
        TreeEntry.Stat wanted = entry.stat();
        Attributes now = tree.attributes(inode);
        // Changing the owner removes security.capability, so it must precede the xattrs. Without
        // xattrs, a single command sets everything.
        boolean chownsLast = tree.isPrivileged() && entry.xattrs().isEmpty();
        if (!chownsLast) {
            now = chown(now, wanted);
        }
        if (writeXattrs(entry, now, keepsOtherXattrs)) {
            now = tree.attributes(inode);
        }
        boolean chowns = chownsLast && (now.uid() != wanted.uid() || now.gid() != wanted.gid());
        int mode = wanted.mode();
        if (!chowns && !now.isDirectory()) {
            // An executable must not run with the privileges of the user who imported it.
            mode &=
                    ~((now.uid() == wanted.uid() ? 0 : SETUID)
                            | (now.gid() == wanted.gid() ? 0 : SETGID));
        }
        boolean hasMode = now.type() != FileType.SYMLINK;
        if (chowns || (hasMode && now.mode() != mode) || now.mtimeNs() != wanted.mtimeNs()) {
            var change =
                    new AttributeChange(
                            hasMode ? mode : null,
                            null,
                            null,
                            null,
                            wanted.atimeNs(),
                            wanted.mtimeNs(),
                            null,
                            0,
                            false);
            var _ =
                    tree.files()
                            .setAttributes(
                                    tree.call(),
                                    inode,
                                    chowns ? change.withOwner(wanted.uid(), wanted.gid()) : change);
        }
    }

    /**
     * Changes owner and group as far as permitted. As with cp(1), an unprivileged caller remains
     * the owner and can set only one of its own groups.
     */
    private Attributes chown(Attributes now, TreeEntry.Stat wanted) {
        Integer uid = tree.isPrivileged() && now.uid() != wanted.uid() ? wanted.uid() : null;
        Integer gid =
                now.gid() != wanted.gid() && !refusedGroups.contains(wanted.gid())
                        ? wanted.gid()
                        : null;
        Attributes after = now;
        try {
            if (uid != null || gid != null) {
                after =
                        tree.files()
                                .setAttributes(
                                        tree.call(), now.inode(), AttributeChange.ofOwner(uid, gid))
                                .attributes();
            }
        } catch (FsException e) {
            if (tree.isPrivileged() || e.errno() != Errno.EPERM) {
                throw e;
            }
            if (!now.isDirectory()) {
                // EPERM on a directory says nothing about the group, because the directory may
                // belong to another user.
                refusedGroups.add(wanted.gid());
            }
        }
        if ((after.uid() != wanted.uid() || after.gid() != wanted.gid())
                && !hasWarned.getAndSet(true)) {
            report.warn(
                    "files of other users and groups become yours: only root can keep their owners");
        }
        return after;
    }

    /** Returns whether anything may have changed. */
    private boolean writeXattrs(TreeEntry entry, Attributes now, boolean keepsOthers) {
        InodeId inode = now.inode();
        List<Name> present = tree.files().listXattrs(tree.call(), inode);
        if (entry.xattrs().isEmpty() && (keepsOthers || present.isEmpty())) {
            return false;
        }
        boolean _ = now.type() != FileType.SYMLINK && tree.grantOwnerAccess(now);
        var names =
                new TreeSet<Name>(
                        Comparator.comparing(Xattrs::isAcl)
                                .thenComparing(Comparator.naturalOrder()));
        // The ACLs come last, because they may remove write permission.
        names.addAll(entry.xattrs().keySet());
        names.addAll(keepsOthers ? List.of() : present);
        names.remove(Xattrs.IMPORT_STATE);
        // The erasure-coding (pack) rules are a setting of the volume, like its quotas.
        names.remove(Xattrs.PACK_RULES);
        for (Name name : names) {
            byte[] value = entry.xattrs().get(name);
            try {
                if (value == null) {
                    tree.files().removeXattr(tree.call(), inode, name);
                } else if (!present.contains(name)
                        || !Arrays.equals(value, tree.files().getXattr(tree.call(), inode, name))) {
                    tree.files().setXattr(tree.call(), inode, name, value, 0, false);
                }
            } catch (FsException e) {
                report.onFailure(entry.path() + ": " + name, e);
            }
        }
        return true;
    }
}
