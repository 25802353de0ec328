package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import org.junit.jupiter.api.Test;

final class PollTest {

    @Test
    void anInterruptIsEintrAndStays() {
        Thread.currentThread().interrupt();
        var thrown = assertThrows(FsException.class, () -> Poll.pause(Duration.ofDays(1)));
        assertTrue(Thread.interrupted());
        assertEquals(Errno.EINTR, thrown.errno());
    }
}
