package org.keelfs.it.system.host;

import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.system.jdk.JdkHooks;

/**
 * Runs all threads of a simulation one at a time, in an order that depends only on a seed.
 *
 * <p>Every thread is virtual, and the thread that calls {@link #run} is their only carrier. A
 * <i>step</i> runs one thread until it waits or is preempted. When no thread is ready, time jumps
 * to the next timer, so that a timeout of a minute costs no more than one of a millisecond.
 *
 * <p>The simulator's own classes have no preemption points. They therefore need no locks: their
 * threads can be switched only where they wait.
 */
public final class SeededScheduler implements JdkHooks.Engine {
    /** The time that a step takes. Without it, a thread that spins would stop the clock. */
    private static final long STEP_NS = 2 * US;

    /** A slow thread is delayed only this many times, so that it causes no timeouts. */
    private static final int SLOW_STEPS = 4;

    private static final long DELAY_MAX_NS = 1L << 60;

    /** For code that must not affect the run. */
    private static final SplittableRandom UNSCHEDULED = new SplittableRandom(1);

    private static @Nullable SeededScheduler active;

    private final long seed;
    private final SplittableRandom random;
    private final Thread carrier = Thread.currentThread();
    private final Map<Integer, ScheduledThread> threads = new LinkedHashMap<>();
    private final List<ScheduledThread> ready = new ArrayList<>();
    private final List<ScheduledThread> atMonitors = new ArrayList<>();
    private final List<ScheduledThread> paused = new ArrayList<>();
    private final PriorityQueue<VirtualTimer> timers = new PriorityQueue<>();
    private final List<VirtualHost> hosts = new ArrayList<>();
    private final VirtualNetwork network = new VirtualNetwork(this);
    private @Nullable ScheduledThread running;

    /** The process of the thread that is being created, if it is not that of its creator. */
    private @Nullable VirtualProcess spawning;

    private int threadCount;
    private long timerCount;
    private long nowNs;
    private long hash;
    private boolean ended;

    /** A virtual thread, and the executor through which the JDK asks to continue it. */
    private final class ScheduledThread implements Executor {
        final int id = ++threadCount;
        final VirtualProcess process = spawning != null ? spawning : process();
        final Thread thread;
        final @Nullable SplittableRandom[] streams = new SplittableRandom[JdkHooks.RANDOM_STREAMS];
        final long delayNs = Preemption.chooseDelayNs(random);
        int slowStepsLeft = delayNs > 0 ? SLOW_STEPS : 0;
        Runnable continuation = () -> {};
        long stallNs;
        boolean atMonitor;

        ScheduledThread(Thread thread) {
            this.thread = thread;
        }

        @Override
        public void execute(Runnable next) {
            if (!Thread.currentThread().isVirtual() && !Thread.currentThread().equals(carrier)) {
                throw new AssertionError("a thread outside the simulation wakes " + thread);
            }
            continuation = next;
            if (slowStepsLeft > 0
                    && !equals(running)) { // It has waited, and was not just preempted.
                slowStepsLeft--;
                stallNs += delayNs;
            }
            if (stallNs > 0) {
                after(stallNs, () -> ready.add(this));
            } else {
                ready.add(this);
            }
            stallNs = 0;
        }
    }

    /** Cancelling the future cancels the timer. */
    private static final class VirtualTimer extends CompletableFuture<Boolean>
            implements Comparable<VirtualTimer> {
        final long dueNs;
        final long number;
        @Nullable Runnable task;

        VirtualTimer(long dueNs, long number, Runnable task) {
            this.dueNs = dueNs;
            this.number = number;
            this.task = task;
        }

        @Override
        public boolean cancel(boolean mayInterrupt) {
            task = null;
            return complete(false);
        }

        @Override
        public int compareTo(VirtualTimer other) {
            return dueNs != other.dueNs
                    ? Long.compare(dueNs, other.dueNs)
                    : Long.compare(number, other.number);
        }
    }

    /** Takes control of this JVM's threads and clocks, in place of the last run's scheduler. */
    public SeededScheduler(long seed) {
        this.seed = seed;
        this.random = new SplittableRandom(seed);
        Preemption.disable();
        active = this;
        JdkHooks.engine = this;
    }

    /** The scheduler of the current run. */
    public static SeededScheduler active() {
        return Objects.requireNonNull(active, "no simulation is running");
    }

    /** The process of the running thread, or null if the carrier itself is running. */
    public static @Nullable VirtualProcess runningProcess() {
        return active != null && active.running != null ? active.running.process : null;
    }

    /** The process of the calling thread. */
    public static VirtualProcess process() {
        return Objects.requireNonNull(runningProcess(), "not in a simulated process");
    }

    /** The random numbers for the timing of disks, the network and preemptions. */
    SplittableRandom random() {
        return random;
    }

    long nowNs() {
        return nowNs;
    }

    public VirtualNetwork network() {
        return network;
    }

    /** Adds a host with a perfect clock and an empty disk. */
    public VirtualHost addHost(String name) {
        hosts.add(new VirtualHost(name, this));
        return hosts.getLast();
    }

    /** A hash of all steps so far. Two runs with the same hash have had the same schedule. */
    public long hash() {
        return hash;
    }

    /** Includes an event in the {@link #hash}. */
    public void addToHash(long value) {
        hash = (hash * 31 + value) * 0x9E3779B97F4A7C15L + nowNs;
    }

