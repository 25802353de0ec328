package org.keelfs.metadata.command;

import org.keelfs.metadata.log.MetadataCommand;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Suspensions;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;

/**
 * Stamps an inode before a session locks it ({@link Suspensions}). Answers whether the inode
 * exists.
 */
public record StampCommand(InodeId inode) implements MetadataCommand<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        InodeRow row = tables.inode(inode);
        if (row != null) {
            var _ = Suspensions.stamp(tables, row);
        }
        return row != null;
    }
}
