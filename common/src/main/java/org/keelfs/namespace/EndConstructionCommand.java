package org.keelfs.namespace;

import java.util.function.Consumer;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ConstructionMark;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * Clears the session's {@link ConstructionMark} on a directory, if it has one. It changes no
 * attribute, so it needs no lease and never fails.
 */
public record EndConstructionCommand(InodeId directory) implements NamespaceCommand<Boolean> {
    @Override
    public Boolean check(NamespaceTables tables, Origin origin) {
        return true;
    }

    @Override
    public CommandOutcome apply(Boolean plan, NamespaceTables tables, Origin origin) {
        if (!directory.isInSnapshot()
                && tables.inode(directory) instanceof InodeRow row
                && row.isDirectory()
                && ConstructionRules.isBuiltBy(row, origin.session())) {
            tables.putInode(row.withMark(null));
        }
        return CommandOutcome.DONE;
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {}
}
