package org.keelfs.it.system;

/**
 * The result of one run, as a {@link SimulatorWorker} sends it to its parent.
 *
 * @param hash of the schedule and of the calls' durations; the same seed, settings and code give
 *     the same hash
 * @param settings all of them, as NAME=VALUE
 * @param violation the check that has failed; empty if the run has passed
 * @param detail of the violation, followed by the last events and the stacks of waiting threads
 * @param calls the number of requests that mounts have answered
 * @param underPermissions how many of them were for a directory with a PERMISSIONS lease
 * @param underDirect how many of them were for a file with a DIRECT lease
 * @param checks the number of results that were compared with what they had to be
 * @param cpuMs of the whole JVM during the run
 */
public record RunReport(
        long seed,
        String hash,
        String settings,
        String violation,
        String detail,
        long calls,
        long underPermissions,
        long underDirect,
        long checks,
        int faults,
        long virtualSeconds,
        long cpuMs) {

    public boolean passed() {
        return violation.isEmpty();
    }

    /** One line for a run that has passed, and everything that is known for one that has failed. */
    @Override
    public String toString() {
        String line =
                "seed %d: %s (hash %s, %d calls, %d under PERMISSIONS, %d under DIRECT, %d checks, %d faults, %d s simulated, %.1f s of CPU)"
                        .formatted(
                                seed,
                                passed() ? "ok" : "FAILED: " + violation,
                                hash,
                                calls,
                                underPermissions,
                                underDirect,
                                checks,
                                faults,
                                virtualSeconds,
                                cpuMs / 1e3);
        return passed() ? line : line + "\nSettings: " + settings + "\n" + detail;
    }
}
