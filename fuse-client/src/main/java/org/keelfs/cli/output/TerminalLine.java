package org.keelfs.cli.output;

import java.io.IOException;
import java.nio.file.Path;
import org.keelfs.base.Printable;
import org.keelfs.client.transfer.ProgressLine;

/**
 * A progress line on standard error that is redrawn in place. Shows nothing if standard error is
 * not a terminal. Used by one thread.
 */
public final class TerminalLine implements ProgressLine {
    private static final String CLEAR = "\r\033[K";
    private static final int BAR = 20;

    private final boolean shown = isTerminal(2);
    private long firstDone;
    private long lastDone;
    private long sinceNs;

    /** Whether this file descriptor of the process is a terminal. */
    public static boolean isTerminal(int descriptor) {
        try {
            String file = Path.of("/proc/self/fd/" + descriptor).toRealPath().toString();
            return file.startsWith("/dev/pts/") || file.startsWith("/dev/tty");
        } catch (IOException e) {
            return false;
        }
    }

    @Override
    public boolean isShown() {
        return shown;
    }

    /** Replaces the line. */
    @Override
    public void show(String line) {
        if (shown) {
            System.err.print(CLEAR + Printable.of(line));
        }
    }

    /** The last line stays on the terminal. */
    @Override
    public void end(String line) {
        if (shown) {
            System.err.println(CLEAR + Printable.of(line));
        }
    }

    /**
     * Shows a bar, a text, and the remaining time as estimated from the speed so far.
     *
     * @param done the amount of work done; a value below the previous one restarts the estimate
     * @param total the total amount of work, or 0 if unknown
     */
    @Override
    public void show(long done, long total, String text) {
        long nowNs = System.nanoTime();
        if (done < lastDone || sinceNs == 0) {
            sinceNs = nowNs;
            firstDone = done;
        }
        lastDone = done;
        long more = done - firstDone;
        String left =
                more == 0 || done > total
                        ? ""
                        : ", %s left"
                                .formatted(time((nowNs - sinceNs) / 1e9 / more * (total - done)));
        show(bar(done, total) + " " + text + left);
    }

    /** Minutes and seconds. */
    static String time(double seconds) {
        long whole = Math.round(seconds);
        return "%d:%02d".formatted(whole / 60, whole % 60);
    }

    /** A bar such as {@code [=====> ]}. The total may be an estimate, so any count is accepted. */
    public static String bar(long done, long total) {
        int filled = (int) (total <= 0 ? BAR : Math.clamp(done, 0, total) * BAR / total);
        return "["
                + "=".repeat(filled)
                + (filled < BAR ? ">" : "")
                + " ".repeat(Math.max(0, BAR - filled - 1))
                + "]";
    }
}
