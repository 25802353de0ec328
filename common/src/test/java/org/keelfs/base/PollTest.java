package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class PollTest {
    @Test
    void aWaitEndsWithItsConditionOrItsTimeout() {
        var tests = new AtomicInteger();
        assertTrue(
                Poll.until(Duration.ofDays(1), Duration.ZERO, () -> tests.incrementAndGet() == 3));
        assertFalse(Poll.until(Duration.ofMillis(5), Duration.ofMillis(1), () -> false));
    }

    @Test
    void anInterruptIsEintrAndStays() {
        Thread.currentThread().interrupt();
        var thrown = assertThrows(FsException.class, () -> Poll.pause(Duration.ofDays(1)));
        assertTrue(Thread.interrupted());
        assertEquals(Errno.EINTR, thrown.errno());
    }
}
