package org.keelfs.it.system;

import static org.keelfs.it.system.host.VirtualTime.MS;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Fails the run if a mount uses a lease that the leader does not know. The leader would not recall
 * that lease, so the mount could serve stale data or be unable to store its own.
 *
 * <p>The two sides may legitimately differ for a moment, for example while the creation of a file
 * is queued. A difference is therefore reported only if it persists while the mount has no calls
 * and there is no fault.
 */
final class LeaseAgreement implements Runnable {
    /** A queued command is sent after 200 ms. */
    private static final long PAUSE_NS = 700 * MS;

    private record UnknownLease(MountHost mount, LeaseMode mode, InodeId inode) {}

    private final Simulation simulation;
    private final Set<UnknownLease> ofDeletedFiles = new HashSet<>();

    LeaseAgreement(Simulation simulation) {
        this.simulation = simulation;
    }

    @Override
    public void run() {
        Set<UnknownLease> before = Set.of();
        while (true) {
            long calls = simulation.journal().calls();
            long beganNs = VirtualTime.now();
            VirtualTime.sleep(PAUSE_NS);
            var unknown = new LinkedHashSet<UnknownLease>();
            if (simulation.journal().calls() == calls
                    && simulation.faults().calmSinceNs() < beganNs) {
                List.copyOf(simulation.cluster().mounts())
                        .forEach(mount -> compare(mount, unknown));
            }
            for (UnknownLease lease : unknown) {
                if (before.contains(lease) && !ofDeletedFiles.contains(lease)) {
                    simulation
                            .journal()
                            .check(
                                    isDeleted(lease),
                                    "the leader does not know a lease",
                                    lease::toString);
                    ofDeletedFiles.add(lease);
                }
            }
            before = unknown;
        }
    }

    /** The leader drops the lease of a deleted file without telling the mount. */
    private static boolean isDeleted(UnknownLease lease) {
        UserProcess process = lease.mount.kernel().startProcess();
        try {
            return process.stat(lease.inode).linkCount() == 0;
        } catch (FailedCall _) {
            return true;
        } finally {
            process.exit();
        }
    }

    private void compare(MountHost mount, Set<UnknownLease> unknown) {
        ServerHost leader = simulation.cluster().leader();
        if (mount.isMounted()
                && mount.kernel().connection().pending().isEmpty()
                && leader.isRunning()
                && leader.process().newest(LeaseTable.class) instanceof LeaseTable table
                && mount.process().newest(Leases.class) instanceof Leases leases
                && mount.process().newest(MetadataSession.class) instanceof MetadataSession own) {
            var session = new SessionId(own.id());
            for (InodeId inode : leases.held()) {
                LeaseMode mode = leases.mode(inode);
                if (leases.covers(inode, mode)
                        && !inode.isInSnapshot()
                        && !table.isGrace()
                        && !table.held(session, inode).mode().covers(mode)) {
                    unknown.add(new UnknownLease(mount, mode, inode));
                }
            }
        }
    }
}
