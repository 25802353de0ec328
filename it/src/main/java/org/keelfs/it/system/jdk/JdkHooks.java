package org.keelfs.it.system.jdk;

import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The methods that woven classes call in place of the JDK's clocks, timers, random numbers and
 * thread scheduler. {@code Redirections} lists the callers.
 *
 * <p>The weaver copies this class into the module java.base, and the JVM calls it while it boots.
 * It must therefore have no static initializer, and may refer only to classes of java.base.
 */
public final class JdkHooks {
    /** The part of the simulator that the JDK cannot see. */
    public interface Engine {
        /** Registers a new virtual thread, and returns the executor that is to run it. */
        Executor adopt(Thread thread);

        /** Runs a non-blocking task on the carrier thread, after a delay in nanoseconds. */
        Future<?> setTimer(Runnable task, long delayNs);

        /** Runs a task in a new thread of the current process, after a delay in nanoseconds. */
        Future<?> startLater(Runnable task, long delayNs);

        /**
         * Returns the next number of one of the current thread's random streams. Each source of
         * randomness has a stream of its own, so that a lazy initializer in the JDK, which draws
         * only in a JVM's first run, does not shift the numbers of the other sources.
         *
         * @param stream from 0 to {@link JdkHooks#RANDOM_STREAMS} - 1
         */
        long random(int stream);

        /** Returns a number for the thread that depends only on the seed. */
        long idOf(Thread thread);

        /**
         * Notes a resource that must be closed when the current process is killed.
         *
         * @param path of a file channel; null for other resources
         */
        void onOpened(AutoCloseable resource, @Nullable String path);
    }

    public static final int RANDOM_STREAMS = 4;

    /** The scheduler of the current run; null while the JVM boots. */
    public static @Nullable Engine engine;

    /** The monotonic clock of the host whose thread is running. */
    public static long monotonicNs;

    /** The wall clock of the host whose thread is running, in nanoseconds since 1970. */
    public static long wallNs;

    /**
     * Positive while code runs that must not affect the schedule. Static initializers are such
     * code, because they run only in the first run of a JVM.
     */
    public static int unscheduledDepth;

    private JdkHooks() {}

    private static Engine engine() {
        return Objects.requireNonNull(engine);
    }

    public static long nanoTime() {
        return unscheduledDepth > 0 ? 0 : monotonicNs;
    }

    public static long currentTimeMillis() {
        return wallNs / 1_000_000;
    }

    public static Instant instant() {
        return Instant.ofEpochSecond(0, wallNs);
    }

    public static long randomLong() {
        return draw(0);
    }

    public static long randomSeed() {
        return draw(1);
    }

    public static int randomInt() {
        return (int) draw(2);
    }

    public static void randomBytes(Object secureRandom, byte[] target) {
        for (int i = 0; i < target.length; i++) {
            target[i] = (byte) draw(3);
        }
    }

    private static long draw(int stream) {
        return engine == null ? 4711 : engine.random(stream);
    }

    public static Executor schedulerOf(Executor replaced, Thread thread) {
        return engine().adopt(thread);
    }

    public static Future<?> schedule(Object thread, Runnable task, long delay, TimeUnit unit) {
        return engine().setTimer(task, unit.toNanos(delay));
    }

    public static int threadHash(Thread thread) {
        return (int) engine().idOf(thread);
    }

    public static void onOpened(AutoCloseable resource, @Nullable String path) {
        if (engine != null) {
            engine.onOpened(resource, path);
        }
    }

    public static Executor asyncPool() {
        return Thread::startVirtualThread;
    }

    public static Executor delayedExecutor(long delay, TimeUnit unit) {
        return delayedExecutor(delay, unit, Runnable::run);
    }

    public static Executor delayedExecutor(long delay, TimeUnit unit, Executor executor) {
        return task -> {
            var _ = engine().startLater(() -> executor.execute(task), unit.toNanos(delay));
        };
    }

    public static void arrangeTimeout(CompletableFuture<?> future, long delayNs, Runnable task) {
        if (!future.isDone()) {
            Future<?> timer = engine().startLater(task, delayNs);
            var _ = future.whenComplete((_, _) -> timer.cancel(false));
        }
    }

    /**
     * Returns the virtual thread that runs in place of a platform thread, or null if the thread is
     * to start normally, because the JVM or the simulator starts it. The original object stays in
     * use, so that subclasses of {@link Thread} work.
     */
    @SuppressWarnings("DoNotCall") // The twin runs the body.
    public static @Nullable Thread twinOf(Thread thread) {
        if (!Thread.currentThread().isVirtual()
                || thread.getClass().getName().equals("jdk.internal.misc.InnocuousThread")) {
            return null;
        }
        if (thread instanceof ForkJoinWorkerThread) {
            throw new AssertionError("a ForkJoinPool cannot be simulated");
        }
        return Thread.ofVirtual()
                .name(thread.getName())
                .uncaughtExceptionHandler(thread.getUncaughtExceptionHandler())
                .unstarted(thread::run);
    }
}
