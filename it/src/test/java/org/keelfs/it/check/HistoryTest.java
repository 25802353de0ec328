package org.keelfs.it.check;

import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.List;
import org.junit.jupiter.api.Test;

class HistoryTest {
    private final History history = new History();

    private SectorAccess write(long value, long epoch) {
        var write = history.invokeWrite(0, 0, value);
        history.sent(write, epoch);
        return write;
    }

    private void read(long value) {
        history.done(history.invokeRead(1, 0), value);
    }

    @Test
    void aReadReturnsTheLastWrite() {
        history.done(write(1, 1));
        read(1);
        history.done(write(2, 1));
        read(2);
        assertNull(history.check());
    }

    @Test
    void anOldValueAfterANewOneIsFound() {
        history.done(write(1, 1));
        var second = write(2, 1);
        read(2);
        read(1);
        history.done(second);
        assertNotNull(history.check());
    }

    @Test
    void aLostWriteIsFound() {
        history.done(write(1, 1));
        read(0);
        assertNotNull(history.check());
    }

    @Test
    void aConcurrentReadMaySeeEither() {
        history.done(write(1, 1));
        var second = write(2, 1);
        read(1);
        read(2);
        history.done(second);
        assertNull(history.check());
    }

    @Test
    void aWriteOfUnknownOutcomeMayAppearInItsEpoch() {
        history.unknown(write(1, 1));
        read(0);
        read(1);
        assertNull(history.check());
    }

    @Test
    void aWriteOfUnknownOutcomeMustNotSurfaceAfterTheNextEpochWasRead() {
        history.unknown(write(1, 1));
        history.opened(0, 2);
        read(0);
        read(1);
        assertNotNull(history.check());
    }

    @Test
    void aWriteThatWasNeverSentMustNotAppear() {
        history.unknown(history.invokeWrite(0, 0, 7));
        read(7);
        assertNotNull(history.check());
    }

    @Test
    void aTrimReadsAsZeros() {
        history.done(write(1, 1));
        history.done(write(0, 1));
        read(0);
        assertNull(history.check());
    }

    /** Sector 0 and then sector 1 get a value during the snapshot. */
    private void snapshotDuringTwoWrites(long first, long second) {
        long begunAt = history.now();
        history.done(write(1, 1));
        history.done(history.invokeWrite(0, 1, 2));
        history.snapshot(begunAt, List.of(first, second));
    }

    @Test
    void aSnapshotMayShowAnyMomentOfItsTime() {
        snapshotDuringTwoWrites(1, 0);
        assertNull(history.check());
    }

    @Test
    void aSnapshotWithAWriteButWithoutAnEarlierOneIsFound() {
        snapshotDuringTwoWrites(0, 2);
        assertNotNull(history.check());
    }
}
