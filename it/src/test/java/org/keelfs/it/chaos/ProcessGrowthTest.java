package org.keelfs.it.chaos;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

final class ProcessGrowthTest {
    private static String check(long... threads) {
        var growth = new ProcessGrowth();
        for (long each : threads) {
            growth.add("mount1", 1, ProcessGrowth.Resource.THREADS, each);
        }
        return growth.check();
    }

    @Test
    void aSteadyGrowthFails() {
        var failure =
                assertThrows(AssertionError.class, () -> check(20, 23, 26, 29, 32, 35, 38, 41, 44));
        assertTrue(
                String.valueOf(failure.getMessage()).startsWith("mount1 keeps growing: [20, 23,"),
                failure::toString);
    }

    @Test
    void aWarmUpAndAPeakPass() {
        assertTrue(
                check(10, 20, 30, 40, 40, 40, 40, 40, 90).endsWith("mount1: 20, 40, 40 threads\n"));
    }

    @Test
    void tableFilesMayGrowOnlyUpToTheirLimit() {
        var growth = new ProcessGrowth();
        for (int files = 50; files <= 450; files += 50) {
            growth.add("metadata1", 1, ProcessGrowth.Resource.TABLE_FILES, files);
        }
        assertTrue(growth.check().endsWith("100, 250, 400 open table files\n"));
        for (int files = 500; files <= 600; files += 50) {
            growth.add("metadata1", 1, ProcessGrowth.Resource.TABLE_FILES, files);
        }
        assertThrows(AssertionError.class, growth::check);
    }

    @Test
    void aShortLifeIsNotJudged() {
        assertTrue(check(10, 50, 90).startsWith("No process has lived long enough"));
    }

    @Test
    void deadSpaceIsNotLiveHeap() {
        String histogram =
                "1:\n   1:   9   900  [B\n   2:   5   700  [Ljdk.internal.vm.FillerElement;\n";
        assertEquals(900, new ProcessGrowth().addHistogram("mount1", 1, histogram));
    }

    @Test
    void aSlowLeakIsNamedByItsClass() {
        var slow = new ProcessGrowth();
        for (int i = 1; i <= ProcessGrowth.SAMPLES_MIN; i++) {
            long bytes =
                    slow.addHistogram(
                            "mount1",
                            1,
                            "1:\n   1:   9   900000  [B (java.base@25)\n   2:   5   %d  org.Leak\n"
                                    .formatted(i * 20_480));
            slow.add("mount1", 1, ProcessGrowth.Resource.LIVE_HEAP, bytes >> 20);
        }
        assertTrue(
                slow.check().endsWith("live heap\n    40, 100, 160 KiB of org.Leak\n"),
                slow::check);
    }
}
