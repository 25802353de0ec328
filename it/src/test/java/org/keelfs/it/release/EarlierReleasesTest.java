package org.keelfs.it.release;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Starts a cluster on what each release has stored with one metadata server. */
@Tag(Tags.EXTENDED)
@Timeout(value = 660, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class EarlierReleasesTest {
    private static final Duration RUN = Duration.ofMinutes(10);

    static List<Path> archives() {
        return KeptStoresTest.archives("-single.tar.xz");
    }

    @ParameterizedTest
    @MethodSource("archives")
    void itsStoresBackupAndExportsOpenAfterAKillDuringTheMigration(
            Path archive, @TempDir(factory = ClusterDirectory.class) Path directory)
            throws IOException {
        // The script has a cluster of its own. This one only gives it the classes of this build.
        try (Cluster cluster = Cluster.builder().prepare(directory.resolve("run"))) {
            cluster.script("kept-stores", List.of("check", archive.toString()), RUN).orThrow();
        }
    }
}
