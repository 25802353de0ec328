package org.keelfs.metadata.gc;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;

/**
 * One step that passes usage up a tree that is too deep for one record. Answers whether more is
 * left.
 */
public record PassCarriesTransaction() implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        tables.usage().passCarries();
        return tables.usage().hasCarries();
    }
}
