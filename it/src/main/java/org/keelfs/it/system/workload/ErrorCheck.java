package org.keelfs.it.system.workload;

import static org.keelfs.it.system.host.VirtualTime.S;

import org.keelfs.base.Errno;
import org.keelfs.it.system.cluster.FaultInjector;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;

/**
 * Fails the run when a call returns an error that no injected fault, kill or quota explains. Each
 * error is tolerated only under the conditions that the manual gives for it.
 */
final class ErrorCheck {
    /** Mounts and servers learn of free space with their next heartbeats and renewals. */
    private static final long SPACE_NOTICE_NS = 15 * S;

    private final Journal journal;
    private final SimulatedCluster cluster;
    private final FaultInjector faults;
    private final boolean killsProcesses;
    private boolean quotaIsTight;

    ErrorCheck(
            Journal journal,
            SimulatedCluster cluster,
            FaultInjector faults,
            boolean killsProcesses) {
        this.journal = journal;
        this.cluster = cluster;
        this.faults = faults;
        this.killsProcesses = killsProcesses;
    }

    /** From now on, a quota may be reached. */
    void onTightQuota() {
        quotaIsTight = true;
    }

    /**
     * Runs a step of a process, and checks that any error is expected.
     *
     * @return whether the process can continue; it must exit if it was killed or has lost changes
     */
    boolean attempt(MountHost mount, UserProcess process, Runnable step) {
        long beganNs = VirtualTime.now();
        try {
            step.run();
            return true;
        } catch (FailedCall e) {
            require(isExcused(mount, process, e, beganNs), mount, e);
            return e.errno() == Errno.EBUSY
                    || e.errno() == Errno.EDQUOT
                    || e.errno() == Errno.ENOSPC;
        }
    }

    private boolean isExcused(
            MountHost mount, UserProcess process, FailedCall failure, long beganNs) {
        boolean sawAbsence = mayLose() && mount.wasAbsentSince(process.startedNs());
        return switch (failure.errno()) {
            case EINTR -> killsProcesses;
            case ENOTCONN -> !process.isConnected();
            case EBUSY ->
                    cluster.mounts().stream()
                            .anyMatch(
                                    other -> !other.equals(mount) && other.wasAbsentSince(beganNs));
            case EDQUOT -> quotaIsTight;
            case ENOSPC -> faults.wasFullSince(causeBeganNs(process, failure, beganNs));
            case ESTALE, ENOENT -> sawAbsence;
            case EIO -> reportsEarlierLoss(mount, process, failure) || sawAbsence;
            default -> false;
        };
    }

    /** Returns the earliest time at which a full disk can have caused this ENOSPC. */
    private static long causeBeganNs(UserProcess process, FailedCall failure, long beganNs) {
        if (String.valueOf(failure.getMessage()).endsWith("were lost")) {
            return 0; // syncfs reports the earlier losses of all processes.
        }
        // A descriptor reports a lost write at its next fsync or close, however late that is.
        return (isOfEarlierWrite(failure) ? process.startedNs() : beganNs) - SPACE_NOTICE_NS;
    }

    /**
     * A file reports its loss to every process that opens it before the first fsync has reported
     * the loss.
     */
    private boolean reportsEarlierLoss(MountHost mount, UserProcess process, FailedCall failure) {
        boolean isSync = failure.request().startsWith("fsync");
        boolean reports = isSync || isOfEarlierWrite(failure);
        boolean excused =
                reports
                        && mayLose()
                        && mount.mayHaveUnreportedLoss(failure.inode(), process.startedNs());
        if (isSync) {
            mount.onLossReported(failure.inode());
        }
        return excused;
    }

    private static boolean isOfEarlierWrite(FailedCall failure) {
        return String.valueOf(failure.getMessage()).endsWith("write was lost");
    }

    /** Judges the failed write-back of a mapped page, which belongs to no process. */
    void onPageLost(MountHost mount, FailedCall failure) {
        boolean noSpace = failure.errno() == Errno.ENOSPC && faults.wasFullSince(0);
        require(noSpace || (mayLose() && mount.hasBeenAbsent()), mount, failure);
    }

    private boolean mayLose() {
        return !faults.hasOneWriter();
    }

    private void require(boolean excused, MountHost mount, FailedCall failure) {
        if (!excused) {
            journal.fail(
                    failure.errno() + " from " + failure.request(),
                    mount + ": " + failure.getMessage());
        }
    }
}
