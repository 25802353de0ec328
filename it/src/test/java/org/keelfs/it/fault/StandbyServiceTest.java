package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.FarNetwork;
import org.keelfs.it.cluster.Tags;

/**
 * The host of a service loses its network at each of the service's steps, and a standby takes over
 * by flock(2). The leader of the metadata servers dies during the second absence.
 */
@Timeout(value = 400, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class StandbyServiceTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void theOldServiceChangesNothingAndIsReportedOrKilled() throws IOException {
        var cluster = HostScripts.withShortTerm().metadata(3).nodes(1).replicas(1).mounts(3);
        try (var network = FarNetwork.make();
                var hosts = new HostScripts(cluster.reachableFrom(network), directory)) {
            hosts.cluster.startFar("mount4", network, "rw");
            hosts.cluster.startFar("mount5", network, "kill-on-lost-lock=true");
            hosts.cluster.environment().put("FAR_LINK", network.linkCommand());
            try {
                hosts.runPython("standby.py");
                hosts.runPython("standby.py " + hosts.cluster.servers().leader());
            } finally {
                network.reconnect();
            }
        }
    }
}
