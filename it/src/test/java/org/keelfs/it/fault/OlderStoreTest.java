package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;

/**
 * A cluster that an older build made starts with its data. The archives in {@code resources/stores}
 * hold the stores of a metadata server and three nodes, all killed after an fsync of every file,
 * the volume's password, and what {@link #TREE} printed on a mount just before.
 */
final class OlderStoreTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    /** Names, modes, links, owners, sizes, contents and extended attributes of a tree. */
    private static final String TREE =
            """
            export LC_ALL=C
            find tree -printf '%p %y %m %n %U %s %l\\n' | sort
            find tree -type f | sort | xargs -d '\\n' sha256sum
            getfattr -d -R -m - tree
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    @Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void storesOfTheFirstFormatStartWithTheirDataAndGoOn() throws Exception {
        Path archive = Path.of(getClass().getResource("/stores/first.tar.gz").toURI());
        Shell.bash(directory, Map.of(), "tar xzf '" + archive + "'", SHELL).orThrow();
        String expected = Files.readString(directory.resolve("expected"));

        // The server first waits for the mount of the archive, for one term.
        var builder =
                Cluster.builder()
                        .termMs(10_000)
                        .setting("lease-margin-ms", "1000")
                        .setting("renew-ms", "1000");
        try (Cluster cluster = builder.start(directory)) {
            assertEquals(expected, cluster.shell(TREE, SHELL).orThrow());

            String change =
                    """
                    printf more >> tree/copy; printf new > tree/a/b/new
                    truncate -s 200M tree/cut; rm tree/sparse; sync -f tree/copy
                    sync tree/copy tree/a/b/new tree/cut tree
                    """;
            String after = cluster.shell(change + TREE, SHELL).orThrow();
            cluster.kill9("node2");
            cluster.down();
            cluster.up();
            assertEquals(after, cluster.shell(TREE, SHELL).orThrow());
        }
    }
}
