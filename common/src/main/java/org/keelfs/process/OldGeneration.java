package org.keelfs.process;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.util.concurrent.locks.LockSupport;

/**
 * Keeps resident memory low by collecting the old generation before it grows much beyond its live
 * objects. The serial and parallel collectors of JDK 25 would first let it grow to the heap limit.
 * That limit has to be far above the usual need, so garbage would take up most of the resident
 * memory (decision 0122).
 */
public final class OldGeneration {
    private static final long POLL_INTERVAL_NS = 1_000_000_000;

    private OldGeneration() {}

    /**
     * Checks the heap every second. Never returns, so run it on a daemon thread.
     *
     * @param growthMib growth that is always allowed. A smaller value means more collections
     * @param growthPercent allowed growth as a percentage of the live objects, if that is more
     */
    public static void watch(long growthMib, int growthPercent) {
        long liveBytes = 0;
        while (true) {
            LockSupport.parkNanos(POLL_INTERVAL_NS);
            long usedBytes = usedBytes();
            if (usedBytes
                    > liveBytes + Math.max(growthMib << 20, liveBytes * growthPercent / 100)) {
                System.gc();
                liveBytes = usedBytes();
            } else {
                // The JVM has collected by itself.
                liveBytes = Math.min(liveBytes, usedBytes);
            }
        }
    }

    /**
     * Returns the usage of the old generation. Its pools are recognized by their usage threshold,
     * which the young generation does not support.
     */
    private static long usedBytes() {
        return ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getType() == MemoryType.HEAP)
                .filter(MemoryPoolMXBean::isUsageThresholdSupported)
                .mapToLong(pool -> pool.getUsage().getUsed())
                .sum();
    }
}
