package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.Attr;

final class AppendTurnsTest {
    private final AppendTurns turns = new AppendTurns();
    private long nowNs;

    /** Returns whether the next append without the lease goes to the server. */
    private boolean turn(int appends, boolean serverTakesThem) {
        var file = AttributesCodec.decode(Attr.newBuilder().setInode(2).setMode(0100644).build());
        var lease = new OwnedFile(file, 0, false, serverTakesThem);
        for (int i = 0; i < appends; i++) {
            turns.onAppend(lease, 0);
        }
        return turns.prefersServer(AppendTurns.PAUSE_NS);
    }

    @Test
    void twoShortTurnsInARowSendAppendsToTheServerForAWhile() {
        assertFalse(turn(1, false));
        assertTrue(turn(1, true));
        assertFalse(turns.prefersServer(AppendTurns.AT_SERVER_NS));
        assertTrue(turn(1, true));
    }

    /** Storing a long queue may take all of a turn. The writer must not fill the next queue. */
    @Test
    void aWriterThatComesBackAtOnceKeepsTheLease() {
        assertFalse(turn(1, true));
        assertTrue(turn(1, true));
        assertFalse(turns.prefersServer(AppendTurns.PAUSE_NS - 1));
    }

    /** Returns whether the next append goes to the server too. Each answer takes 1 ms. */
    private boolean appendAtServer(int times, long pauseNs) {
        for (int i = 0; i < times; i++) {
            turns.onAppendAtServer(nowNs + pauseNs, nowNs + pauseNs + 1_000_000);
            nowNs += pauseNs + 1_000_000;
        }
        return turns.prefersServer(nowNs);
    }

    @Test
    void aWriterThatGetsBusyAtTheServerTakesTheLeaseAgain() {
        assertFalse(turn(1, true));
        assertTrue(turn(1, true));
        assertTrue(appendAtServer(100, 1_000_000));
        assertTrue(appendAtServer(AppendTurns.APPENDS_MIN - 1, 50_000));
        assertFalse(appendAtServer(1, 50_000));
    }

    /** The pause is the other mount's append, which needs no force. */
    @Test
    void aWriterThatWaitsForASlowDiskIsNotBusy() {
        assertFalse(turn(1, true));
        assertTrue(turn(1, true));
        assertTrue(appendAtServer(100, AppendTurns.PAUSE_NS));
    }

    @Test
    void aBusyWriterAWriterThatSyncsAndAnOlderServerKeepTheLease() {
        assertFalse(turn(1, true));
        assertFalse(turn(AppendTurns.APPENDS_MIN, true));
        assertFalse(turn(1, true));
        turns.onSync();
        assertFalse(turn(1, true));
        assertFalse(turn(1, false));
    }
}
