package org.keelfs.it.sim.mutant;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimRules;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.FragmentSwaps;
import org.keelfs.metadata.layout.rules.LayoutRules;
import org.keelfs.metadata.layout.rules.PackDrafts;
import org.keelfs.metadata.layout.rules.PackRules;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.Packs;
import org.keelfs.register.QuorumLost;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.StampRun;
import org.keelfs.register.UncoveredSectors;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;

/**
 * Deliberately broken variants of the packer, the readers and the metadata server, each of which
 * violates one rule for erasure-coded chunks (packs). The protocol simulator must detect each of
 * them.
 */
final class PackMutants {
    private PackMutants() {}

    /** A pack replaces its chunk in whatever epoch the chunk is by now. */
    static final class IgnoresEpoch extends SimRules {
        @Override
        public PackRules packRules() {
            return new PackRules() {
                @Override
                protected boolean isUnchanged(ChunkRow row, long epoch) {
                    return super.isUnchanged(row, row.epoch());
                }
            };
        }
    }

    /** Lets a writer continue in the epoch that a packer has already read. */
    static final class TakesOverAfterFreeze extends SimRules {
        @Override
        public LayoutRules layoutRules() {
            return new LayoutRules(SEAL_TIMEOUT_NS) {
                @Override
                protected boolean endsWrites(Ask ask, SessionPrivileges privileges) {
                    return false;
                }
            };
        }
    }

    /** The packer does not wait for more fragments than a read needs. */
    static final class CommitsWithK extends SimRules {
        @Override
        public int fragmentsForCommit(ErasureCode code) {
            return code.data();
        }
    }

    /** Tells nodes to drop the replicas while a power failure can still undo the commit. */
    static final class DropsBeforeSync extends SimRules {
        @Override
        public boolean syncsBeforeDrops() {
            return false;
        }
    }

    /**
     * Treats a fragment without a database row as an orphan, even while its packer is still
     * working.
     */
    static final class DropsPending extends SimRules {
        @Override
        public PackDrafts drafts() {
            return new PackDrafts() {
                @Override
                public boolean isPending(ChunkId id) {
                    return false;
                }
            };
        }
    }

    /** Lets only written data override the pack, so that a hole is read from the pack. */
    static final class HoleFromPack extends SimRules {
        @Override
        public UncoveredSectors uncovered(SectorRun run) {
            return new UncoveredSectors(run) {
                @Override
                public void cover(StampRun written) {
                    if (!written.hole()) {
                        super.cover(written);
                    }
                }
            };
        }
    }

    /** Reads from the pack when the replicas that overlay it do not respond. */
    static final class SilenceIsUnwritten extends SimRules {
        @Override
        public ReadOutcome overPack(ReadOutcome outcome, long pack) {
            return pack != 0 && outcome instanceof QuorumLost
                    ? new ReadOutcome.Answered(List.of(), new NodeId(1), List.of())
                    : outcome;
        }
    }

    /** A rebuilt fragment replaces the old one, whatever its hash is. */
    static final class SwapsWithoutHash extends SimRules {
        @Override
        public FragmentSwaps swaps() {
            return new FragmentSwaps() {
                @Override
                protected boolean hasRightHash(Fragment old, byte[] sha256) {
                    return true;
                }
            };
        }
    }

    /** The copy of a frozen chunk has its replicas, but not the pack below them. */
    static final class CopyForgetsPack extends SimRules {
        @Override
        public @Nullable ChunkRow apply(ChunkChange change, Tables tables) {
            ChunkRow row = change.apply(tables);
            if (row == null || row.pack() == 0 || !(change instanceof ChunkChange.Copy)) {
                return row;
            }
            // The references stay right, so only a read can show the fault.
            PackRow pack = Packs.packOrThrow(tables, row.pack());
            tables.packs().putPack(pack.withReferences(pack.references() - 1));
            var bare =
                    new ChunkRow(
                            row.id(),
                            row.inode(),
                            row.index(),
                            row.epoch(),
                            row.opened(),
                            row.createdEpoch(),
                            row.keyId(),
                            row.wrappedKey(),
                            row.replicas(),
                            row.membersSince(),
                            row.references(),
                            row.hint(),
                            row.lastWriter(),
                            row.exposed(),
                            row.frozenEpoch(),
                            row.origin(),
                            row.copies(),
                            0);
            tables.putChunk(bare);
            return bare;
        }
    }
}
