package org.keelfs.metadata.restore;

import com.google.protobuf.InvalidProtocolBufferException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.base.InvariantViolation;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.keelfs.wire.proto.BackupProto.BackupHold.State;
import org.keelfs.wire.proto.BackupProto.BackupState;
import org.keelfs.wire.proto.BackupProto.HoldList;

/**
 * Reads the row with the state of backups, and decides about their holds, which preserve the chunks
 * that a backup refers to (docs/design/backups.md). Pure.
 */
public final class Holds {
    /**
     * The timers of all hosts share one hold within this time. An unconfirmed hold expires after
     * it.
     */
    static final long UNCONFIRMED_MS = TimeUnit.HOURS.toMillis(2);

    /**
     * A confirmed hold expires after this time, so that deleted files do not stay forever after the
     * last backup.
     */
    private static final long CONFIRMED_MS = TimeUnit.DAYS.toMillis(14);

    /** Maximum number of unconfirmed holds: as many as backups can be fetched at a time. */
    private static final int UNCONFIRMED_MAX = 5;

    private Holds() {}

    /** The row, or an empty state before the first backup. */
    public static BackupState state(Tables tables) {
        try {
            return BackupState.parseFrom(tables.snapshots().backups());
        } catch (InvalidProtocolBufferException e) {
            throw new InvariantViolation("the row of the backups is garbled: " + e.getMessage());
        }
    }

    /** Returns whether the row has changed. */
    static boolean change(Tables tables, Consumer<BackupState.Builder> change) {
        BackupState before = state(tables);
        BackupState.Builder next = before.toBuilder();
        change.accept(next);
        boolean changes = !next.build().equals(before);
        if (changes) {
            tables.snapshots().putBackups(next.build().toByteArray());
        }
        return changes;
    }

    /** The ids of the holds in these states, the oldest first. */
    public static List<Long> ids(BackupState state, State... states) {
        return state.getHoldsList().stream()
                .filter(hold -> List.of(states).contains(hold.getState()))
                .map(BackupHold::getId)
                .toList();
    }

    /** The holds for a mark. */
    static HoldList list(BackupState state) {
        return HoldList.newBuilder()
                .setLast(state.getLastHold())
                .addAllIds(ids(state, State.UNCONFIRMED, State.CONFIRMED, State.ADOPTED))
                .build();
    }

    /** Whether a mark says that this hold is released. */
    public static boolean denies(HoldList mark, long hold) {
        return hold <= mark.getLast() && !mark.getIdsList().contains(hold);
    }

    /**
     * The holds that are too old or too many. Only a confirmed hold takes the place of a confirmed
     * one, and only an exact one that of the last exact one.
     */
    static List<Long> expired(BackupState state, int confirmedMax, long nowMs) {
        List<Long> expired = new ArrayList<>();
        int confirmed = 0;
        int unconfirmed = 0;
        long lastExact =
                state.getHoldsList().stream()
                        .filter(
                                hold ->
                                        confirmedMax > 0
                                                && hold.getState() == State.CONFIRMED
                                                && hold.getInexact().isEmpty())
                        .mapToLong(BackupHold::getId)
                        .max()
                        .orElse(0);
        for (BackupHold hold : state.getHoldsList().reversed()) {
            long ageMs = nowMs - hold.getCreatedMs();
            boolean goes =
                    switch (hold.getState()) {
                        case CONFIRMED ->
                                (++confirmed > confirmedMax && hold.getId() != lastExact)
                                        || ageMs > CONFIRMED_MS;
                        case UNCONFIRMED ->
                                ++unconfirmed > UNCONFIRMED_MAX || ageMs > UNCONFIRMED_MS;
                        default -> false;
                    };
            if (goes) {
                expired.add(hold.getId());
            }
        }
        return expired;
    }

    /**
     * Says why the chunks of a restored database may be gone or changed. Returns an empty string if
     * they were held, according to the marks seen so far.
     */
    public static String inexact(BackupState state) {
        long id = state.getRestore().getHold();
        if (id == 0) {
            return "no hold protected the chunks of this copy, so a file that has changed since may be lost or have later bytes";
        }
        return state.getHoldsList().stream()
                .filter(hold -> hold.getId() == id && hold.getState() == State.CONFIRMED)
                .map(BackupHold::getInexact)
                .findAny()
                .orElse(
                        "the hold of this backup was released, so files may be lost or have later bytes");
    }

    /** Whether each volume has a snapshot of this hold, and equals it. */
    static boolean isAt(Tables tables, long hold) {
        return tables.volumes().stream()
                .allMatch(
                        volume ->
                                tables.snapshots().of(volume.id()).reversed().stream()
                                        .anyMatch(
                                                row ->
                                                        row.isHeld()
                                                                && row.holds().contains(hold)
                                                                && tables.snapshots()
                                                                        .isUnchanged(row)));
    }
}
