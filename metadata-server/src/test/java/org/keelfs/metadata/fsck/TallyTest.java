package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

final class TallyTest {
    @Test
    void aMillionFilesWithSeveralNamesTakeLittleMemory() {
        var memory = ManagementFactory.getMemoryMXBean();
        memory.gc();
        long before = memory.getHeapMemoryUsage().getUsed();
        var tally = new Tally();
        for (int number = 0; number < 1_000_000; number++) {
            for (int i = 0; i < number % 10; i++) {
                tally.add(number);
            }
        }
        memory.gc();
        long bytes = memory.getHeapMemoryUsage().getUsed() - before;
        assertTrue(bytes < 16 << 20, bytes + " bytes");
        for (int number = 0; number < 1_100_000; number++) {
            assertEquals(number < 1_000_000 ? number % 10 : 0, tally.of(number));
        }
    }
}
