package org.keelfs.base;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;

/**
 * A ring buffer of the most recent FUSE calls and RPCs of this process, for {@code keelfs trace}.
 * It records only while a reader is polling it. Otherwise it holds no memory, and costs each call
 * one volatile read. Thread-safe.
 */
public final class CallTrace {
    /** The trace that RPCs and the FUSE adapter write to. */
    public static final CallTrace PROCESS = new CallTrace(System::nanoTime);

    /** About 5 MiB. A reader that falls further behind misses calls. */
    static final int SPANS_MAX = 32_768;

    /** The recording ends this long after the last read. */
    static final long LISTEN_NS = 5_000_000_000L;

    /**
     * A completed call.
     *
     * @param startUs microseconds since 1970
     * @param layer "fuse" or "rpc"
     * @param thread the application's thread; 0 for an RPC, and for a request of the kernel itself
     * @param subject the inode and its name or range, or the peer
     * @param result "ok", an errno or an RPC status
     */
    public record Span(
            long startUs,
            long durationUs,
            String layer,
            String call,
            int thread,
            String subject,
            String result) {}

    /**
     * A page of calls, in order of completion.
     *
     * @param next the cursor of the following page
     * @param missed number of calls before this page that were overwritten
     * @param resumed whether the recording was off before this read
     */
    public record TracePage(List<Span> spans, long next, long missed, boolean resumed) {}

    private final LongSupplier nanoTime;
    private final ArrayList<Span> ring = new ArrayList<>();
    private volatile boolean on;

    /** Numbers of the first call of this recording, and of the next call. */
    private long first;

    private long next;
    private long readNs;

    /** Microseconds since 1970 at which the monotonic clock was 0. */
    private long originUs;

    CallTrace(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    /**
     * Returns whether calls are being recorded. Check it before building the arguments of {@link
     * #add}.
     */
    public boolean isOn() {
        return on;
    }

    /**
     * Records a call that ends now. {@link Span} describes the arguments.
     *
     * @param beganNs {@link System#nanoTime} of its start
     */
    public synchronized void add(
            long beganNs, String layer, String call, int thread, String subject, String result) {
        long nowNs = nanoTime.getAsLong();
        if (!on || nowNs - readNs > LISTEN_NS) {
            on = false;
            first = next;
            ring.clear();
            ring.trimToSize();
            return;
        }
        var span =
                new Span(
                        originUs + beganNs / 1_000,
                        (nowNs - beganNs) / 1_000,
                        layer,
                        call,
                        thread,
                        subject,
                        result);
        if (ring.size() < SPANS_MAX) {
            ring.add(span);
        } else {
            ring.set(slot(next), span);
        }
        next++;
    }

    private int slot(long number) {
        return (int) ((number - first) % SPANS_MAX);
    }

    /**
     * Returns the next calls, and starts or extends the recording. Several readers do not disturb
     * each other.
     *
     * @param cursor {@link TracePage#next} of the previous page, or a negative value to begin now
     */
    public synchronized TracePage read(long cursor, int countMax) {
        readNs = nanoTime.getAsLong();
        boolean resumed = !on;
        if (resumed) {
            originUs = ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now()) - readNs / 1_000;
            on = true;
        }
        long wanted = cursor < 0 ? next : Math.min(cursor, next);
        long from = Math.max(wanted, next - ring.size());
        long end = Math.min(next, from + countMax);
        return new TracePage(
                LongStream.range(from, end).mapToObj(number -> ring.get(slot(number))).toList(),
                end,
                from - wanted,
                resumed);
    }
}
