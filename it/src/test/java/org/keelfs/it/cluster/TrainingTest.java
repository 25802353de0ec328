package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * The training of scripts/train (docs/decisions/0060) cleans up after an interrupt. After kill -9
 * the next training cleans up.
 */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.PACKAGE)
final class TrainingTest {
    private static final Duration BEGUN = Duration.ofSeconds(120);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Path caches;
    private Cluster cluster;

    @BeforeEach
    void prepare() {
        caches = directory.resolve("aot");
        cluster = Cluster.builder().nodes(1).replicas(1).prepare(directory.resolve("run"));
        cluster.environment().put("KEELFS_TRAIN", "on");
        cluster.environment().put("KEELFS_AOT_DIR", caches.toString());
    }

    @AfterEach
    void takeAway() {
        cluster.close();
    }

    /** Starts a training, and sends it a signal when its cluster has a process. */
    private void signalTraining(String signal) throws IOException {
        // Only up makes this file. A part of a killed training could write its pid file again.
        Path begun = caches.resolve("work/run/log/node3.log");
        Files.deleteIfExists(begun);
        String script =
                """
     set -m
     '%s' --if-needed >/dev/null 2>&1 &
     until [ -e '%s' ]; do sleep 0.1; done
     kill -%s -- -$!
     wait
     flock '%s/lock' true
     """;
        Path train =
                Path.of(System.getProperty("keelfs.root", "."), "scripts/train").toAbsolutePath();
        String filled = script.formatted(train, begun, signal, caches);
        Shell.run(directory, cluster.environment(), List.of("bash", "-c", filled), BEGUN).orThrow();
    }

    private void assertNothingIsLeft() throws IOException {
        assertEquals(List.of(), trained());
        assertFalse(Files.exists(caches.resolve("work")));
        try (Stream<String> mounts = Files.lines(Path.of("/proc/self/mountinfo"))) {
            assertEquals(List.of(), mounts.filter(m -> m.contains(directory.toString())).toList());
        }
        assertFalse(Files.exists(caches.resolve("tried")), "the training is still due");
    }

    /** All processes of the training, by what stands in their environment. */
    private List<String> trained() throws IOException {
        String mark = "KEELFS_AOT_TRAIN=" + caches.resolve("work");
        try (Stream<Path> all = Files.list(Path.of("/proc"))) {
            return all.filter(p -> p.getFileName().toString().matches("[0-9]+"))
                    .filter(p -> environment(p).contains(mark))
                    .map(p -> p.getFileName().toString())
                    .toList();
        }
    }

    private static List<String> environment(Path process) {
        try {
            byte[] bytes = Files.readAllBytes(process.resolve("environ"));
            return List.of(new String(bytes, StandardCharsets.UTF_8).split("\0"));
        } catch (IOException e) {
            return List.of(); // it has ended
        }
    }

    @Test
    void anInterruptedTrainingLeavesNothing() throws IOException {
        signalTraining("TERM");
        assertNothingIsLeft();
    }

    @Test
    void theNextTrainingTakesAwayWhatAKilledOneLeft() throws IOException {
        signalTraining("KILL");
        assertFalse(trained().isEmpty());
        signalTraining("TERM");
        assertNothingIsLeft();
    }
}
