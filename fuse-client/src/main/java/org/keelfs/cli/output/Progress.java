package org.keelfs.cli.output;

import java.util.concurrent.TimeUnit;
import org.keelfs.report.Units;

/** Shows the progress of a copy on a terminal. Thread-safe. */
public final class Progress implements AutoCloseable {
    private static final long REDRAW_NS = TimeUnit.MILLISECONDS.toNanos(200);

    private final String name;
    private final long totalBytes;
    private final TerminalLine line = new TerminalLine();
    private final long startNs = System.nanoTime();
    private long drawnNs = startNs - REDRAW_NS;
    private long bytes;

    /**
     * @param totalBytes size of the whole copy, or 0 if unknown
     */
    public Progress(String name, long totalBytes) {
        this.name = name;
        this.totalBytes = totalBytes;
    }

    /** Sets the number of bytes copied so far. */
    public synchronized void onCopied(long soFar) {
        bytes = soFar;
        long now = System.nanoTime();
        if (now - drawnNs >= REDRAW_NS) {
            drawnNs = now;
            line.show(bytes, totalBytes, text());
        }
    }

    /** Adds to the number of bytes copied. */
    public synchronized void advance(long more) {
        onCopied(bytes + more);
    }

    /** The last line stays on the terminal. */
    @Override
    public synchronized void close() {
        line.end(text());
    }

    /** Bytes so far, rate and time. */
    private String text() {
        double seconds = Math.max(1, System.nanoTime() - startNs) / 1e9;
        String rate = Units.bytes((long) (bytes / seconds));
        String time = TerminalLine.time(seconds);
        return "%s: %s, %s/s, %s".formatted(name, Units.bytes(bytes), rate, time);
    }
}
