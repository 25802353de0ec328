package org.keelfs.it.sim.mutant;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimRules;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.LayoutDecision;
import org.keelfs.metadata.layout.rules.LayoutRules;
import org.keelfs.metadata.layout.rules.Sealing;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.SnapshotTables;
import org.keelfs.schema.Tables;

/** Metadata servers and clients that break one rule of the snapshots of a volume. */
final class SnapshotMutants {
    private SnapshotMutants() {}

    /** Returns a proxy for the real object that overrides the result of the named method. */
    private static <T> T except(
            Class<T> type, T real, String name, Function<Object[], Object> answer) {
        return type.cast(
                Proxy.newProxyInstance(
                        type.getClassLoader(),
                        new Class<?>[] {type},
                        (_, method, arguments) -> {
                            try {
                                return method.getName().equals(name)
                                        ? answer.apply(arguments)
                                        : method.invoke(real, arguments);
                            } catch (InvocationTargetException e) {
                                throw e.getTargetException();
                            }
                        }));
    }

    /** A live chunk with one reference is written in its place. */
    static final class FreezesByReferences extends SimRules {
        @Override
        public Tables tables(Tables stored) {
            var snapshots =
                    except(
                            SnapshotTables.class,
                            stored.snapshots(),
                            "shares",
                            arguments -> ((InodeId) arguments[0]).isInSnapshot());
            return except(Tables.class, stored, "snapshots", _ -> snapshots);
        }
    }

    /** A writer gets a layout between its YIELD and the record. */
    static final class HoldsNothing extends SimRules {
        @Override
        public boolean holdsLayouts() {
            return false;
        }
    }

    /** A client acknowledges YIELD, but continues in its epochs. */
    static final class KeepsLayouts extends SimRules {
        @Override
        public boolean isYielded(long yieldsBefore, long yields) {
            return false;
        }
    }

    /** YIELD does not invalidate a layout that is still in flight. */
    static final class KeepsLateLayouts extends SimRules {
        @Override
        public long yieldsBefore(long asked, long answered) {
            return answered;
        }
    }

    /**
     * A host takes the layouts of its evicted session into the next one, which nobody asks to
     * yield.
     */
    static final class KeepsLayoutsOfEndedSession extends SimRules {
        @Override
        public boolean yieldsWithItsSession() {
            return false;
        }
    }

    /** A chunk is copied in the epoch of its last writer. */
    static final class CopiesUnsealed extends SimRules {
        @Override
        public LayoutRules layoutRules() {
            return new LayoutRules(SEAL_TIMEOUT_NS) {
                @Override
                protected boolean isSettled(ChunkRow row) {
                    return row.opened() || super.isSettled(row);
                }
            };
        }

        @Override
        public @Nullable ChunkRow apply(ChunkChange change, Tables tables) {
            if (change instanceof ChunkChange.Copy copy
                    && tables.chunk(copy.frozen()) instanceof ChunkRow origin) {
                tables.putChunk(origin.withLastWriter(0));
            }
            return change.apply(tables);
        }
    }

    /** A snapshot is read in the epoch of the last writer. */
    static final class ReadsUnsealed extends SimRules {
        @Override
        public LayoutRules layoutRules() {
            return new LayoutRules(SEAL_TIMEOUT_NS) {
                @Override
                public LayoutDecision decide(
                        @Nullable ChunkRow row,
                        Ask ask,
                        @Nullable Sealing sealing,
                        boolean sealerLives,
                        long nowNs) {
                    return row != null
                                    && row.opened()
                                    && ask.want().inode().isInSnapshot()
                                    && !ask.want().newEpoch()
                            ? LayoutDecision.GO_ON
                            : super.decide(row, ask, sealing, sealerLives, nowNs);
                }
            };
        }
    }

    /** After a deletion, a writer continues in the epoch that the snapshot's reader still uses. */
    static final class TakesOverAfterReader extends SimRules {
        @Override
        public LayoutRules layoutRules() {
            return new LayoutRules(SEAL_TIMEOUT_NS) {
                @Override
                protected boolean endsWrites(Ask ask, SessionPrivileges privileges) {
                    return !ask.want().inode().isInSnapshot() && super.endsWrites(ask, privileges);
                }
            };
        }
    }
}
