package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.FarNetwork;
import org.keelfs.it.cluster.Tags;

/**
 * Host A is paused or loses its network at each step of real applications, and host B runs the same
 * applications meanwhile. No acknowledged update may be lost, B sees no error, and the only error
 * on A is EIO. A failure lists the trials; their calls and output are in the directory {@code
 * steps} of the test's scene.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class InterruptedApplicationsTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private FarNetwork network;
    private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        network = FarNetwork.make();
        var cluster = HostScripts.withShortTerm().nodes(1).replicas(1).mounts(3);
        hosts = new HostScripts(cluster.reachableFrom(network), directory);
        hosts.cluster.startFar("mount4", network, "rw");
        hosts.cluster.environment().put("FAR_LINK", network.linkCommand());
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

    @ParameterizedTest
    @ValueSource(strings = {"pause", "cut"})
    void countersUnderFileLocks(String fault) {
        hosts.runEachStep(fault + " file-locks");
    }

    /** The server decides who gets the lock, so neither host sees an error. */
    @ParameterizedTest
    @ValueSource(strings = {"pause", "cut"})
    void countersUnderLocksByName(String fault) {
        hosts.runEachStep(fault + " name-locks");
    }

    @ParameterizedTest
    @ValueSource(strings = {"pause sqlite sqlite-defaults", "cut sqlite"})
    void sqliteWithARollbackJournal(String arguments) {
        hosts.runEachStep(arguments);
    }

    @ParameterizedTest
    @ValueSource(strings = {"pause", "cut"})
    void twoPushesToOneRepository(String fault) {
        hosts.runEachStep(fault + " git");
    }

    @Test
    void allApplicationsAcrossARestartOfTheServer() {
        hosts.runEachStep("restart file-locks name-locks sqlite git --every 3");
    }

    @Test
    void aThirdHostSeesNoErrorWhileTwoOthersArePausedInTurn() {
        hosts.runEachStep("pause sqlite --pause-b");
    }
}
