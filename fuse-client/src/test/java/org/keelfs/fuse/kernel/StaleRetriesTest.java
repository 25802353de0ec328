package org.keelfs.fuse.kernel;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.keelfs.client.api.SystemCall;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.PrivateMemory;
import org.keelfs.client.restart.Receipts;
import org.keelfs.fuse.kernel.protocol.Opcode;

final class StaleRetriesTest {
    private SystemCall call = SystemCall.UNKNOWN;
    private final StaleRetries retries = new StaleRetries(_ -> call);

    private void answer(int opcode, boolean stale) {
        retries.forget(retries.onAnswer(7, opcode, stale));
    }

    private static StaleRetries nextProcess(PrivateMemory memory) throws IOException {
        var record = new MountRecord(memory);
        var receipts = new Receipts(record);
        receipts.inherit(record.take());
        record.forgetInherited();
        var next = new StaleRetries(_ -> SystemCall.UNKNOWN);
        next.continueIn(receipts);
        return next;
    }

    @Test
    void aRetryOutlastsCrashesUntilTheReplyToItsWorkIsWritten() throws IOException {
        var memory = new PrivateMemory();
        var _ = nextProcess(memory).onAnswer(7, Opcode.GETATTR, true);
        assertFalse(nextProcess(memory).repeats(7));
        var _ = nextProcess(memory).onAnswer(7, Opcode.CREATE, false);
        StaleRetries third = nextProcess(memory);
        assertFalse(third.repeats(7));
        third.forget(third.onAnswer(7, Opcode.CREATE, false));
        assertTrue(nextProcess(memory).repeats(7));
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

    /** A rename may wait for the kernel's locks for any length of time, without a request. */
    @Test
    void aRetryLastsUntilItsThreadIsSeenOutsideTheCall() {
        answer(Opcode.GETATTR, true);
        retries.sweep((_, _) -> false);
        answer(Opcode.LOOKUP, false);
        assertFalse(retries.repeats(7));
        retries.sweep((thread, _) -> thread == 7);
        assertTrue(retries.repeats(7));
    }

    @Test
    void aSleepingThreadIsInItsCallUntilItExits() throws IOException, InterruptedException {
        Process cat = new ProcessBuilder("cat").start();
        int thread = (int) cat.pid();
        try (var input = cat.getOutputStream()) {
            input.write('x');
            input.flush();
            assertEquals('x', cat.getInputStream().read());
            SystemCall read = SystemCall.of(thread);
            assertFalse(SystemCall.hasLeft(thread, read));
            assertTrue(SystemCall.hasLeft(thread, new SystemCall("82 0x1")));
        }
        cat.waitFor();
        assertTrue(SystemCall.hasLeft(thread, SystemCall.UNKNOWN));
    }

    @Test
    void onlyTheOldestOfTooManyRetriesIsForgotten() {
        for (int thread = 1; thread <= StaleRetries.THREADS_MAX + 1; thread++) {
            retries.onAnswer(thread, Opcode.GETATTR, true);
        }
        assertTrue(retries.repeats(1));
        assertFalse(retries.repeats(2));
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
