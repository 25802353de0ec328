package org.keelfs.namespace;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * renameat2(2). The checks run in the order of do_renameat2 and vfs_rename in fs/namei.c.
 *
 * @param oldParent directory of the old name
 * @param oldName entry to move
 * @param newParent directory of the new name
 * @param newName the new name; an existing entry is replaced
 * @param flags RENAME_NOREPLACE 1, RENAME_EXCHANGE 2, RENAME_WHITEOUT 4
 * @param lookedUp the inode that the mount found under the new name, or newParent if the name was
 *     free. Any other regular file that loses its last link is pinned for the session. If null,
 *     nothing is pinned
 */
public record RenameCommand(
        InodeId oldParent,
        Name oldName,
        InodeId newParent,
        Name newName,
        int flags,
        @Nullable InodeId lookedUp)
        implements NamespaceCommand<RenameCommand.Plan> {
    /** RENAME_NOREPLACE of linux/fs.h: EEXIST when the new name exists. */
    public static final int NOREPLACE = 1;

    /** RENAME_EXCHANGE of linux/fs.h: both names exist and are exchanged. */
    public static final int EXCHANGE = 2;

    /**
     * RENAME_WHITEOUT of linux/fs.h: a character device 0/0 takes the old name. This device tells
     * overlayfs that a file of the lower layer is deleted.
     */
    public static final int WHITEOUT = 4;

    /**
     * Maximum number of ancestors that the loop check visits: twice the depth that PATH_MAX allows.
     */
    private static final int DEPTH_MAX = 4_096;

    /** A command that pins nothing. */
    public RenameCommand(
            InodeId oldParent, Name oldName, InodeId newParent, Name newName, int flags) {
        this(oldParent, oldName, newParent, newName, flags, null);
    }

    /**
     * The rows that apply needs.
     *
     * @param target entry and inode at the new name, or null
     */
    public record Plan(
            InodeRow oldParent, InodeRow newParent, Found source, @Nullable Found target) {}

    /** An entry and its inode. */
    public record Found(EntryRow entry, InodeRow inode) {}

    @Override
    public Plan check(NamespaceTables tables, Origin origin) {
        boolean exchange = flags == EXCHANGE;
        boolean noReplace = (flags & NOREPLACE) != 0;
        if ((flags & ~(NOREPLACE | WHITEOUT)) != 0 && !exchange) {
            throw new FsException(Errno.EINVAL, "unknown flags of renameat2");
        }
        InodeRow from = NamespaceReads.directory(tables, origin.volume(), oldParent);
        InodeRow to = NamespaceReads.directory(tables, origin.volume(), newParent);
        if (NamespaceReads.isSelfOrParent(oldName)) {
            throw new FsException(Errno.EBUSY, "'.' and '..' cannot be renamed");
        }
        if (NamespaceReads.isSelfOrParent(newName)) {
            throw new FsException(
                    noReplace ? Errno.EEXIST : Errno.EBUSY, "'.' and '..' cannot be replaced");
        }
        Found source = find(tables, from, oldName, origin.caller());
        if (source == null) {
            throw new FsException(Errno.ENOENT, "the old name does not exist");
        }
        Found target = find(tables, to, newName, origin.caller());
        if (target != null && noReplace) {
            throw new FsException(Errno.EEXIST, "the new name exists");
        }
        if (target == null && exchange) {
            throw new FsException(Errno.ENOENT, "the new name does not exist");
        }
        requireNoLoop(tables, source.inode, target == null ? null : target.inode);
        Plan plan = new Plan(from, to, source, target);
        if (target == null || !target.inode.id().equals(source.inode.id())) {
            requirePermitted(tables, plan, origin.caller());
        }
        return plan;
    }

    private static @Nullable Found find(
            NamespaceTables tables, InodeRow directory, Name name, Caller caller) {
        EntryRow entry = NamespaceReads.find(tables, directory, name, caller);
        return entry == null ? null : new Found(entry, NamespaceReads.named(tables, entry));
    }

    /** A directory cannot move below itself, nor replace a directory above it. */
    private void requireNoLoop(NamespaceTables tables, InodeRow source, @Nullable InodeRow target) {
        if (oldParent.equals(newParent)) {
            return;
        }
        if (source.isDirectory() && isSelfOrAncestor(tables, source.id(), newParent)) {
            throw new FsException(Errno.EINVAL, "a directory cannot move below itself");
        }
        if (target != null
                && target.isDirectory()
                && isSelfOrAncestor(tables, target.id(), oldParent)) {
            throw new FsException(
                    flags == EXCHANGE ? Errno.EINVAL : Errno.ENOTEMPTY,
                    "the new name is a directory above the old one");
        }
    }

    private static boolean isSelfOrAncestor(
            NamespaceTables tables, InodeId ancestor, InodeId directory) {
        InodeId at = directory;
        for (int depth = 0; !at.equals(ancestor); depth++) {
            FsException.require(depth <= DEPTH_MAX, Errno.ELOOP, "the directory lies too deep");
            InodeRow row = tables.inode(at);
            if (row == null || row.parent().equals(at)) {
                return false;
            }
            at = row.parent();
        }
        return true;
    }

    private void requirePermitted(NamespaceTables tables, Plan plan, Caller caller) {
        InodeRow moved = plan.source.inode;
        InodeRow target = plan.target == null ? null : plan.target.inode;
        boolean exchange = flags == EXCHANGE;
        Permissions.requireMayDelete(tables, plan.oldParent, moved, moved.isDirectory(), caller);
        if (target == null) {
            Permissions.requireMayCreate(tables, plan.newParent, caller);
        } else {
            boolean asDirectory = exchange ? target.isDirectory() : moved.isDirectory();
            Permissions.requireMayDelete(tables, plan.newParent, target, asDirectory, caller);
        }
        if (!oldParent.equals(newParent)) {
            requireMayChangeParent(tables, moved, caller);
            if (exchange && target != null) {
                requireMayChangeParent(tables, target, caller);
            }
            boolean gainsDirectory =
                    moved.isDirectory() && (target == null || !target.isDirectory());
            boolean losesDirectory =
                    exchange && target != null && target.isDirectory() && !moved.isDirectory();
            if ((gainsDirectory && isFull(plan.newParent))
                    || (losesDirectory && isFull(plan.oldParent))) {
                throw new FsException(Errno.EMLINK, "the directory has too many subdirectories");
            }
        }
        if (!exchange
                && target != null
                && target.isDirectory()
                && !tables.entriesAfter(target.id(), 0, 1).isEmpty()) {
            throw new FsException(Errno.ENOTEMPTY, "the directory at the new name is not empty");
        }
    }

    /** A directory that moves gets another "..", so the caller must be able to write to it. */
    private static void requireMayChangeParent(
            NamespaceTables tables, InodeRow moved, Caller caller) {
        if (moved.isDirectory()) {
            Permissions.require(tables, moved, caller, Modes.WRITE);
        }
    }

    private static boolean isFull(InodeRow directory) {
        return directory.attributes().linkCount() >= CreateCommand.LINK_COUNT_MAX;
    }

    @Override
    public CommandOutcome apply(Plan plan, NamespaceTables tables, Origin origin) {
        if (plan.target != null && plan.target.inode.id().equals(plan.source.inode.id())) {
            return unchanged(plan);
        }
        InodeEdit to = InodeEdit.of(plan.newParent).contentChanged(origin.timeNs());
        InodeEdit from =
                oldParent.equals(newParent)
                        ? to
                        : InodeEdit.of(plan.oldParent).contentChanged(origin.timeNs());
        if (flags == EXCHANGE && plan.target != null) {
            return exchange(plan, plan.target, from, to, tables, origin.timeNs());
        }
        CommandOutcome moved = move(plan, from, to, tables, origin);
        return (flags & WHITEOUT) == 0 ? moved : whiteOut(moved, tables, origin);
    }

    private CommandOutcome whiteOut(CommandOutcome moved, NamespaceTables tables, Origin origin) {
        int mode = FileType.CHARACTER_DEVICE.modeBits();
        var create = CreateCommand.of(oldParent, oldName, mode);
        InodeRow directory = NamespaceReads.directory(tables, origin.volume(), oldParent);
        Attributes changed = create.apply(directory, tables, origin).parent();
        boolean oneParent = oldParent.equals(newParent);
        return new CommandOutcome(
                null,
                moved.inode(),
                oneParent ? changed : moved.parent(),
                oneParent ? null : changed,
                moved.moved(),
                moved.entryPosition(),
                moved.unlinked());
    }

    /** Both names are links of one inode: rename(2) then does nothing and succeeds. */
    private CommandOutcome unchanged(Plan plan) {
        return new CommandOutcome(
                null,
                null,
                plan.newParent.attributes(),
                oldParent.equals(newParent) ? null : plan.oldParent.attributes(),
                plan.source.inode.attributes(),
                plan.source.entry.position(),
                null);
    }

    private CommandOutcome move(
            Plan plan, InodeEdit from, InodeEdit to, NamespaceTables tables, Origin origin) {
        long timeNs = origin.timeNs();
        tables.deleteEntry(oldParent, plan.source.entry);
        InodeRow victim = null;
        long position;
        if (plan.target != null) {
            // The name keeps its position, so a reader of the directory sees it once.
            position = plan.target.entry.position();
            victim = UnlinkCommand.removeLink(tables, plan.target.inode, timeNs);
            if (victim.isDirectory()) {
                to.addLinks(-1);
            }
            if (Orphans.removeOrPin(tables, victim, lookedUp, origin.session())) {
                victim = null;
            }
        } else {
            position = to.nextPosition++;
        }
        InodeRow moved =
                place(
                        plan.source.inode,
                        plan.oldParent,
                        plan.newParent,
                        newName,
                        position,
                        tables,
                        timeNs);
        if (moved.isDirectory()) {
            from.addLinks(-1);
            to.addLinks(1);
        }
        InodeId unlinked = plan.target == null ? null : plan.target.inode.id();
        return outcome(victim, unlinked, from, to, moved, position, tables);
    }

    private CommandOutcome exchange(
            Plan plan,
            Found target,
            InodeEdit from,
            InodeEdit to,
            NamespaceTables tables,
            long timeNs) {
        long oldPosition = plan.source.entry.position();
        long newPosition = target.entry.position();
        InodeRow moved =
                place(
                        plan.source.inode,
                        plan.oldParent,
                        plan.newParent,
                        newName,
                        newPosition,
                        tables,
                        timeNs);
        InodeRow other =
                place(
                        target.inode,
                        plan.newParent,
                        plan.oldParent,
                        oldName,
                        oldPosition,
                        tables,
                        timeNs);
        int gained = (moved.isDirectory() ? 1 : 0) - (other.isDirectory() ? 1 : 0);
        from.addLinks(-gained);
        to.addLinks(gained);
        return outcome(other, null, from, to, moved, newPosition, tables);
    }

    private static InodeRow place(
            InodeRow inode,
            InodeRow from,
            InodeRow to,
            Name name,
            long position,
            NamespaceTables tables,
            long timeNs) {
        tables.putEntry(
                to.id(), new EntryRow(name, inode.id(), inode.attributes().type(), position));
        InodeRow moved = inode.withMark(ConstructionRules.afterMove(inode, from, to));
        InodeEdit edit = InodeEdit.of(moved).attributesChanged(timeNs);
        if (inode.isDirectory()) {
            edit.parent = to.id();
        }
        return edit.putKeepingContents(tables);
    }

    private CommandOutcome outcome(
            @Nullable InodeRow other,
            @Nullable InodeId unlinked,
            InodeEdit from,
            InodeEdit to,
            InodeRow moved,
            long position,
            NamespaceTables tables) {
        boolean oneParent = oldParent.equals(newParent);
        return new CommandOutcome(
                null,
                other == null ? null : other.attributes(),
                to.put(tables).attributes(),
                oneParent ? null : from.put(tables).attributes(),
                moved.attributes(),
                position,
                unlinked);
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(oldParent);
        if (!newParent.equals(oldParent)) {
            action.accept(newParent);
        }
        EntryRow source = tables.entry(oldParent, oldName);
        EntryRow target = tables.entry(newParent, newName);
        if (source != null) {
            action.accept(source.inode());
        }
        if (target != null) {
            action.accept(target.inode());
        }
    }
}
