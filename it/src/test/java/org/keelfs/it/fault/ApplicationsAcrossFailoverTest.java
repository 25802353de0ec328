package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/**
 * The leader of three metadata servers dies while host A is paused inside its applications. The
 * checks are those of {@link InterruptedApplicationsTest}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class ApplicationsAcrossFailoverTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts =
                new HostScripts(
                        HostScripts.withShortTerm().metadata(3).nodes(1).replicas(1).mounts(3),
                        directory);
    }

    @Test
    void noAcknowledgedUpdateIsLost() {
        hosts.cluster.environment().put("LEADER", hosts.cluster.servers().leader());
        hosts.runEachStep("failover file-locks name-locks sqlite git --every 3");
    }
}
