package org.keelfs.base;

/**
 * The source of time for drivers, the classes that perform I/O for a state machine. State machines
 * never read a clock: they receive {@code nowNs} as an argument.
 */
public interface Clock {
    /** Monotonic nanoseconds of this process, like {@link System#nanoTime()}. */
    long nanoTime();

    /**
     * Monotonic nanoseconds that keep advancing while the host is suspended, unlike {@link
     * #nanoTime}. Leases need this clock, because the server does not wait for a suspended host.
     */
    long sinceBootNs();

    /** Nanoseconds since 1970-01-01T00:00Z, for times that users see. This clock may jump. */
    long wallNs();

    /** The host's own clocks. */
    Clock SYSTEM =
            new Clock() {
                @Override
                public long nanoTime() {
                    return System.nanoTime();
                }

                @Override
                public long sinceBootNs() {
                    return BootClock.nanoTime();
                }

                @Override
                public long wallNs() {
                    var now = java.time.Instant.now();
                    return Math.addExact(
                            Math.multiplyExact(now.getEpochSecond(), 1_000_000_000L),
                            now.getNano());
                }
            };
}
