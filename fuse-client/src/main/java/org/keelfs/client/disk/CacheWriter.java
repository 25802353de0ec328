package org.keelfs.client.disk;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.ThrottledLog;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The one thread that changes a {@link CacheDirectory}. Each second it opens and locks the
 * directory if that has failed so far, and evicts what no longer fits. It also keeps the latest
 * problem for people to see. Thread-safe.
 */
final class CacheWriter {
    private static final Logger LOG = LoggerFactory.getLogger(CacheWriter.class);

    /** How long a command's request waits for the disk. It uses a lease that others may need. */
    static final long PATIENCE_MS = 1_000;

    private static final String SILENT = CacheRequest.SILENT;

    private static final String LOCKED =
            "another mount of the volume fills it, so this one only reads it: give it another cache-dir";

    /** A problem is shown for this long after it has last occurred. */
    private static final long PROBLEM_NS = TimeUnit.MINUTES.toNanos(1);

    private static final long SILENT_NS = TimeUnit.SECONDS.toNanos(10);

    /** Files are counted and evicted for so long at a time. */
    private static final long SCAN_NS = TimeUnit.MILLISECONDS.toNanos(250);

    /** Works on the directory. */
    interface Task<T> {
        T run(CacheDirectory directory) throws IOException;
    }

    record Sizes(long used, long pinned, long capacity, long evicted) {}

    private record Problem(String text, long atNs) {}

    private final Path root;
    private final long limitBytes;
    private final ScheduledExecutorService thread;
    private final ScheduledFuture<?> ticks;
    private final ThrottledLog log = new ThrottledLog(LOG::warn);
    private volatile @Nullable CacheDirectory directory;

    /** Why nothing can be written, or an empty string. */
    private volatile String obstacle = SILENT;

    private volatile Sizes sizes = new Sizes(0, 0, 0, 0);
    private volatile @Nullable Problem problem;
    private volatile long activeNs = System.nanoTime();
    private CompletableFuture<?> settling = CompletableFuture.completedFuture(true);

    CacheWriter(Path root, long limitBytes, ScheduledExecutorService thread) {
        this.root = root;
        this.limitBytes = limitBytes;
        this.thread = thread;
        this.ticks = thread.scheduleWithFixedDelay(this::tick, 0, 1, TimeUnit.SECONDS);
    }

    Path root() {
        return root;
    }

    /** Null while the directory cannot be opened. */
    @Nullable CacheDirectory directory() {
        return directory;
    }

    boolean isReady() {
        return obstacle.isEmpty();
    }

    Sizes sizes() {
        return sizes;
    }

    private void tick() {
        try {
            CacheDirectory open = directory;
            if (open == null || open.isGone()) {
                directory = null;
                sizes = new Sizes(0, 0, 0, 0);
                if (open != null) {
                    open.close();
                }
                open = new CacheDirectory(root, limitBytes);
                directory = open;
            }
            if (open.tryLock()) {
                long untilNs = System.nanoTime() + SCAN_NS;
                while (open.scanMore() && System.nanoTime() - untilNs < 0) {
                    activeNs = System.nanoTime();
                }
                long capacity = open.capacityBytes();
                while (open.usedBytes() > capacity
                        && open.evictOne()
                        && System.nanoTime() - untilNs < 0) {
                    activeNs = System.nanoTime();
                }
                sizes =
                        new Sizes(
                                open.usedBytes(),
                                open.pinnedBytes(),
                                open.capacityBytes(),
                                open.evictedBytes());
                obstacle = "";
            } else {
                obstacle = LOCKED;
            }
        } catch (IOException | RuntimeException e) {
            obstacle = describe(e);
            log.say(obstacle, "The disk cache in %s is off: %s".formatted(root, obstacle));
        }
        activeNs = System.nanoTime();
    }

    /** Runs a task that changes the directory. It fails without the lock. */
    <T> CompletableFuture<T> submit(Task<T> task) {
        return inspect(
                open -> {
                    if (!isReady()) {
                        throw new IOException(obstacle);
                    }
                    try {
                        return task.run(open);
                    } catch (IOException | DirectoryIteratorException e) {
                        onProblem(describe(e));
                        throw new IOException(describe(e), e);
                    }
                });
    }

    /** Runs a task that changes nothing. */
    <T> CompletableFuture<T> inspect(Task<T> task) {
        var result = new CompletableFuture<T>();
        Runnable step =
                () -> {
                    try {
                        if (!(directory instanceof CacheDirectory open)) {
                            throw new IOException(obstacle);
                        }
                        result.complete(task.run(open));
                    } catch (IOException | RuntimeException e) {
                        result.completeExceptionally(e);
                    }
                    activeNs = System.nanoTime();
                };
        try {
            thread.execute(step);
        } catch (RejectedExecutionException e) {
            result.completeExceptionally(e);
        }
        return result;
    }

    /** Waits for a task as long as a command may. */
    static <T> T await(CompletableFuture<T> task) throws IOException {
        try {
            return task.get(PATIENCE_MS, TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw new IOException(describe(e.getCause()), e);
        } catch (TimeoutException e) {
            throw new IOException(SILENT, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    /** Brings the sizes up to date, unless that takes more than a second. */
    void settle() {
        if (!isSilent()) {
            briefly(beginSettling());
        }
    }

    /** Callers share one count, so that they cannot keep the thread from its writes. */
    private synchronized CompletableFuture<?> beginSettling() {
        if (settling.isDone()) {
            var _ = submit(CacheWriter::recount);
            settling = CompletableFuture.runAsync(this::tick, thread);
        }
        return settling;
    }

    private static boolean recount(CacheDirectory open) throws IOException {
        long untilNs = System.nanoTime() + SCAN_NS;
        for (int i = 0; i < CacheDirectory.BUCKETS && System.nanoTime() - untilNs < 0; i++) {
            open.recount();
        }
        return true;
    }

    private static void briefly(CompletableFuture<?> step) {
        step.copy().completeOnTimeout(null, 1, TimeUnit.SECONDS).join();
    }

    private boolean isSilent() {
        return System.nanoTime() - activeNs > SILENT_NS;
    }

    void onProblem(Exception failure) {
        onProblem(describe(failure));
    }

    void onProblem(String text) {
        problem = new Problem(text, System.nanoTime());
        log.say(
                this,
                "The disk cache in %s: %s; the nodes serve what it lacks".formatted(root, text));
    }

    /** Why the cache does not work in full, or an empty string. */
    String problem() {
        if (isSilent() || !isReady()) {
            return isSilent() ? SILENT : obstacle;
        }
        if (sizes.capacity == 0) {
            return "less than a tenth of its disk is free";
        }
        if (sizes.pinned > sizes.capacity) {
            return "pinned files take more than its size: drop some, or give it more space";
        }
        return problem instanceof Problem(String text, long atNs)
                        && System.nanoTime() - atNs < PROBLEM_NS
                ? text
                : "";
    }

    private static String describe(@Nullable Throwable failure) {
        return switch (failure) {
            case AccessDeniedException e -> e.getFile() + ": permission denied";
            case FileAlreadyExistsException e -> e.getFile() + " is not a directory";
            case IOException e when e.getMessage() instanceof String message -> message;
            case null, default -> String.valueOf(failure);
        };
    }

    /** Gives the waiting tasks a second, and releases the lock. */
    void close() {
        ticks.cancel(false);
        briefly(CompletableFuture.runAsync(this::unlock, thread));
    }

    private void unlock() {
        obstacle = "the mount has ended";
        try {
            if (directory instanceof CacheDirectory open) {
                open.close();
            }
        } catch (IOException e) {
            onProblem(e);
        }
    }
}
