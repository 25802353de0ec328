package org.keelfs.namespace;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * unlink(2) and rmdir(2).
 *
 * @param parent directory
 * @param name of the entry to remove
 * @param directory true for rmdir
 * @param lookedUp the inode that the mount found under the name. Any other regular file that loses
 *     its last link is pinned for the session. If null, nothing is pinned
 */
public record UnlinkCommand(
        InodeId parent, Name name, boolean directory, @Nullable InodeId lookedUp)
        implements NamespaceCommand<UnlinkCommand.Plan> {
    /** A command that pins nothing. */
    public UnlinkCommand(InodeId parent, Name name, boolean directory) {
        this(parent, name, directory, null);
    }

    /** The rows that apply needs. */
    public record Plan(InodeRow parent, EntryRow entry, InodeRow victim) {}

    @Override
    public Plan check(NamespaceTables tables, Origin origin) {
        InodeRow holder = NamespaceReads.directory(tables, origin.volume(), parent);
        if (NamespaceReads.isSelfOrParent(name)) {
            throw new FsException(specialNameErrno(), "'.' and '..' cannot be removed");
        }
        EntryRow entry = NamespaceReads.find(tables, holder, name, origin.caller());
        if (entry == null) {
            throw new FsException(Errno.ENOENT, "the name does not exist");
        }
        InodeRow victim = NamespaceReads.named(tables, entry);
        Permissions.requireMayDelete(tables, holder, victim, directory, origin.caller());
        if (directory && !tables.entriesAfter(victim.id(), 0, 1).isEmpty()) {
            throw new FsException(Errno.ENOTEMPTY, "the directory is not empty");
        }
        return new Plan(holder, entry, victim);
    }

    private Errno specialNameErrno() {
        if (!directory) {
            return Errno.EISDIR;
        }
        return NamespaceReads.isSelf(name) ? Errno.EINVAL : Errno.ENOTEMPTY;
    }

    @Override
    public CommandOutcome apply(Plan plan, NamespaceTables tables, Origin origin) {
        tables.deleteEntry(parent, plan.entry);
        InodeEdit holder = InodeEdit.of(plan.parent).contentChanged(origin.timeNs());
        if (directory) {
            holder.addLinks(-1);
        }
        InodeRow victim = removeLink(tables, plan.victim, origin.timeNs());
        boolean gone = Orphans.removeOrPin(tables, victim, lookedUp, origin.session());
        return new CommandOutcome(
                null,
                gone ? null : victim.attributes(),
                holder.put(tables).attributes(),
                null,
                null,
                0,
                victim.id());
    }

    /** Removes one link of a file, or all links of an empty directory. */
    static InodeRow removeLink(NamespaceTables tables, InodeRow victim, long timeNs) {
        InodeEdit edit = InodeEdit.of(victim).attributesChanged(timeNs);
        edit.addLinks(victim.isDirectory() ? -victim.attributes().linkCount() : -1);
        return edit.putKeepingContents(tables);
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(parent);
        EntryRow entry = tables.entry(parent, name);
        if (entry != null) {
            action.accept(entry.inode());
        }
    }
}
