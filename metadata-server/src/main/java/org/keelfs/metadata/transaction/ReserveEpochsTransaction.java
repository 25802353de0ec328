package org.keelfs.metadata.transaction;

import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;

/** Reserves a range of epoch numbers. The result is the first one. */
public record ReserveEpochsTransaction() implements Transaction<Long> {
    /** Returns an epoch allocator that syncs each range to this log before its first use. */
    public static Epochs epochsOf(MetadataLog log) {
        return new Epochs(() -> log.submitSynced(new ReserveEpochsTransaction()).join());
    }

    @Override
    public Long apply(Tables tables) {
        return Epochs.reserve(tables);
    }
}
