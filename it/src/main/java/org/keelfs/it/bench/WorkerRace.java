package org.keelfs.it.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.Phaser;
import java.util.stream.IntStream;

/**
 * Workers that start together and repeat a step for a fixed time. Each worker is a platform thread,
 * because a mount tells its callers apart by their thread ids. A worker writes only its own
 * results, which may be read after {@link #run} has returned.
 */
final class WorkerRace {
    /** The code of a worker. It opens what it needs, and then calls {@link #repeat} once. */
    interface WorkerBody {
        void run(WorkerRace race, int worker) throws IOException;
    }

    private final Duration time;
    private final Phaser start;
    private final int[] steps;
    private final long[] elapsedNs;

    private WorkerRace(int workers, Duration time) {
        this.time = time;
        this.start = new Phaser(workers);
        this.steps = new int[workers];
        this.elapsedNs = new long[workers];
    }

    /** Returns when all workers have ended. */
    static WorkerRace run(int workers, Duration time, WorkerBody body) {
        var race = new WorkerRace(workers, time);
        JobSteps.parallel(
                workers,
                workers,
                worker -> {
                    try {
                        body.run(race, worker);
                    } finally {
                        // The others must not wait for a worker that failed before the start.
                        race.start.forceTermination();
                    }
                });
        return race;
    }

    /** Waits for the other workers, then repeats the step until the time is over. */
    void repeat(int worker, JobSteps.NumberedAction step) throws IOException {
        repeat(worker, Integer.MAX_VALUE, step, () -> {});
    }

    /** Repeats the step at most {@code stepsMax} times. The final action is timed too. */
    void repeat(int worker, int stepsMax, JobSteps.NumberedAction step, JobSteps.Action last)
            throws IOException {
        start.arriveAndAwaitAdvance();
        long beganNs = System.nanoTime();
        int count = 0;
        do {
            step.run(count++);
        } while (count < stepsMax && System.nanoTime() - beganNs < time.toNanos());
        last.run();
        elapsedNs[worker] = System.nanoTime() - beganNs;
        steps[worker] = count;
    }

    int steps(int worker) {
        return steps[worker];
    }

    int steps() {
        return IntStream.of(steps).sum();
    }

    /** The steps per second of one worker. */
    double rate(int worker) {
        return steps[worker] * 1e9 / elapsedNs[worker];
    }

    /** The steps of all workers, divided by the seconds that the slowest one took. */
    double rate() {
        return steps() * 1e9 / Arrays.stream(elapsedNs).max().orElseThrow();
    }
}
