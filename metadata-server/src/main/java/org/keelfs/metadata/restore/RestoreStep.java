package org.keelfs.metadata.restore;

import java.util.List;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.users.Reduction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.BackupProto.BackupState;

/** The small commands that belong to a restore. Each returns whether it has changed something. */
public sealed interface RestoreStep extends Transaction<Boolean> {
    /**
     * Skips chunk ids at each start, because no mark reveals the ids that were allocated after the
     * last heartbeat.
     */
    record SkipChunkIds() implements RestoreStep {
        private static final long SKIPPED = 1 << 20;

        @Override
        public Boolean apply(Tables tables) {
            tables.addTo(Counter.CHUNK, SKIPPED);
            return true;
        }
    }

    /**
     * Records that an earlier jump of the counters covers all marks of this start of the server.
     */
    record Cover(long start) implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            tables.putMarkedPosition(start, Long.MAX_VALUE);
            return true;
        }
    }

    /**
     * Restarts the search for replicas, because a store that the database copy does not know has
     * come back. It may have replicas of any chunk, even of one that was found elsewhere.
     */
    record SearchAgain() implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            tables.addTo(Counter.RESTORE, 1);
            tables.putCounter(Counter.SEARCHED_CHUNK, 0);
            return true;
        }
    }

    /**
     * Marks all volumes as resized, after a chunk was found with fewer replicas than its row had.
     * All are marked because a chunk's row does not name its volume.
     */
    record ResizeAll() implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            tables.volumes().forEach(volume -> tables.putVolume(volume.resized()));
            return true;
        }
    }

    /** Restores revocations that the database copy lacks. */
    record Revoke(List<RevocationRow> rows) implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            rows.forEach(tables::putRevocation);
            rows.forEach(row -> Reduction.repeat(tables, row));
            // Any change of this value makes the nodes fetch the list.
            tables.addTo(Counter.REVOKED_MS, 1);
            return true;
        }
    }

    /**
     * Records what a search has found. Refused if the search has to begin anew.
     *
     * @param restore {@link Counter#RESTORE} when the search began
     * @param upTo all chunks up to this id are searched now
     */
    record Found(long restore, List<ChunkChange> changes, long upTo) implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            if (tables.counter(Counter.RESTORE) != restore) {
                return false;
            }
            for (ChunkChange change : changes) {
                var _ = change.apply(tables);
            }
            long before = tables.counter(Counter.SEARCHED_CHUNK);
            tables.putCounter(Counter.SEARCHED_CHUNK, Math.max(before, upTo));
            return true;
        }
    }

    /**
     * Completes the restore, after all nodes were searched and an administrator has accepted the
     * result. Refused if the search has to begin anew.
     *
     * @param restore {@link Counter#RESTORE} when the search began
     */
    record End(long restore) implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            boolean ends = tables.counter(Counter.RESTORE) == restore;
            if (ends) {
                tables.putCounter(Counter.RESTORE, 0);
                boolean _ = Holds.change(tables, BackupState.Builder::clearRestore);
            }
            return ends;
        }
    }
}
