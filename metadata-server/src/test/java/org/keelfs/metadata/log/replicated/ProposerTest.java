package org.keelfs.metadata.log.replicated;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.tables.Family;
import org.keelfs.metadata.tables.KeySpace;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;
import org.keelfs.schema.XattrRow;
import org.keelfs.schema.proto.Rows.LogEntry;

/** How records become entries. The committed tables stay empty, so a read shows the layers. */
class ProposerTest {
    private static final long MS = 1_000_000;
    private static final long TERM = 7;

    private final Proposer proposer = new Proposer(TERM, new NoRows(), 10, 0);

    private static final class NoRows implements KeySpace {
        @Override
        public byte @Nullable [] get(Family family, byte[] key) {
            return null;
        }

        @Override
        public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {}

        @Override
        public void put(Family family, byte[] key, byte[] value) {
            throw new AssertionError("only the applier writes");
        }

        @Override
        public void delete(Family family, byte[] key) {
            throw new AssertionError("only the applier writes");
        }
    }

    private void record(Consumer<Tables> command) {
        boolean _ =
                proposer.apply(
                        tables -> {
                            command.accept(tables);
                            return true;
                        },
                        0);
    }

    private void setCounter(long value) {
        record(tables -> tables.putCounter(Counter.CHUNK, value));
    }

    private long counter() {
        return proposer.read(tables -> tables.counter(Counter.CHUNK));
    }

    private LogEntry sent(long nowNs) {
        LogEntry entry = proposer.next(nowNs);
        assertNotNull(entry);
        return entry;
    }

    @Test
    void aServerLeadsOnlyForASecondAfterItSentACommittedEntry() {
        assertEquals(0, sent(0).getRowsCount());
        assertFalse(proposer.mayServe(0));
        proposer.onCommitted();
        assertTrue(proposer.mayServe(999 * MS));
        assertFalse(proposer.mayServe(1_000 * MS));

        assertEquals(0, sent(5_000 * MS).getRowsCount());
        assertFalse(proposer.mayServe(5_000 * MS));
        proposer.onCommitted();
        assertTrue(proposer.mayServe(5_999 * MS));
        assertFalse(proposer.mayServe(6_000 * MS));
    }

    @Test
    void recordsGatherUntilACallerWaitsOrFor50Ms() {
        var _ = sent(0);
        proposer.onCommitted();
        setCounter(1);
        setCounter(2);
        assertNull(proposer.next(49 * MS));
        assertEquals(MS, proposer.delayNs(49 * MS));
        proposer.want(11);
        LogEntry entry = sent(49 * MS);
        assertEquals(TERM, entry.getTerm());
        assertEquals(10, entry.getPrevious());
        assertEquals(12, entry.getPosition());
        assertEquals(1, entry.getRowsCount());
    }

    @Test
    void aCommitForgetsOnlyRowsThatNoLaterLayerHas() {
        setCounter(1);
        var _ = sent(0);
        setCounter(2);
        assertNull(proposer.next(1_000 * MS), "one entry is on its way at a time");
        proposer.onCommitted();
        assertEquals(11, proposer.committedPosition());
        assertEquals(2, counter());

        assertEquals(11, sent(1_000 * MS).getPrevious());
        proposer.onCommitted();
        assertEquals(0, counter());
        assertEquals(0, proposer.pendingBytes());
    }

    @Test
    void aLargeRecordLeavesInPartsAndIsCommittedWithTheLastOne() {
        var row = new XattrRow(Name.of(new byte[] {'a'}), new byte[600_000]);
        record(
                tables -> {
                    for (int inode = 1; inode <= 5; inode++) {
                        tables.putXattr(new InodeId(inode), row);
                    }
                });
        for (int part = 0; part < 3; part++) {
            assertEquals(10, proposer.committedPosition());
            LogEntry entry = sent(0);
            assertEquals(part, entry.getPart());
            assertEquals(part < 2, entry.getMore());
            assertEquals(part < 2 ? 2 : 1, entry.getRowsCount());
            proposer.onCommitted();
        }
        assertEquals(11, proposer.committedPosition());
    }

    @Test
    void aCommandThatThrowsOrChangesNothingIsNoRecord() {
        Consumer<Tables> failing =
                tables -> {
                    tables.putCounter(Counter.CHUNK, 1);
                    throw new IllegalArgumentException();
                };
        assertThrows(IllegalArgumentException.class, () -> record(failing));
        record(_ -> {});
        assertEquals(10, proposer.appliedPosition());
        assertEquals(0, counter());
    }
}
