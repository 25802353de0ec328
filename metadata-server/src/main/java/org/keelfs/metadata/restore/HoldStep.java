package org.keelfs.metadata.restore;

import java.util.List;
import java.util.function.LongPredicate;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.keelfs.wire.proto.BackupProto.BackupHold.State;
import org.keelfs.wire.proto.BackupProto.BackupState;
import org.keelfs.wire.proto.BackupProto.HoldList;
import org.keelfs.wire.proto.BackupProto.PendingRestore;

/**
 * The small commands on the row that holds the state of backups. Each returns whether it has
 * changed the row.
 */
public sealed interface HoldStep extends Transaction<Boolean> {
    /** Changes the row. */
    void change(BackupState.Builder state, Tables tables);

    @Override
    default Boolean apply(Tables tables) {
        return Holds.change(tables, state -> change(state, tables));
    }

    private static void release(BackupState.Builder state, LongPredicate which) {
        state.getHoldsBuilderList().stream()
                .filter(hold -> which.test(hold.getId()))
                .forEach(hold -> hold.setState(State.RELEASING));
    }

    /** Records that the file of a backup is durable on the caller's host. */
    record Confirm(BackupHold backup, String caller, boolean nightly) implements HoldStep {
        @Override
        public void change(BackupState.Builder state, Tables tables) {
            state.getHoldsBuilderList().stream()
                    .filter(
                            hold ->
                                    hold.getId() == backup.getId()
                                            && hold.getState() == State.UNCONFIRMED)
                    .forEach(hold -> hold.setState(State.CONFIRMED));
            if (backup.getId() == 0 || backup.getId() >= state.getLast().getId()) {
                state.setLast(backup).clearReleasedForSpace();
            }
            state.setNightly(state.getNightly() || nightly);
            if (caller.equals(state.getFailedBy())) {
                state.clearFailure().clearFailedBy().clearFailedMs();
            }
        }
    }

    /** Records that a nightly backup has failed. */
    record Fail(String why, String caller, long nowMs) implements HoldStep {
        @Override
        public void change(BackupState.Builder state, Tables tables) {
            state.setNightly(true).setFailure(why).setFailedBy(caller).setFailedMs(nowMs);
        }
    }

    /** Begins to release these holds, so that later log marks omit them. */
    record BeginRelease(List<Long> holds, boolean forSpace) implements HoldStep {
        @Override
        public void change(BackupState.Builder state, Tables tables) {
            release(state, holds::contains);
            state.setReleasedForSpace(state.getReleasedForSpace() || forSpace);
        }
    }

    /**
     * Completes a release once most nodes have stored a log mark without these holds. Their
     * snapshots may then be deleted.
     */
    record EndRelease(List<Long> holds) implements HoldStep {
        @Override
        public void change(BackupState.Builder state, Tables tables) {
            var rest =
                    state.getHoldsList().stream()
                            .filter(hold -> !holds.contains(hold.getId()))
                            .toList();
            state.clearHolds().addAllHolds(rest);
        }
    }

    /**
     * Learns from a genuine mark what a lost part of the log did. The order of the marks does not
     * matter.
     */
    record Merge(HoldList mark) implements HoldStep {
        @Override
        public void change(BackupState.Builder state, Tables tables) {
            release(state, hold -> Holds.denies(mark, hold));
            // Without snapshots of its own, this server would let applications write the chunks of
            // later backups.
            State later = state.getRestore().getHold() == 0 ? State.RELEASING : State.ADOPTED;
            mark.getIdsList().stream()
                    .filter(id -> id > state.getLastHold())
                    .forEach(id -> state.addHoldsBuilder().setId(id).setState(later));
            state.setLastHold(Math.max(state.getLastHold(), mark.getLast()));
        }
    }

    /**
     * Begins a restore, and finds the hold of the database copy, which must not have changed yet.
     */
    record BeginRestore(boolean accept) implements HoldStep {
        @Override
        public void change(BackupState.Builder state, Tables tables) {
            var restore =
                    PendingRestore.newBuilder()
                            .setAccept(accept)
                            .setNodes(
                                    (int)
                                            tables.nodes().stream()
                                                    .filter(node -> !node.gone())
                                                    .count());
            restore.setRemovedNodes(tables.nodes().size() - restore.getNodes());
            for (BackupHold.Builder hold : state.getHoldsBuilderList().reversed()) {
                if (hold.getState() != State.RELEASING && Holds.isAt(tables, hold.getId())) {
                    restore.setHold(hold.getId());
                    state.setLast(hold.setState(State.CONFIRMED));
                    break;
                }
            }
            if (restore.getHold() == 0) {
                release(state, Holds.ids(state.build(), State.ADOPTED)::contains);
            }
            state.setRestore(restore).clearNightly().clearFailure().clearReleasedForSpace();
        }
    }

    /**
     * Records the outcome of a search for replicas.
     *
     * @param obstacle why the restore is not exact, or empty if it is
     */
    record Judge(String obstacle) implements HoldStep {
        @Override
        public void change(BackupState.Builder state, Tables tables) {
            if (state.hasRestore()) {
                state.getRestoreBuilder().setObstacle("%.400s".formatted(obstacle));
            }
        }
    }
}
