package org.keelfs.it.release;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** Runs {@code scripts/kept-stores} and {@code scripts/upgrade-check}. */
@Tag(Tags.PACKAGE)
@Timeout(value = 960, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ReleaseScriptsTest {
    private static final Duration RUN = Duration.ofMinutes(15);
    private static final Pattern LAST_RELEASE =
            Pattern.compile(
                    "new KnownRelease\\(\"[0-9.]+\", ([0-9]+)(, [0-9]+, [0-9]+\\))(?=\\);)");

    @TempDir(factory = ClusterDirectory.class)
    Path directory;

    private Path scratch;
    private Cluster cluster;

    /**
     * The scripts have clusters of their own. This one only gives them the classes of this build.
     */
    @BeforeEach
    void prepare() throws IOException {
        scratch = Files.createDirectory(directory.resolve("scratch"));
        cluster = Cluster.builder().prepare(directory.resolve("run"));
        cluster.environment().put("TMPDIR", scratch.toString());
    }

    @AfterEach
    void nothingIsLeft() throws IOException {
        cluster.close();
        try (Stream<Path> files = Files.list(scratch)) {
            assertEquals(List.of(), files.toList());
        }
        String search =
                "grep -F ' %1$s/' /proc/self/mountinfo; grep -lszxF 'TMPDIR=%1$s' /proc/[0-9]*/environ";
        assertEquals("", Shell.bash(directory, Map.of(), search.formatted(scratch), RUN).output());
    }

    @ParameterizedTest
    @MethodSource("org.keelfs.it.release.KeptStoresTest#archives")
    void threeMetadataServersStartOnTheKeptStoresAndOnTheirBackup(Path archive) {
        cluster.script("kept-stores", List.of("check", archive.toString()), RUN).orThrow();
    }

    @Test
    void filesThatWereStoredWithTooFewBlocksAreBackedUpWhole() {
        Path archive =
                Path.of(
                        System.getProperty("keelfs.root", "."),
                        "it/src/test/resources/too-few-blocks/0.3.0.tar.xz");
        cluster.script("kept-stores", List.of("backups", archive.toAbsolutePath().toString()), RUN)
                .orThrow();
    }

    @Test
    void thisBuildIsUpgradedToTheNextProtocolUnderLoad() throws IOException {
        assertTrue(upgradeBy(1).orThrow().contains("The upgrade works"));
    }

    @Test
    void anUpgradeThatSkipsAProtocolFails() throws IOException {
        Shell.Result result = upgradeBy(2);
        assertEquals(1, result.exitCode(), result.toString());
        assertTrue(result.errors().contains("is too old for 99.2.0"), result.toString());
    }

    @Test
    void badArgumentsGetOneLine() {
        for (var arguments :
                List.of(List.of("no-such-commit"), List.of("--classpath"), List.of("a", "b"))) {
            Shell.Result result = cluster.script("upgrade-check", arguments, RUN);
            assertEquals(2, result.exitCode());
            assertEquals(1, result.errors().lines().count(), result.errors());
        }
    }

    /**
     * Upgrades this build to a copy with a later protocol version, which also works with the
     * version before.
     */
    private Shell.Result upgradeBy(int versions) throws IOException {
        String source =
                Files.readString(
                        Path.of(
                                System.getProperty("keelfs.root", "."),
                                "common/src/main/java/org/keelfs/base/KnownRelease.java"));
        MatchResult last = LAST_RELEASE.matcher(source).results().findFirst().orElseThrow();
        var rows = new StringBuilder();
        for (int i = 1; i <= versions; i++) {
            rows.append(
                    ", new KnownRelease(\"99.%d.0\", %d%s"
                            .formatted(i, Integer.parseInt(last.group(1)) + i, last.group(2)));
        }
        String changed = new StringBuilder(source).insert(last.end(), rows).toString();
        Path classes = Files.createDirectory(directory.resolve("later"));
        Path file = Files.writeString(classes.resolve("KnownRelease.java"), changed);
        String[] options = {
            "-proc:none",
            "-cp",
            System.getProperty("java.class.path"),
            "-d",
            classes.toString(),
            file.toString()
        };
        assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, options));

        String present = String.valueOf(cluster.environment().get("KEELFS_CLASSPATH"));
        cluster.environment().put("KEELFS_CLASSPATH", classes + ":" + present);
        return cluster.script("upgrade-check", List.of("--classpath", present), RUN);
    }
}
