package org.keelfs.node.service;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class ReadLatencyTest {
    private final ReadLatency latency = new ReadLatency();

    private void read(int count, long microseconds) {
        for (int i = 0; i < count; i++) {
            latency.add(microseconds * 1_000);
        }
    }

    @Test
    void aPauseDoesNotMakeTheDiskSlow() {
        read(100, 20);
        read(1, 1_000_000);
        assertTrue(latency.isQuick());
    }

    @Test
    void aSlowDiskIsNoticedSoonAndSoIsTheCacheAfterwards() {
        read(3, 8_000);
        assertFalse(latency.isQuick());
        read(100, 8_000);
        read(40, 20);
        assertTrue(latency.isQuick());
    }
}
