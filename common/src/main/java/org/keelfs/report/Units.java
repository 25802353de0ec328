package org.keelfs.report;

import java.time.Duration;
import java.util.Locale;

/** Formats sizes and durations in human-readable form. */
public final class Units {
    private static final String[] BYTES = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};

    private Units() {}

    /** A size such as {@code 12.5 MiB}. */
    public static String bytes(long bytes) {
        double value = bytes;
        int unit = 0;
        while (value >= 1024 && unit < BYTES.length - 1) {
            value /= 1024;
            unit++;
        }
        return String.format(Locale.ROOT, unit == 0 ? "%.0f %s" : "%.1f %s", value, BYTES[unit]);
    }

    /** A time in one unit: {@code 40 s}, {@code 12 min}, {@code 3 h}, {@code 4 days}. */
    public static String time(Duration time) {
        long seconds = time.toSeconds();
        if (seconds < 7_200) {
            return seconds < 120 ? seconds + " s" : seconds / 60 + " min";
        }
        return seconds < 172_800 ? seconds / 3_600 + " h" : seconds / 86_400 + " days";
    }
}