    /** Runs the body and all threads that it starts, until it returns or {@link #end} is called. */
    public void run(Runnable body) {
        addHost("simulator")
                .startProcess()
                .spawn(
                        "simulator",
                        () -> {
                            body.run();
                            end();
                        });
        try {
            while (!ended) {
                fireTimers();
                Collections.swap(ready, random.nextInt(ready.size()), ready.size() - 1);
                ScheduledThread next = ready.removeLast();
                if (next.process.isPaused()) {
                    paused.add(next);
                } else if (next.process.isAlive()) {
                    step(next);
                }
            }
        } finally {
            running = null;
            hosts.forEach(VirtualHost::close);
        }
    }

    /** Ends the run after the current step. */
    public void end() {
        ended = true;
    }

    /** Fires the timers that are due, and advances the time until a thread is ready. */
    private void fireTimers() {
        while (ready.isEmpty() || (!timers.isEmpty() && timers.element().dueNs <= nowNs)) {
            VirtualTimer timer = timers.remove();
            if (timer.task instanceof Runnable task) {
                nowNs = Math.max(nowNs, timer.dueNs);
                task.run();
            }
        }
    }

    private void step(ScheduledThread next) {
        nowNs += STEP_NS;
        addToHash(next.id);
        next.process.host().showClocks(nowNs);
        if (next.atMonitor) {
            atMonitors.remove(next);
        }
        running = next;
        next.continuation.run();
        running = null;
        next.atMonitor = JdkThreads.isAtMonitor(next.thread);
        if (next.atMonitor) {
            atMonitors.add(next);
        } else if (!next.thread.isAlive()) {
            threads.remove(next.id);
        }
        for (ScheduledThread waiting : atMonitors) {
            if (JdkThreads.isToBeUnblocked(waiting.thread)) {
                JdkThreads.unblockAll();
                break;
            }
        }
    }

    void onResumed() {
        ready.addAll(paused);
        paused.clear();
    }

    Thread spawn(VirtualProcess process, String name, Runnable body) {
        spawning = process;
        Thread thread = Thread.ofVirtual().name(name).unstarted(body);
        spawning = null;
        thread.start();
        return thread;
    }

    /**
     * Suspends the calling thread for this duration. Neither an interrupt nor an unpark wakes it
     * early.
     */
    public void stall(long durationNs) {
        ScheduledThread caller = Objects.requireNonNull(running);
        caller.stallNs = durationNs;
        Thread.yield();
        caller.stallNs = 0;
    }

    /**
     * Runs a non-blocking task on the carrier thread, after a delay in true time (without the drift
     * of a host's clock).
     */
    public void after(long delayNs, Runnable task) {
        var _ = addTimer(delayNs, task);
    }

    private VirtualTimer addTimer(long delayNs, Runnable task) {
        var timer = new VirtualTimer(nowNs + Math.max(0, delayNs), timerCount++, task);
        timers.add(timer);
        return timer;
    }

    @Override
    public Future<?> setTimer(Runnable task, long delayNs) {
        return addTimer(process().host().trueDuration(Math.min(delayNs, DELAY_MAX_NS)), task);
    }

    @Override
    public Future<?> startLater(Runnable task, long delayNs) {
        VirtualProcess process = process();
        return setTimer(() -> process.spawn("delayed", task), delayNs);
    }

    @Override
    public Executor adopt(Thread thread) {
        var adopted = new ScheduledThread(thread);
        threads.put(adopted.id, adopted);
        return adopted;
    }

    @Override
    public long idOf(Thread thread) {
        return thread.isVirtual() ? ((ScheduledThread) JdkThreads.schedulerOf(thread)).id : 0;
    }

    @Override
    public long random(int stream) {
        if (running == null || JdkHooks.unscheduledDepth > 0) {
            return UNSCHEDULED.nextLong();
        }
        SplittableRandom numbers = running.streams[stream];
        if (numbers == null) {
            long number = (long) running.id * JdkHooks.RANDOM_STREAMS + stream;
            numbers = new SplittableRandom(Long.rotateLeft(seed, 32) ^ number);
            running.streams[stream] = numbers;
        }
        return numbers.nextLong();
    }

    @Override
    public void onOpened(AutoCloseable resource, @Nullable String path) {
        if (running != null && JdkHooks.unscheduledDepth == 0) {
            running.process.onOpened(resource, path);
        }
    }

    /** The stack of the running thread, for a watchdog outside the simulation. */
    public StackTraceElement[] runningStack() {
        return (running instanceof ScheduledThread now ? now.thread : carrier).getStackTrace();
    }

    /**
     * Describes each thread that waits inside the product, with its innermost frame first. Runnable
     * threads are omitted, because the JDK would resubmit them when their stack is read.
     */
    public String waitingThreads() {
        var stacks = new ArrayList<String>();
        for (ScheduledThread each : threads.values()) {
            if (each.process.isAlive() && each.thread.getState() != Thread.State.RUNNABLE) {
                String frames = String.join(" < ", Journal.framesOf(each.thread.getStackTrace()));
                if (!frames.isEmpty()) {
                    stacks.add(
                            "  %s [%s] %s\n"
                                    .formatted(each.process, each.thread.getName(), frames));
                }
            }
        }
        // Idle threads have short stacks, and so come last.
        stacks.sort(Comparator.comparingInt(String::length).reversed());
        return String.join("", stacks);
    }
}
