package org.keelfs.it.system.host;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseMode;

/**
 * The event log of a run: its calls, faults and log lines. Checks report their results here, and
 * the first one that fails is recorded and ends the run.
 */
public final class Journal {
    /**
     * A check that has failed.
     *
     * @param check a few words that are the same for all failures of this kind
     * @param stacks of the threads that were waiting
     */
    public record Violation(String check, String detail, String stacks) {}

    private final SeededScheduler scheduler;
    private final List<String> lines = new ArrayList<>();
    private @Nullable Violation violation;
    private long comparisons;
    private long calls;
    private long longestCallNs;

    private final Map<LeaseMode, Long> requestsUnder = new EnumMap<>(LeaseMode.class);

    public Journal(SeededScheduler scheduler) {
        this.scheduler = scheduler;
    }

    /** Adds a line, prefixed with the virtual time in seconds. */
    public void add(String line) {
        long us = scheduler.nowNs() / VirtualTime.US;
        String fraction = Long.toString(1_000_000 + us % 1_000_000).substring(1);
        lines.add(us / 1_000_000 + "." + fraction + " " + line);
    }

    /** Counts a request to which a mount has replied. */
    public void onCall(long tookNs) {
        calls++;
        longestCallNs = Math.max(longestCallNs, tookNs);
        scheduler.addToHash(tookNs);
    }

    public void onRequestUnder(LeaseMode mode) {
        requestsUnder.merge(mode, 1L, Long::sum);
    }

    /** The number of requests for an inode whose lease the mount held in this mode. */
    public long requestsUnder(LeaseMode mode) {
        return requestsUnder.getOrDefault(mode, 0L);
    }

    public long calls() {
        return calls;
    }

    /** Returns the time of the slowest request since the last call of this method. */
    public long takeLongestCallNs() {
        long longestNs = longestCallNs;
        longestCallNs = 0;
        return longestNs;
    }

    public List<String> lines() {
        return lines;
    }

    /** The number of lines that contain the text. */
    public long count(String text) {
        return lines.stream().filter(line -> line.contains(text)).count();
    }

    public @Nullable Violation violation() {
        return violation;
    }

    /** The number of calls of {@link #check}. A run without any has verified little. */
    public long comparisons() {
        return comparisons;
    }

    /** Ends the run with a violation, unless the condition holds. */
    public void check(boolean holds, String check, Supplier<String> detail) {
        comparisons++;
        if (!holds) {
            fail(check, detail.get());
        }
    }

    /** Ends the run with a violation, as soon as the calling thread waits. */
    public void fail(String check, String detail) {
        if (violation == null) {
            add("VIOLATION " + check);
            violation = new Violation(check, detail, scheduler.waitingThreads());
            scheduler.end();
        }
    }

    /** Ends the run because of an unexpected exception. */
    public void fail(String where, Throwable thrown) {
        var trace = new StringWriter();
        thrown.printStackTrace(new PrintWriter(trace));
        Throwable cause = thrown;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        String frame = framesOf(cause.getStackTrace()).stream().findFirst().orElse(where);
        fail(cause.getClass().getSimpleName() + " in " + frame, where + ": " + trace);
    }

    /** The frames of the product and of the kernel's invalidations, without the decorators. */
    static List<String> framesOf(StackTraceElement[] stack) {
        return Stream.of(stack)
                .filter(Journal::isOfInterest)
                .map(
                        frame ->
                                frame.getClassName().replaceAll(".*\\.", "")
                                        + ("." + frame.getMethodName())
                                        + (":" + frame.getLineNumber()))
                .toList();
    }

    private static boolean isOfInterest(StackTraceElement frame) {
        String type = frame.getClassName();
        return type.startsWith("org.keelfs.it.")
                ? type.endsWith("KernelModel")
                : type.startsWith("org.keelfs.") && !type.endsWith("FileSystem");
    }
}
