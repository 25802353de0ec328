package org.keelfs.it.sim.mutant;

import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimRules;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.LayoutDecision;
import org.keelfs.metadata.layout.rules.LayoutRules;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SharedWriteRound;
import org.keelfs.register.ValueRun;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;

/** Hosts, mounts and metadata servers that break one rule of a shared device. */
final class DeviceMutants {
    private DeviceMutants() {}

    /**
     * Restarts a write with a new timestamp in a later epoch, although a read may already have seen
     * it.
     */
    static final class NewTimestampAfterStale extends SimRules {
        @Override
        public SharedWriteRound repeat(ChunkSession session, ValueRun sent, RoundTimes times) {
            return sent.timestamp().epoch() == session.grant().epoch()
                    ? super.repeat(session, sent, times)
                    : new SharedWriteRound(session, sent.run(), _ -> sent.payload(), times);
        }
    }

    /** A host keeps reading a frozen chunk, although another host may have a copy by now. */
    static final class KeepsFrozen extends SimRules {
        @Override
        public boolean hostKeeps(@Nullable ChunkRow frozen) {
            return frozen != null;
        }
    }

    /** A host keeps reading zeros, although another host may have created the chunk by now. */
    static final class KeepsAbsent extends SimRules {
        @Override
        public boolean hostKeeps(@Nullable ChunkRow frozen) {
            return frozen == null;
        }
    }

    /** Allocates a SHARED epoch without changing the inode's version. */
    static final class DrawKeepsVersion extends SimRules {
        @Override
        public @Nullable ChunkRow apply(ChunkChange change, Tables tables) {
            var before =
                    change instanceof ChunkChange.Draw draw ? tables.inode(draw.inode()) : null;
            var row = change.apply(tables);
            if (before != null) {
                tables.putInode(before);
            }
            return row;
        }
    }

    /** A SHARED epoch begins while mounts hold leases. */
    static final class DrawsWithoutRecall extends SimRules {
        @Override
        public LayoutRules layoutRules() {
            return new LayoutRules(SEAL_TIMEOUT_NS) {
                @Override
                public boolean needsRecall(Ask ask, LayoutDecision decision) {
                    return false;
                }
            };
        }
    }

    /** A snapshot returns its lease after each chunk. */
    static final class SnapshotByChunks extends SimRules {
        @Override
        public int chunksUnderOneLease(int all) {
            return 1;
        }
    }
}
