package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/**
 * Allocates consecutive chunk ids for erasure-coded chunks (packs) and their fragments. The result
 * is the first id.
 */
public record DrawIdsTransaction(int count) implements Transaction<Long> {
    @Override
    public Long apply(Tables tables) {
        long first = tables.counter(Counter.CHUNK) + 1;
        tables.addTo(Counter.CHUNK, count);
        return first;
    }
}
