package org.keelfs.metadata.gc;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Removals;
import org.keelfs.schema.Tables;

/**
 * One step of the removals of inodes above this one. Returns where the next step continues.
 *
 * @param rowsMax rows that the step reads
 */
public record RemovalTransaction(InodeId after, int rowsMax) implements Transaction<InodeId> {
    @Override
    public InodeId apply(Tables tables) {
        return Removals.step(tables, after, rowsMax);
    }
}
