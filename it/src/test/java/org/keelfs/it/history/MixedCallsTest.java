package org.keelfs.it.history;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/**
 * Programs on three mounts make calls of many kinds on the same two files. A deadlock between a
 * call and a recall shows as an eviction. The histories keep these kinds on separate files.
 */
@Tag(Tags.HISTORIES)
@Timeout(value = 60, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class MixedCallsTest {
    private static final long SECONDS = Long.getLong("keelfs.history.seconds", 40);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @ParameterizedTest
    @ValueSource(
            strings = {"open,read,stat,chmod,setxattr", "truncate,map,append,stat,write", "all"})
    void noCallWaitsForARecallThatWaitsForIt(String kinds) throws IOException {
        Path program = directory.resolve("mixed_calls.py");
        try (InputStream source = getClass().getResourceAsStream("/history/mixed_calls.py")) {
            Files.copy(source, program);
        }
        try (Cluster cluster = Cluster.builder().mounts(3).start(directory.resolve("run"))) {
            String script =
                    "python3 '%s' %d %s '%s' '%s' '%s'"
                            .formatted(
                                    program,
                                    SECONDS,
                                    kinds,
                                    cluster.mount(1),
                                    cluster.mount(2),
                                    cluster.mount(3));
            String calls = cluster.shell(script, Duration.ofSeconds(SECONDS + 120)).orThrow();

            assertFalse(cluster.hasExpiredSession(), "a mount was evicted");
            assertTrue(Long.parseLong(calls.strip()) > 10 * SECONDS, calls + " calls");
            for (String mount : List.of("mount1", "mount2", "mount3")) {
                var errors = cluster.log(mount).lines().filter(line -> line.contains(" ERROR "));
                assertEquals(List.of(), errors.toList());
            }
        }
    }
}
