package org.keelfs.namespace;

import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * link(2).
 *
 * @param inode gets another name
 * @param parent directory of the new name
 * @param name the new name
 */
public record LinkCommand(InodeId inode, InodeId parent, Name name)
        implements NamespaceCommand<LinkCommand.Plan> {
    /** The rows that apply needs. */
    public record Plan(InodeRow inode, InodeRow parent) {}

    @Override
    public Plan check(NamespaceTables tables, Origin origin) {
        InodeRow row = NamespaceReads.inode(tables, origin.volume(), inode);
        InodeRow directory = NamespaceReads.directory(tables, origin.volume(), parent);
        if (NamespaceReads.isSelfOrParent(name)
                || NamespaceReads.find(tables, directory, name, origin.caller()) != null) {
            throw new FsException(Errno.EEXIST, "the new name exists");
        }
        Permissions.requireMayCreate(tables, directory, origin.caller());
        if (row.hasFlag(InodeEdit.APPEND_ONLY | InodeEdit.IMMUTABLE) || row.isDirectory()) {
            throw new FsException(
                    Errno.EPERM, "directories, append-only and immutable files take no links");
        }
        if (row.attributes().linkCount() == 0 && !row.linkable()) {
            throw new FsException(Errno.ENOENT, "the file has no name left to link");
        }
        if (row.attributes().linkCount() >= CreateCommand.LINK_COUNT_MAX) {
            throw new FsException(Errno.EMLINK, "the file has too many links");
        }
        return new Plan(row, directory);
    }

    @Override
    public CommandOutcome apply(Plan plan, NamespaceTables tables, Origin origin) {
        InodeRow file = plan.inode.withMark(ConstructionRules.afterLink(plan.inode, plan.parent));
        InodeEdit linked = InodeEdit.of(file).addLinks(1).attributesChanged(origin.timeNs());
        linked.linkable = false;

        InodeEdit directory = InodeEdit.of(plan.parent).contentChanged(origin.timeNs());
        long position = directory.nextPosition++;
        tables.putEntry(
                parent, new EntryRow(name, inode, plan.inode.attributes().type(), position));
        return new CommandOutcome(
                null,
                linked.putKeepingContents(tables).attributes(),
                directory.put(tables).attributes(),
                null,
                null,
                position,
                null);
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(inode);
        action.accept(parent);
    }
}
