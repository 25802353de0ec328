package org.keelfs.metadata.log.replicated;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.keelfs.base.InvariantViolation;
import org.keelfs.schema.proto.Rows.LogEntry;
import org.keelfs.schema.proto.Rows.RowChange;

/** Which committed entries reach the tables. Each entry has one row, with a letter as its key. */
class ApplierTest implements Applier.Target {
    /** The keys of each write. */
    private final List<String> writes = new ArrayList<>();

    private final Applier applier = new Applier(this);
    private long position;

    @Override
    public long position() {
        return position;
    }

    @Override
    public void write(List<RowChange> rows, long newPosition) {
        writes.add(rows.stream().map(r -> r.getKey().toStringUtf8()).collect(Collectors.joining()));
        position = newPosition;
    }

    private static LogEntry.Builder entry(long term, long previous, long position, String key) {
        return LogEntry.newBuilder()
                .setTerm(term)
                .setPrevious(previous)
                .setPosition(position)
                .addRows(RowChange.newBuilder().setKey(ByteString.copyFromUtf8(key)));
    }

    private void apply(LogEntry.Builder entry) {
        assertTrue(applier.apply(entry.getTerm(), entry.build()));
    }

    @Test
    void partsAreWrittenTogetherAtTheLastOne() {
        apply(entry(1, 0, 2, "a").setMore(true));
        apply(entry(1, 0, 2, "b").setPart(1).setMore(true));
        assertEquals(List.of(), writes);
        assertTrue(applier.isWithinLayer());
        apply(entry(1, 0, 2, "c").setPart(2));
        assertEquals(List.of("abc"), writes);
        assertEquals(2, position);
        assertFalse(applier.isWithinLayer());
    }

    @Test
    void anEntryOfALaterFormatIsNotApplied() {
        var mark = UnknownFieldSet.Field.newBuilder().addVarint(10).build();
        var later =
                entry(1, 0, 1, "a")
                        .setUnknownFields(UnknownFieldSet.newBuilder().addField(99, mark).build());
        var refusal = assertThrows(InvariantViolation.class, () -> apply(later));
        assertTrue(String.valueOf(refusal.getMessage()).contains("needs a newer release"));
        assertEquals(List.of(), writes);
    }

    @Test
    void theNextTermDiscardsTheUnfinishedParts() {
        apply(entry(1, 0, 1, "a").setMore(true));
        apply(entry(2, 0, 1, "b"));
        assertEquals(List.of("b"), writes);
    }

    @Test
    void rowsOfAnotherTermAreSkipped() {
        assertFalse(applier.apply(2, entry(1, 0, 1, "a").build()));
        assertEquals(List.of(), writes);
    }

    @Test
    void aMissingRecordOrPartStopsTheServer() {
        assertThrows(InvariantViolation.class, () -> apply(entry(1, 1, 2, "a")));
        assertThrows(InvariantViolation.class, () -> apply(entry(1, 1, 2, "a").setMore(true)));
        assertThrows(InvariantViolation.class, () -> apply(entry(1, 0, 1, "b").setPart(1)));
        assertEquals(List.of(), writes);
    }

    @Test
    void tablesInTheMiddleOfALayerStopTheServer() {
        position = 1;
        assertThrows(InvariantViolation.class, () -> apply(entry(1, 0, 2, "a")));
    }

    @Test
    void aRestartedServerSkipsWhatItsTablesHave() {
        position = 2;
        apply(entry(1, 0, 1, "a"));
        apply(entry(1, 1, 2, "b"));
        apply(entry(1, 2, 3, "c"));
        assertEquals(List.of("c"), writes);
    }

    /** The next leader numbers its records from the same position, and may have made fewer. */
    @Test
    void aRestartedServerSkipsUnfinishedPartsWithAHigherPosition() {
        position = 1;
        apply(entry(1, 0, 5, "a").setMore(true));
        apply(entry(1, 0, 5, "b").setPart(1).setMore(true));
        apply(entry(2, 0, 1, "c"));
        apply(entry(2, 1, 2, "d"));
        assertEquals(List.of("d"), writes);
    }
}
