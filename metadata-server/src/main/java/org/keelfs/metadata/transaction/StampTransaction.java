package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Suspensions;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;

/**
 * Stamps an inode before a session locks it ({@link Suspensions}). Answers whether the inode
 * exists.
 *
 * @param exclusive whether the lock conflicts with shared locks too
 */
public record StampTransaction(InodeId inode, boolean exclusive) implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        InodeRow row = tables.inode(inode);
        if (row != null) {
            var _ = Suspensions.stamp(tables, row, exclusive);
        }
        return row != null;
    }
}
