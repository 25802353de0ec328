package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/** Draws ids of chunks for packs and fragments. Answers the first of them. */
public record DrawIdsTransaction(int count) implements Transaction<Long> {
    @Override
    public Long apply(Tables tables) {
        long first = tables.counter(Counter.CHUNK) + 1;
        tables.addTo(Counter.CHUNK, count);
        return first;
    }
}
