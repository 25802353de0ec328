package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.FarNetwork;
import org.keelfs.it.cluster.Tags;

/**
 * With default settings, an absent host causes no wrong result. Host A loses its network at each
 * step of real applications, and host B then runs the same applications. Each test also checks that
 * the status names a directory that gives EBUSY, and that the EBUSY ends with the absence. A
 * failure lists the trials; the file {@code report} of the test's scene has all of them.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 400, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class AbsentHostTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private FarNetwork network;
    private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        network = FarNetwork.make();
        var cluster = Cluster.builder().metadata(3).nodes(1).replicas(1).mounts(2);
        hosts = new HostScripts(cluster.reachableFrom(network), directory);
        var environment = hosts.cluster.environment();
        environment.put("FAR_LINK", network.linkCommand());
        environment.put("FAR_ENTER", "'" + String.join("' '", network.enter()) + "'");
    }

    @BeforeEach
    void startWhatHasDied() throws IOException {
        Cluster cluster = hosts.cluster;
        cluster.servers().members().stream()
                .filter(server -> cluster.pid(server).isEmpty())
                .forEach(cluster.servers()::start);
        if (cluster.pid("mount3").isEmpty()) {
            cluster.startFar("mount3", network, "rw");
        }
    }

    @AfterEach
    void reconnect() {
        network.reconnect();
    }

    @AfterAll
    void stop() {
        try (var _ = network) {
            if (hosts != null) {
                hosts.close();
            }
        }
    }

    @Test
    void theHostReturnsAfterAFailover() {
        String leader = hosts.cluster.servers().leader();
        hosts.runPython("absent_host.py return counters outputs sqlite push --kill-late " + leader);
    }

    @Test
    void theHostDiesWithTheLeaderAndIsEvicted() {
        String leader = hosts.cluster.servers().leader();
        hosts.runPython("absent_host.py evict counters outputs sqlite push --kill-early " + leader);
    }

    @Test
    void anotherHostRepeatsTheCloneOfADeadOne() {
        hosts.runPython("absent_host.py remount clone");
    }
}
