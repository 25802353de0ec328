package org.keelfs.metadata.command;

import org.keelfs.metadata.log.MetadataCommand;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/** Draws ids of chunks for packs and fragments. Answers the first of them. */
public record DrawIdsCommand(int count) implements MetadataCommand<Long> {
    @Override
    public Long apply(Tables tables) {
        long first = tables.counter(Counter.CHUNK) + 1;
        tables.addTo(Counter.CHUNK, count);
        return first;
    }
}
