package org.keelfs.it.system;

import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.FuseConnection.Request;

/**
 * Fails the run when a call waits for too long. This finds deadlocks, including those across hosts
 * that a timeout would eventually break. Waiting time is measured only while no fault is in
 * progress.
 */
final class ProgressCheck implements Runnable {
    private static final long CALM_LIMIT_NS = 5 * S;

    /** Allows for an election, the grace period of 12 s after it, and the retry of the call. */
    private static final long AFTER_FAULT_LIMIT_NS = 25 * S;

    /** A lock has many holders in turn, and each may be delayed. */
    private static final long LOCK_LIMIT_NS = 120 * S;

    /** For waits that are not calls on a mount, such as commands and starts of servers. */
    private static final long SILENCE_LIMIT_NS = 1_000 * S;

    private final Simulation simulation;

    ProgressCheck(Simulation simulation) {
        this.simulation = simulation;
    }

    @Override
    public void run() {
        long calls = 0;
        long lastCallNs = 0;
        while (VirtualTime.now() - lastCallNs < SILENCE_LIMIT_NS) {
            VirtualTime.sleep(500 * MS);
            for (MountHost mount : simulation.cluster().mounts()) {
                if (mount.isMounted()) {
                    mount.kernel().connection().pending().forEach(this::check);
                }
            }
            if (simulation.journal().calls() > calls) {
                calls = simulation.journal().calls();
                lastCallNs = VirtualTime.now();
            }
        }
        simulation
                .journal()
                .fail("the run hangs", "no call has ended for " + SILENCE_LIMIT_NS / S + " s");
    }

    private void check(Request request) {
        long nowNs = VirtualTime.now();
        long waitedNs = nowNs - Math.max(request.sinceNs(), simulation.faults().calmSinceNs());
        long limitNs = simulation.faults().count() == 0 ? CALM_LIMIT_NS : AFTER_FAULT_LIMIT_NS;
        if (request.isLockWait()) {
            limitNs = LOCK_LIMIT_NS;
        }
        if (waitedNs >= limitNs) {
            simulation
                    .journal()
                    .fail(
                            "a call stalls",
                            request.text()
                                    + " has waited for "
                                    + waitedNs / S
                                    + " s without a fault");
        }
    }
}
