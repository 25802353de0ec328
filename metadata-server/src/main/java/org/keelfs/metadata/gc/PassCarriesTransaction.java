package org.keelfs.metadata.gc;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;

/**
 * One step in propagating usage up a directory tree that is too deep for one record. Returns
 * whether more work remains.
 */
public record PassCarriesTransaction() implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        tables.usage().passCarries();
        return tables.usage().hasCarries();
    }
}
