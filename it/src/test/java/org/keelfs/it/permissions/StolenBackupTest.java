package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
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
import org.keelfs.backup.BackupFile;
import org.keelfs.base.FileTrees;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.crypto.BackupKey;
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
    void onlyItsKeyGivesNamesAndTheAuthorityAndNothingGivesContents() throws IOException {
        Path backup = directory.resolve("backup.zip");
        cluster.admin("metadata", "backup", backup.toString()).orThrow();
        var all = new StringBuilder();
        try (var zip = new ZipInputStream(Files.newInputStream(backup))) {
            assertNull(zip.getNextEntry());
        }
        assertFalse(Files.readString(backup, StandardCharsets.ISO_8859_1).contains("ca.key"));
        for (Path file :
                FileTrees.list(
                        unpack(cluster.directory(), backup, directory.resolve("unpacked")))) {
            if (Files.isRegularFile(file)) {
                all.append(Files.readString(file, StandardCharsets.ISO_8859_1));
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

    /** Decrypts a backup with the key of a cluster's directory, and returns the target. */
    static Path unpack(Path run, Path backup, Path target) throws IOException {
        BackupFile.unpack(
                backup,
                new BackupKey(PasswordFile.read(run.resolve("secret/backup.key"))),
                Files.createDirectories(target));
        return target;
    }

    private void assertRefused(String reason, String... command) {
        Shell.Result result = cluster.admin(command);
        assertTrue(result.exitCode() != 0 && result.errors().contains(reason), result::toString);
    }

    @Test
    void aPlainBackupAndAnOlderKeyAreRefused() throws IOException {
        String first = directory.resolve("first").toString();
        cluster.admin("metadata", "backup", first).orThrow();
        Path plain = directory.resolve("plain");
        try (var out = Files.newOutputStream(plain)) {
            BackupFile.pack(
                    unpack(cluster.directory(), Path.of(first), directory.resolve("forged")),
                    null,
                    out,
                    _ -> {});
        }
        assertRefused("--unencrypted", "metadata", "restore", plain.toString());
        assertRefused("--unencrypted", "metadata", "backup", "--verify", plain.toString());
        cluster.admin("metadata", "backup", "--verify", plain.toString(), "--unencrypted")
                .orThrow();
        String old =
                Files.copy(
                                cluster.directory().resolve("secret/backup.key"),
                                directory.resolve("old.key"))
                        .toString();
        cluster.admin("metadata", "backup-key").orThrow();
        assertRefused("needs the backup key", "metadata", "backup", "--verify", first);
        cluster.admin("metadata", "backup", "--verify", first, "--key-file", old).orThrow();
        assertRefused("needs the backup key", "cluster", "invite", "--metadata", "--key-file", old);
        cluster.admin("cluster", "invite", "--metadata").orThrow();
    }

    @Test
    void aNewVolumeHasAPasswordOfItsOwn() throws IOException {
        cluster.admin("volume", "create", "second", "--replicas", "1").orThrow();
        cluster.admin("ls", "--volume", "second").orThrow();
        Files.delete(cluster.directory().resolve("secret/volume-second.pass"));
        assertRefused("password", "ls", "--volume", "second");
    }
}
