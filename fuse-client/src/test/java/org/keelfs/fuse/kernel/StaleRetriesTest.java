package org.keelfs.fuse.kernel;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.client.api.SystemCall;
import org.keelfs.fuse.kernel.protocol.Opcode;

final class StaleRetriesTest {
    private SystemCall call = SystemCall.UNKNOWN;
    private final StaleRetries retries = new StaleRetries(_ -> call);

    private void answer(int opcode, boolean stale) {
        retries.onAnswer(7, opcode, stale, System.nanoTime());
    }

    @Test
    void aRetryLastsThroughAnyPathUntilItsWork() {
        assertTrue(retries.repeats(7));
        answer(Opcode.OPEN, true);
        for (int i = 0; i < 2_000; i++) {
            answer(Opcode.LOOKUP, false);
            answer(Opcode.GETATTR, false);
        }
        assertFalse(retries.repeats(7));
        assertTrue(retries.repeats(8));
        answer(Opcode.RENAME, false);
        assertTrue(retries.repeats(7));
    }

    /** Each request may wait for a server that restarts. */
    @Test
    void onlyTheTimeBetweenRequestsEndsARetry() {
        long longNs = 2 * StaleRetries.OUTSIDE_NS;
        answer(Opcode.GETATTR, true);
        retries.onAnswer(7, Opcode.LOOKUP, false, System.nanoTime() - longNs);
        retries.onRequest(7, System.nanoTime() + longNs);
        assertFalse(retries.repeats(7));
        retries.onRequest(7, System.nanoTime() + 2 * longNs);
        assertTrue(retries.repeats(7));
    }

    @Test
    void anotherCallHasItsOwnRetry() {
        call = new SystemCall("437 0x1 0x1 0x0 0x0 0x0 0x0 0x7ffc00000000 0x1");
        answer(Opcode.GETATTR, true);
        assertFalse(retries.repeats(7));
        call = new SystemCall("437 0x1 0x2 0x0 0x0 0x0 0x0 0x7ffc00000000 0x1");
        assertTrue(retries.repeats(7));
    }

    /** 16 is ioctl(2) on x86-64, and fremovexattr(2) elsewhere. */
    @Test
    void aCallOnADescriptorHasNoRetry() {
        call = new SystemCall("16 0x3 0x1 0x0 0x0 0x0 0x0 0x7ffc00000000 0x1");
        assertFalse(retries.repeats(7));
    }
}
