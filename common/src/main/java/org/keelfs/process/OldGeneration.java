package org.keelfs.process;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.util.concurrent.locks.LockSupport;

/**
 * Collects the old generation before it grows much beyond its live objects. The serial and the
 * parallel collector of JDK 25 first let it grow to the limit of the heap. That limit has to be far
 * above the usual need, so garbage would take most of the resident memory (decision 0122).
 */
public final class OldGeneration {
    private static final long POLL_INTERVAL_NS = 1_000_000_000;

    private OldGeneration() {}

    /**
     * Looks at the heap every second. Never returns: a daemon thread runs it.
     *
     * @param growthMib growth that is always allowed. Less means more collections
     * @param growthPercent the same as a share of the live objects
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

    /** The pools of the young generation support no threshold. */
    private static long usedBytes() {
        return ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getType() == MemoryType.HEAP)
                .filter(MemoryPoolMXBean::isUsageThresholdSupported)
                .mapToLong(pool -> pool.getUsage().getUsed())
                .sum();
    }
}
