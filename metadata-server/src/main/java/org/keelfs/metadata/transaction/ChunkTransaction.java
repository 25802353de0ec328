package org.keelfs.metadata.transaction;

import java.util.List;
import java.util.Optional;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;

/**
 * Applies several chunk changes in one log record. The result has the chunk's row for each change,
 * or is empty where the change came too late.
 */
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
