package org.keelfs.it.chaos;

import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * A workload that uses the file system while faults are injected, and verifies its own data. One
 * thread for each mount calls {@link #round}. A workload reports data loss with an {@link
 * AssertionError}.
 */
interface ChaosWorkload {
    /** The name in messages. */
    String name();

    /** The directory of the workload in the volume. Workloads may share a directory. */
    default String directory() {
        return "verified";
    }

    /** The pause between two rounds, which leaves CPU time for the servers on the same cores. */
    default Duration pause() {
        return Duration.ofSeconds(1);
    }

    /**
     * Whether several mounts use the same files. Such a workload is held back while a mount is
     * unreachable, because by design it would miss or lose unsynced changes.
     */
    default boolean sharesFiles() {
        return true;
    }

    /** Runs once on the first mount, before all rounds. */
    default void prepare(ChaosWorker worker) throws IOException {}

    /**
     * Does one piece of work.
     *
     * @param round counted from 1 on each mount
     */
    void round(ChaosWorker worker, int round) throws IOException;

    /**
     * Checks at the end that all work is there.
     *
     * @param fresh uses a mount that has cached nothing
     * @param rounds the number of rounds of each mount, at least 1
     */
    void check(ChaosWorker fresh, List<Integer> rounds) throws IOException;

    /**
     * The results of the workload, which follow its name in the summary.
     *
     * @param rounds of all mounts together
     */
    default String figures(int rounds) throws IOException {
        return "has checked itself %d times".formatted(rounds);
    }
}
