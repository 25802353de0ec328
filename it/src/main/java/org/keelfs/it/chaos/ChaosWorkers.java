package org.keelfs.it.chaos;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/** The threads that repeat the rounds of the workloads. Used by the main thread. */
final class ChaosWorkers {
    /** Once the faults have stopped, a call that takes longer than this is considered hung. */
    static final Duration CALL_TIMEOUT = Duration.ofSeconds(90);

    private record Running(ChaosJob job, ChaosWorker worker, AtomicInteger rounds, Thread thread) {}

    private final List<Running> all = new ArrayList<>();
    private final CountDownLatch stop = new CountDownLatch(1);
    private final ReadWriteLock sharing = new ReentrantReadWriteLock(true);
    private final CompletableFuture<Throwable> firstFailure = new CompletableFuture<>();

    /** Starts a thread that does one round, and more until {@link #stop()}. */
    void start(ChaosJob job, ChaosWorker worker, Duration pause) {
        var rounds = new AtomicInteger();
        Runnable repeat =
                () -> {
                    try {
                        do {
                            round(job.workload(), worker, rounds.incrementAndGet());
                        } while (!stop.await(pause.toMillis(), TimeUnit.MILLISECONDS));
                    } catch (AssertionError e) {
                        firstFailure.complete(e);
                    } catch (IOException | InterruptedException | RuntimeException | Error e) {
                        firstFailure.complete(worker.failure(e.toString()));
                    }
                };
        Thread thread = Thread.ofPlatform().name(worker.toString()).start(repeat);
        all.add(new Running(job, worker, rounds, thread));
    }

    private void round(ChaosWorkload workload, ChaosWorker worker, int round) throws IOException {
        if (!workload.sharesFiles()) {
            workload.round(worker, round);
            return;
        }
        sharing.readLock().lock();
        try {
            workload.round(worker, round);
        } finally {
            sharing.readLock().unlock();
        }
    }

    /** Runs a fault between two rounds of the workloads that share files. */
    void withoutSharing(Runnable fault) {
        try {
            sharing.writeLock().lockInterruptibly();
        } catch (InterruptedException e) {
            throw new AssertionError("interrupted", e);
        }
        try {
            fault.run();
        } finally {
            sharing.writeLock().unlock();
        }
    }

    /** Waits for this time. Throws as soon as a workload has failed. */
    void watch(Duration time) {
        try {
            Throwable failure = firstFailure.get(time.toMillis(), TimeUnit.MILLISECONDS);
            throw new AssertionError(failure.getMessage(), failure);
        } catch (TimeoutException _) {
            // No workload has failed.
        } catch (InterruptedException | ExecutionException e) {
            throw new AssertionError("interrupted", e);
        }
    }

    /** Lets each thread finish its round. Throws if a call hangs or a workload has failed. */
    void stop() throws InterruptedException {
        stop.countDown();
        long deadlineNs = System.nanoTime() + CALL_TIMEOUT.toNanos();
        for (Running each : all) {
            if (!each.thread().join(Duration.ofNanos(deadlineNs - System.nanoTime()))) {
                throw each.worker().failure("a call does not end");
            }
        }
        watch(Duration.ZERO);
    }

    /** Kills the commands that still run, and waits for the threads. */
    void abort() throws InterruptedException {
        stop.countDown();
        all.forEach(each -> each.thread().interrupt());
        for (Running each : all) {
            boolean _ = each.thread().join(CALL_TIMEOUT);
        }
    }

    /** The number of rounds of a workload on each mount. */
    List<Integer> rounds(ChaosJob job) {
        return all.stream()
                .filter(each -> each.job().equals(job))
                .map(each -> each.rounds().get())
                .toList();
    }

    Duration longestCall() {
        return all.stream()
                .map(each -> each.worker().longestCall())
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
    }
}
