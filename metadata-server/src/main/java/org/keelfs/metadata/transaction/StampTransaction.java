package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Suspensions;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;

/**
 * Records the latest suspension epoch on an inode before a session locks it, so that a suspended
 * session can detect the conflict when it resumes ({@link Suspensions}). The result is whether the
 * inode exists.
 *
 * @param exclusive whether the lock also conflicts with shared locks
 */
public record StampTransaction(InodeId inode, boolean exclusive) implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        InodeRow row = tables.inode(inode);
        if (row != null) {
            Suspensions.stampLock(tables, row, exclusive);
        }
        return row != null;
    }
}
