package org.keelfs.metadata.join;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/** Records whether the cluster is meant to have only one metadata server. */
record SingleMetadataTransaction(boolean chosen) implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        tables.putCounter(Counter.SINGLE_METADATA, chosen ? 1 : 0);
        return chosen;
    }
}
