package org.keelfs.metadata.quota;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.wire.proto.QuotaProto.QuotaTurnRequest;

final class QuotaLockTest {
    private final QuotaLock turns = new QuotaLock();
    private String holder = "a";

    private boolean ask(int volume, long session, boolean ends, long nowNs) {
        return turns.onRequest(
                volume,
                holder,
                QuotaTurnRequest.newBuilder().setSession(session).setCall(7).setEnds(ends).build(),
                nowNs);
    }

    @Test
    void onlyItsHolderOrTheTimeEndsATurn() {
        assertTrue(ask(1, 1, false, 0));
        assertTrue(ask(1, 1, false, 1));
        assertTrue(ask(2, 3, false, 1));
        assertFalse(ask(1, 2, true, 1));
        assertFalse(ask(1, 2, false, QuotaLock.TURN_NS - 1));
        assertTrue(ask(1, 2, false, QuotaLock.TURN_NS));
        assertFalse(ask(1, 2, true, QuotaLock.TURN_NS));
        assertTrue(ask(1, 1, false, QuotaLock.TURN_NS));
    }

    @Test
    void aRefusedHolderIsNext() {
        assertTrue(ask(1, 1, false, 0));
        holder = "b";
        assertFalse(ask(1, 2, false, 0));
        holder = "a";
        assertFalse(ask(1, 1, true, 0));
        assertFalse(ask(1, 3, false, 0));
        holder = "b";
        assertTrue(ask(1, 2, false, 0));
    }
}
