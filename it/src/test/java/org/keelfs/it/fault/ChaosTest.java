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
import org.junit.jupiter.api.AfterEach;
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
@Timeout(value = 860, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.CHAOS)
final class ChaosTest {
    private static final Duration RUN = Duration.ofSeconds(800);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Cluster cluster;

    /** The script has a cluster of its own. This one only gives it the classes of this build. */
    @BeforeEach
    void prepare() {
        cluster = Cluster.builder().optimized().prepare(directory.resolve("run"));
        cluster.environment().put("TMPDIR", directory.toString());
        cluster.environment().put("KEELFS_CHAOS_CLASSPATH", System.getProperty("java.class.path"));
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private Shell.Result chaos(String... arguments) {
        return bash("exec \"$chaos\" " + String.join(" ", arguments));
    }

    /** Runs bash in the temporary directory. The variable {@code chaos} names the script. */
    private Shell.Result bash(String script) {
        return bash(script, RUN);
    }

    private Shell.Result bash(String script, Duration timeout) {
        Path chaos = Path.of(System.getProperty("keelfs.root", "."), "scripts/chaos");
        String first = "chaos='%s'\n".formatted(chaos.toAbsolutePath());
        // SIGTERM lets the script remove its processes and namespaces.
        var command =
                List.of(
                        "timeout",
                        "" + timeout.toSeconds(),
                        "bash",
                        "-euo",
                        "pipefail",
                        "-c",
                        first + script);
        return Shell.run(directory, cluster.environment(), command, timeout.plusSeconds(50));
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
        String seed = System.getProperty("keelfs.chaos.seed", "");
        String said =
                chaos(("--minutes 1" + (seed.isEmpty() ? "" : " --seed " + seed)).split(" "))
                        .orThrow();
        assertTrue(said.contains("Nothing is lost after "), said);
        assertTrue(said.matches("(?s).*packer has packed [1-9].*"), said);
        assertTrue(said.matches("(?s).*has taken, checked and deleted [1-9].*"), said);
        assertTrue(said.matches("(?s).* after [1-9]\\d* faults.* files has [1-9].*"), said);
        for (String workload : List.of("fio", "git", "sqlite", "log")) {
            assertTrue(said.matches("(?s).*\n  " + workload + " has checked itself [1-9].*"), said);
        }
        assertNothingIsLeft();
    }

    @Test
    void nothingIsLostWhileLeadersFail() throws IOException {
        String said =
                chaos("--minutes 0 --metadata 3 --faults failover,freeze,isolate,server".split(" "))
                        .orThrow();
        assertTrue(said.contains("Nothing is lost after 4 faults"), said);
        assertTrue(said.contains("have equal tables after 3 failovers"), said);
        assertNothingIsLeft();
    }

    @Test
    void nothingIsLostWhileMountsAreSilent() throws IOException {
        String said =
                chaos("--minutes 0 --metadata 3 --faults sleep,crash,unplug".split(" ")).orThrow();
        assertTrue(said.contains("Nothing is lost after 3 faults"), said);
        assertNothingIsLeft();
    }

    @Test
    void nothingIsLostWhileServersAreDegraded() throws IOException {
        String said =
                chaos("--minutes 0 --metadata 3 --faults slow,stall,lossy".split(" ")).orThrow();
        assertTrue(said.contains("Nothing is lost after 3 faults"), said);
        assertTrue(said.matches("(?s).*aged has checked itself [1-9].*"), said);
        assertNothingIsLeft();
    }

    /** The full node is alone in its rack, so chunks have to move there when it has room again. */
    @Test
    @Timeout(value = 960, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void nothingIsLostWithAllFeaturesTogether() throws IOException {
        String said =
                bash(
                                "exec \"$chaos\" --all --minutes 0 --faults fill,wipe --seed 3",
                                Duration.ofSeconds(900))
                        .orThrow();
        assertTrue(said.contains("the disk of node3 has"), said);
        assertTrue(said.contains("Nothing is lost after 2 faults"), said);
        assertTrue(said.contains("fsck --deep and audit verify are clean"), said);
        assertNothingIsLeft();
    }

    /**
     * Another program writes to the files: that looks like a loss. It does so again and again,
     * because the run may replace a file before it compares it.
     */
    @Test
    void aWrongByteEndsTheRun() throws IOException {
        String script =
                """
                "$chaos" --minutes 5 --seed 7 &
                while kill -0 $! 2>/dev/null; do
                    for file in keelfs-chaos.*/run/mnt1/files/*; do
                        [ ! -f "$file" ] || echo >>"$file" || true
                    done
                    sleep 1
                done
                wait $!
                """;
        Shell.Result result = bash(script);
        assertEquals(1, result.exitCode(), result::toString);
        assertTrue(result.errors().contains("FAILED: files on mount"), result::toString);
        assertTrue(result.errors().contains(" is not what was written"), result::toString);
        assertTrue(
                result.errors().contains("scripts/chaos --minutes 5 --seed 7"), result::toString);
        assertNothingIsLeft();
    }

    /** A terminal sends the signal to the whole process group. A node is paused at that moment. */
    @Test
    void ctrlCLeavesNothingBehind() throws IOException {
        String script =
                """
                setsid env --default-signal=INT "$chaos" --faults pause --seed 1 &
                until cat keelfs-chaos.*/run/pid/node*.pid | xargs -I@ cat /proc/@/stat | grep -F ") T "; do
                    kill -0 $!
                    sleep 0.2
                done >/dev/null 2>&1
                kill -INT -- -$!
                wait $!
                """;
        Shell.Result result = bash(script);
        assertEquals(130, result.exitCode(), result::toString);
        assertEquals("chaos: interrupted\n", result.errors());
        assertNothingIsLeft();
    }

    @Test
    void helpNamesTheFaultsAndAWrongArgumentGetsOneLine() throws IOException {
        String help = chaos("--help").orThrow();
        assertTrue(help.contains("--seed S") && help.contains("\n  wipe "), help);
        for (String wrong :
                List.of(
                        "--minutes -1",
                        "--seed",
                        "--faults kill,flood",
                        "--metadata 2",
                        "--faults freeze",
                        "now")) {
            Shell.Result result = chaos(wrong.split(" "));
            assertEquals(2, result.exitCode(), result::toString);
            assertTrue(result.errors().matches("chaos: .*--help\\)\n"), result::toString);
        }
        assertNothingIsLeft();
    }
}
