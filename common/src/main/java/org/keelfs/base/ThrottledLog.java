package org.keelfs.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Rate-limits log lines that a peer or an application can trigger at will. Only one line per key is
 * written in each interval, and the next one reports how many were suppressed. Thread-safe.
 */
public final class ThrottledLog {
    /** Number of keys. Further keys share one line, so that new keys cannot fill the log either. */
    private static final int KEYS_MAX = 100;

    private static final Object OTHERS = new Object();

    private final LongSupplier nanoTime;
    private final long pauseNs;
    private final Consumer<String> log;

    @GuardedBy("this")
    private final Map<Object, Said> lines = new HashMap<>();

    private static final class Said {
        final long atNs;
        long leftOut;

        Said(long atNs) {
            this.atNs = atNs;
        }
    }

    /** Writes one line a minute for each key. */
    public ThrottledLog(Consumer<String> log) {
        this(System::nanoTime, TimeUnit.MINUTES.toNanos(1), log);
    }

    /**
     * @param nanoTime as {@link System#nanoTime}
     * @param pauseNs minimum interval between two lines with the same key
     * @param log receives each line
     */
    public ThrottledLog(LongSupplier nanoTime, long pauseNs, Consumer<String> log) {
        this.nanoTime = nanoTime;
        this.pauseNs = pauseNs;
        this.log = log;
    }

    /**
     * Writes the line, or counts it as suppressed.
     *
     * @param key identifies lines that report the same thing, compared by {@code equals}
     */
    public void say(Object key, String line) {
        String more = admit(key);
        if (more != null) {
            log.accept(line + more);
        }
    }

    /**
     * For callers that write the line themselves, for example with a stack trace. Returns the text
     * to append to the line, which is usually empty, or null when the line is to be left out.
     */
    public @Nullable String admit(Object key) {
        long leftOut = take(key);
        if (leftOut < 0) {
            return null;
        }
        return leftOut == 0 ? "" : " (and %d more before)".formatted(leftOut);
    }

    /** Number of lines left out since the last one, or -1 when this line is left out too. */
    private synchronized long take(Object wanted) {
        long now = nanoTime.getAsLong();
        Object key = wanted;
        if (lines.size() >= KEYS_MAX && !lines.containsKey(key)) {
            lines.values().removeIf(said -> now - said.atNs >= pauseNs);
            key = lines.size() >= KEYS_MAX ? OTHERS : key;
        }
        Said last = lines.get(key);
        if (last != null && now - last.atNs < pauseNs) {
            last.leftOut++;
            return -1;
        }
        lines.put(key, new Said(now));
        return last == null ? 0 : last.leftOut;
    }
}
