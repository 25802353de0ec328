package org.keelfs.metadata.restore;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.metadata.transaction.CreateVolumeTransaction;
import org.keelfs.metadata.transaction.RaiseFormatTransaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.XattrRow;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.keelfs.wire.proto.BackupProto.BackupHold.State;
import org.keelfs.wire.proto.BackupProto.HoldList;

final class HoldsTest {
    private final Tables tables = StoredTables.inMemory();

    @BeforeEach
    void createVolume() {
        new RaiseFormatTransaction().apply(tables);
        new CreateVolumeTransaction("v", 1 << 20, 3, new byte[0], 0, 0, 1).apply(tables);
    }

    private BackupHold hold(long id, boolean exact) {
        return new CreateHoldTransaction(id, exact ? Set.of(1) : Set.of(), 0).apply(tables);
    }

    private void backUp(long id, boolean exact) {
        new HoldStep.Confirm(hold(id, exact), "admin", false).apply(tables);
    }

    private void merge(long last, Long... ids) {
        new HoldStep.Merge(HoldList.newBuilder().setLast(last).addAllIds(List.of(ids)).build())
                .apply(tables);
    }

    @Test
    void onlyAConfirmedExactHoldReplacesTheLastOne() {
        backUp(1, true);
        backUp(2, false);
        backUp(3, false);
        hold(4, true);
        assertEquals(List.of(2L), Holds.expired(Holds.state(tables), 1, 0));
        backUp(5, true);
        assertEquals(List.of(3L, 2L, 1L), Holds.expired(Holds.state(tables), 1, 0));
        assertEquals(
                List.of(4L, 3L, 2L, 1L),
                Holds.expired(Holds.state(tables), 1, Holds.UNCONFIRMED_MS + 1));
    }

    @Test
    void holdsAndRestoresContinueWhenTheNumbersWrap() {
        tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST);
        backUp(1, true);
        int _ = tables.snapshots().drawNumbers(1, InodeId.SLOT_MAX - 1);
        assertEquals("", hold(2, true).getInexact());
        var _ = JumpTransaction.withoutMark(tables).apply(tables);
        assertEquals("", hold(3, true).getInexact());
        assertEquals(
                List.of(1, InodeId.SLOT_MAX + 2, InodeId.SLOT_MAX + 3 + 65_536),
                tables.snapshots().of(1).stream().map(SnapshotRow::number).toList());
    }

    @Test
    void anOlderMarkDoesNotUndoARelease() {
        hold(1, true);
        new HoldStep.BeginRestore(true).apply(tables);
        merge(0);
        merge(2, 1L, 2L);
        assertEquals("", Holds.inexact(Holds.state(tables)));
        merge(4, 3L, 4L);
        merge(2, 1L, 2L);
        assertTrue(Holds.inexact(Holds.state(tables)).contains("was released"));
        assertEquals(
                List.of(3L, 4L), Holds.ids(Holds.state(tables), State.ADOPTED, State.CONFIRMED));
    }

    @Test
    void aCopyThatDiffersFromItsHoldIsNotExactAndProtectsNoLaterOne() {
        backUp(1, true);
        tables.putXattr(InodeId.ROOT, new XattrRow(Name.of("user.later"), new byte[1]));
        new HoldStep.BeginRestore(true).apply(tables);
        merge(2, 1L, 2L);
        assertTrue(Holds.inexact(Holds.state(tables)).contains("no hold protected"));
        assertEquals(List.of(1L), Holds.list(Holds.state(tables)).getIdsList());
    }

    @Test
    void aDeletedSnapshotStaysOnlyForTheBackupsThatHaveIt() {
        for (long id = 1; id <= 2; id++) {
            backUp(id, true);
            tables.snapshots()
                    .add(
                            new SnapshotRow(
                                    1,
                                    tables.snapshots().drawNumbers(1, 1),
                                    "s" + id,
                                    0,
                                    false,
                                    false,
                                    new byte[0]));
        }
        tables.snapshots().all().stream()
                .filter(SnapshotRow::isVisible)
                .forEach(row -> tables.snapshots().hideOrDelete(row, 0));
        assertEquals(
                List.of(List.of(1L), List.of(2L), List.of(2L), List.of()),
                tables.snapshots().all().stream().map(SnapshotRow::holds).toList());
        assertNull(tables.inode(InodeId.ROOT.inSnapshot(2)));
        assertEquals(List.of(), tables.snapshots().check(() -> {}));
    }
}
