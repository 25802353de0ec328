package org.keelfs.it.system;

import static org.keelfs.it.system.host.VirtualTime.MS;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.jdk.JdkHooks;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Fails the run if a mount may use a lease while the server has granted a conflicting one to
 * another mount. Unlike the difference that {@link LeaseAgreement} looks for, this must never
 * happen, not even for a moment or during a fault. The check needs a single metadata server,
 * because a former leader's table is legitimately out of date.
 */
record LeaseExclusion(Simulation simulation) implements Runnable {
    private static final long PAUSE_NS = 10 * MS;

    @Override
    public void run() {
        while (true) {
            long calls = simulation.journal().calls();
            VirtualTime.await(Long.MAX_VALUE, () -> simulation.journal().calls() > calls);
            for (MountHost mount : simulation.cluster().mounts()) {
                if (mount.isMounted() && !mount.process().isPaused()) {
                    // Only a thread of the mount sees the clock by which its leases expire.
                    mount.process().spawn("lease check", () -> check(mount));
                }
            }
            VirtualTime.sleep(PAUSE_NS);
        }
    }

    private void check(MountHost mount) {
        if (mount.process().newest(Leases.class) instanceof Leases leases
                && leases.remainingNs() > 0) {
            List<String> conflicts;
            JdkHooks.unscheduledDepth++; // No other thread runs here, but the clocks read 0.
            try {
                conflicts = conflicts(mount, leases);
            } finally {
                JdkHooks.unscheduledDepth--;
            }
            if (!conflicts.isEmpty() && leases.remainingNs() > 0) {
                simulation
                        .journal()
                        .fail("two mounts have conflicting leases", mount + ": " + conflicts);
            }
        }
    }

    private List<String> conflicts(MountHost mount, Leases leases) {
        var found = new ArrayList<String>();
        List<ServerHost> servers = simulation.cluster().servers();
        if (servers.size() == 1
                && servers.getFirst().isRunning()
                && servers.getFirst().process().newest(LeaseTable.class) instanceof LeaseTable table
                && mount.process().newest(MetadataSession.class) instanceof MetadataSession own) {
            for (InodeId inode : leases.held()) {
                LeaseMode mode = leases.mode(inode);
                if (leases.covers(inode, mode)) {
                    table.against(new SessionId(own.id()), inode, mode)
                            .forEach(
                                    other ->
                                            found.add(mode + " on " + inode + " against " + other));
                }
            }
        }
        return found;
    }
}
