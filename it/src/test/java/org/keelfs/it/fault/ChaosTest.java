package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** Short runs of scripts/chaos. */
@Timeout(value = 480, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.CHAOS)
final class ChaosTest {
    private static final Duration RUN = Duration.ofSeconds(420);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Cluster cluster;

    /** The script has a cluster of its own. This one only gives it the classes of this build. */
    @BeforeEach
    void prepare() {
        cluster = Cluster.builder().optimized().prepare(directory.resolve("run"));
        cluster.environment().put("TMPDIR", directory.toString());
    }

    private void assertNothingIsLeft() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            assertEquals(List.of(), files.toList());
        }
        // All processes of the script have its environment.
        String search =
                """
                grep -F ' %1$s/' /proc/self/mountinfo || true
                grep -lszxF 'TMPDIR=%1$s' /proc/[0-9]*/environ || true
                """
                        .formatted(directory);
        assertEquals("", Shell.bash(directory, Map.of(), search, RUN).orThrow());
    }

    @Test
    void nothingIsLostWhileNodesFail() throws IOException {
        String said = cluster.script("chaos", List.of("--minutes", "1"), RUN).orThrow();
        assertTrue(said.contains("Nothing is lost after "), said);
        assertNothingIsLeft();
    }

    /**
     * Another program writes to the files: that looks like a loss. It does so again and again,
     * because the run may replace a file before it compares it.
     */
    @Test
    void aWrongByteEndsTheRun() throws IOException {
        String root = System.getProperty("keelfs.root", ".");
        String script =
                """
                '%s/scripts/chaos' --minutes 5 &
                while kill -0 $! 2>/dev/null; do
                    for file in keelfs-chaos.*/run/mnt1/files/*; do
                        [ ! -f "$file" ] || echo >>"$file" || true
                    done
                    sleep 1
                done
                wait $!
                """
                        .formatted(Path.of(root).toAbsolutePath());
        Shell.Result result = Shell.bash(directory, cluster.environment(), script, RUN);
        assertEquals(1, result.exitCode(), result::toString);
        assertTrue(result.errors().contains("FAILED: "), result::toString);
        assertNothingIsLeft();
    }
}
