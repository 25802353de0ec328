package org.keelfs.metadata.restore;

import java.util.List;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.BackupProto.BackupState;

/** The small commands around a restore. Each answers whether it has changed something. */
public sealed interface RestoreStep extends Transaction<Boolean> {
    /**
     * Skips chunk ids at each start. No mark tells of those that were drawn after the last
     * heartbeat.
     */
    record SkipChunkIds() implements RestoreStep {
        private static final long SKIPPED = 1 << 20;

        @Override
        public Boolean apply(Tables tables) {
            tables.addTo(Counter.CHUNK, SKIPPED);
            return true;
        }
    }

    /** An earlier jump covers all marks of this start of the server. */
    record Cover(long start) implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            tables.putMarkedPosition(start, Long.MAX_VALUE);
            return true;
        }
    }

    /**
     * A store that the copy does not know is back. It may have replicas of any chunk, also of one
     * that was found elsewhere.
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
     * A chunk is found with fewer replicas than its row had. No row of a chunk names its volume.
     */
    record ResizeAll() implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            tables.volumes().forEach(volume -> tables.putVolume(volume.resized()));
            return true;
        }
    }

    /** Takes revocations back in that the copy lacks. */
    record Revoke(List<RevocationRow> rows) implements RestoreStep {
        @Override
        public Boolean apply(Tables tables) {
            rows.forEach(tables::putRevocation);
            // Any other value makes the nodes fetch the list.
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
     * All nodes were searched, and an administrator accepts the result. Refused if the search has
     * to begin anew.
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
