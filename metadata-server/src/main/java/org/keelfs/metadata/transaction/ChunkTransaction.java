package org.keelfs.metadata.transaction;

import java.util.List;
import java.util.Optional;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;

/** Changes of chunks in one record. Answers each chunk, or nothing where a change came too late. */
public record ChunkTransaction(List<ChunkChange> changes)
        implements Transaction<List<Optional<ChunkRow>>> {
    /** A record with one change. */
    public ChunkTransaction(ChunkChange change) {
        this(List.of(change));
    }

    @Override
    public List<Optional<ChunkRow>> apply(Tables tables) {
        return changes.stream().map(change -> Optional.ofNullable(change.apply(tables))).toList();
    }
}
