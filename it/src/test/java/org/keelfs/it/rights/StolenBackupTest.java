package org.keelfs.it.rights;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** Searches a backup of the metadata and the disk of a node for secrets, as a thief would. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag(Tags.EXTENDED)
final class StolenBackupTest {
    /** Compression leaves random text as it is. */
    private final String name = UUID.randomUUID().toString().replace("-", "");

    private final String contents = UUID.randomUUID().toString().replace("-", "");

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
        cluster.shell("echo %s > %s; sync %2$s".formatted(contents, name), Duration.ofSeconds(60))
                .orThrow();
    }

    @Test
    void itHasNamesAndTheAuthorityButNoContentsAndNoPassword() throws IOException {
        Path backup = directory.resolve("backup.zip");
        cluster.admin("metadata", "backup", backup.toString()).orThrow();
        var all = new StringBuilder();
        try (var zip = new ZipInputStream(Files.newInputStream(backup))) {
            while (zip.getNextEntry() != null) {
                all.append(new String(zip.readAllBytes(), StandardCharsets.ISO_8859_1));
            }
        }
        Path password = Path.of(ConfigFiles.setting(cluster.config("mount1"), "password-file"));
        assertTrue(all.indexOf(name) >= 0);
        assertTrue(all.indexOf(Files.readString(cluster.directory().resolve("pki/ca.key"))) >= 0);
        assertEquals(-1, all.indexOf(contents));
        assertEquals(-1, all.indexOf(Files.readString(password).strip()));
    }

    @Test
    void aNodeHasNoNames() {
        for (String part : List.of("metadata1", "node1")) {
            var found =
                    Shell.bash(
                            cluster.data(part),
                            Map.of(),
                            "grep -rq " + name,
                            Duration.ofSeconds(60));
            assertEquals(part.equals("node1") ? 1 : 0, found.exitCode(), part);
        }
    }
}
