package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** The metadata server is killed, with the default times of leases. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class ServerAwayTest {
    private static final Duration SHELL = Duration.ofSeconds(90);
    private static final Duration BEYOND_THE_TERM = Duration.ofSeconds(13);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void aMountWhoseLeasesHaveRunOutLosesNothing() {
        try (Cluster cluster = Cluster.builder().mounts(2).start(directory.resolve("run"))) {
            cluster.shell("mkdir d; echo 0 > d/0; echo 0 > d/log; sync d/0 d/log", SHELL).orThrow();
            String load =
                    """
                set -e; exec 5>>d/log
                for i in {1..20}; do echo $i > d/$i; echo $i >&5; sleep 1; done
                sync d/log""";
            Background program = cluster.inBackground(load, SHELL);
            cluster.kill9("metadata1");
            long killedNs = System.nanoTime();
            Cluster.await(
                    SHELL,
                    "the term to end",
                    () -> System.nanoTime() - killedNs > BEYOND_THE_TERM.toNanos());
            cluster.up();
            program.join(SHELL).orThrow();
            String check = "cd '%s/d'; seq 0 20 | cmp - log && cat {0..20} | cmp - log";
            cluster.shell(check.formatted(cluster.mount(2)), SHELL).orThrow();
            assertFalse(cluster.hasExpiredSession());
        }
    }
}
