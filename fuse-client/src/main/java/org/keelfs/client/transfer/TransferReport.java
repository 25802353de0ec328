package org.keelfs.client.transfer;

import java.util.EnumSet;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.report.Units;

/**
 * Tracks the outcome of an export or import: counts the entries, displays the progress, and reports
 * the entries that are left out. It also decides whether an error affects only one entry or must
 * abort the command. Guarded by its own monitor.
 */
public final class TransferReport {
    private static final long REDRAW_NS = 200_000_000;
    private static final int COUNT_STEP = 1_000;

    /** Errors that affect only one entry. Any other error would also hit the following entries. */
    private static final Set<Errno> OF_ONE_ENTRY =
            EnumSet.of(
                    Errno.EACCES,
                    Errno.EPERM,
                    Errno.EROFS,
                    Errno.EINVAL,
                    Errno.ENOENT,
                    Errno.EEXIST,
                    Errno.EBUSY,
                    Errno.ENOTDIR,
                    Errno.EISDIR,
                    Errno.ELOOP,
                    Errno.ENOTEMPTY,
                    Errno.ENAMETOOLONG,
                    Errno.E2BIG,
                    Errno.ERANGE,
                    Errno.EFBIG,
                    Errno.EOPNOTSUPP);

    /**
     * EIO is treated as the failure of one file, unless nothing has succeeded for this long. The
     * command is then aborted, because each further file would wait for its own timeout.
     */
    private static final long OUTAGE_NS = TimeUnit.MINUTES.toNanos(3);

    private final Consumer<String> messages;
    private final ProgressLine line;
    private final long startNs = System.nanoTime();
    private long drawnNs = startNs;
    private long entries;
    private long bytes;
    private long failures;
    private long progressNs = startNs;

    /**
     * Balance of EIO failures against the entries copied since. Each failure counts twice, because
     * a failed entry may also be counted as copied.
     */
    private int unreadable;

    /** Total number of entries, or 0 if it is unknown. */
    private long totalEntries;

    /**
     * @param messages gets a line for each warning, and for each entry that is left out
     */
    public TransferReport(Consumer<String> messages, ProgressLine line) {
        this.line = line;
        this.messages = messages;
    }

    /** Whether the work can go on with the next entry. */
    static boolean isOfOneEntry(FsException failure) {
        return OF_ONE_ENTRY.contains(failure.errno());
    }

    /** Returns a copy of a failure with the path prepended to its message. */
    public static FsException at(Object path, FsException failure) {
        return new FsException(failure.errno(), path + ": " + reason(failure), failure);
    }

    private static String reason(FsException failure) {
        return failure.errno().name().equals(failure.getMessage())
                ? LocalFiles.describe(failure.errno().number())
                : String.valueOf(failure.getMessage());
    }

    synchronized void onCopied(int moreEntries, long moreBytes) {
        entries += moreEntries;
        bytes += moreBytes;
        long nowNs = System.nanoTime();
        unreadable -= moreEntries;
        if (moreBytes > 0 || unreadable <= 0) {
            progressNs = nowNs;
            unreadable = 0;
        }
        if (line.isShown() && nowNs - drawnNs >= REDRAW_NS) {
            drawnNs = nowNs;
            if (totalEntries == 0) {
                line.show(text());
            } else {
                line.show(entries, totalEntries, text());
            }
        }
    }

    synchronized void warn(String message) {
        line.show("");
        messages.accept(Printable.of(message));
    }

    void onSocket(EntryPath path) {
        warn(path + ": a socket is skipped");
    }

    /** Reports the failure of one entry, or throws it if it must abort the command. */
    void onFailure(Object path, FsException failure) {
        if (failure.errno() == Errno.EIO ? isOutage() : !isOfOneEntry(failure)) {
            throw at(path, failure);
        }
        onLeftOut(path, reason(failure));
    }

    private synchronized boolean isOutage() {
        unreadable += 2;
        return unreadable > 2 && System.nanoTime() - progressNs > OUTAGE_NS;
    }

    /** Runs the step of one entry, and passes its failure to {@link #onFailure}. */
    void attempt(EntryPath path, Runnable step) {
        try {
            step.run();
        } catch (FsException e) {
            onFailure(path, e);
        }
    }

    /** Counts the entries of a tree for the progress bar, if the bar is visible. */
    void count(TreeWalk walk) {
        long count = 0;
        while (line.isShown() && walk.next() != null) {
            if (++count % COUNT_STEP == 0) {
                line.show("counting: " + Plural.of(count, "entry", "entries"));
            }
        }
        synchronized (this) {
            totalEntries = count;
        }
    }

    synchronized void onLeftOut(Object path, String why) {
        failures++;
        warn(path + ": " + why);
    }

    synchronized long failures() {
        return failures;
    }

    /** Leaves the last line of progress on the terminal. */
    public synchronized void end() {
        line.end(text());
    }

    /** Throws if any entry has failed. */
    public synchronized void requireComplete() {
        if (failures > 0) {
            throw new TransferException(
                    Errno.EIO,
                    Plural.of(failures, "entry is", "entries are") + " missing or incomplete");
        }
    }

    private String text() {
        if (totalEntries != 0) {
            return String.format(
                    Locale.ROOT, "%,d of %s", entries, Plural.of(totalEntries, "entry", "entries"));
        }
        double seconds = Math.max(1, System.nanoTime() - startNs) / 1e9;
        return "%s, %s, %s/s"
                .formatted(
                        Plural.of(entries, "entry", "entries"),
                        Units.bytes(bytes),
                        Units.bytes((long) (bytes / seconds)));
    }
}
