package org.keelfs.metadata.transaction;

import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;

/** Reserves a range of epochs, and answers the first one. */
public record ReserveEpochsTransaction() implements Transaction<Long> {
    /** Epochs whose ranges are synced into this log before their first use. */
    public static Epochs epochsOf(MetadataLog log) {
        return new Epochs(() -> log.submitSynced(new ReserveEpochsTransaction()).join());
    }

    @Override
    public Long apply(Tables tables) {
        return Epochs.reserve(tables);
    }
}
