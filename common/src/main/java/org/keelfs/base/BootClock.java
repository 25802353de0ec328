package org.keelfs.base;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;

/**
 * CLOCK_BOOTTIME of Linux. The JDK has no method for this clock. A call costs little more than
 * nanoTime.
 */
final class BootClock {
    private static final int CLOCK_BOOTTIME = 7;
    private static final long NS_PER_S = 1_000_000_000L;

    private static final MethodHandle CLOCK_GETTIME = link();

    private BootClock() {}

    /**
     * Links clock_gettime as a critical function, which suits it because the call never blocks and
     * may write into a heap array.
     */
    @SuppressWarnings("restricted")
    private static MethodHandle link() {
        var linker = Linker.nativeLinker();
        return linker.downcallHandle(
                linker.defaultLookup().findOrThrow("clock_gettime"),
                FunctionDescriptor.of(
                        ValueLayout.JAVA_INT, ValueLayout.JAVA_INT, ValueLayout.ADDRESS),
                Linker.Option.critical(true));
    }

    static long nanoTime() {
        long[] timespec = new long[2];
        int result;
        try {
            result =
                    (int)
                            CLOCK_GETTIME.invokeExact(
                                    CLOCK_BOOTTIME, MemorySegment.ofArray(timespec));
        } catch (Throwable e) {
            throw new IllegalStateException("clock_gettime", e);
        }
        Invariant.check(result == 0, "clock_gettime knows no CLOCK_BOOTTIME");
        return timespec[0] * NS_PER_S + timespec[1];
    }
}
