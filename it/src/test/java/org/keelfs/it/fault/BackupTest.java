package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** {@code keelfs metadata backup} and {@code restore}, with one server and with three. */
@Tag(Tags.FAULTS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class BackupTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final String SERVER = "metadata1";
    private static final int UNHEALTHY = 8;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private static Cluster.Builder builder() {
        return Cluster.builder().nodes(1).replicas(1).setting("heartbeat", "500ms");
    }

    /** Writes and syncs files. Their checksums are kept outside of the cluster. */
    private void write(Cluster cluster, String name) {
        String script =
                """
                mkdir %1$s; for i in $(seq 12); do head -c 20000 /dev/urandom > %1$s/$i; done
                sync %1$s/*; sha256sum %1$s/* > '%2$s'
                """;
        cluster.shell(script.formatted(name, directory.resolve(name)), SHELL).orThrow();
    }

    private void check(Cluster cluster, String... names) {
        for (String name : names) {
            cluster.shell("sha256sum --quiet -c '" + directory.resolve(name) + "'", SHELL)
                    .orThrow();
        }
    }

    private String bash(Cluster cluster, String script) {
        return Shell.bash(directory, cluster.environment(), script, SHELL).orThrow();
    }

    private Path backup(Cluster cluster) {
        Path file = directory.resolve("backup.zip");
        cluster.admin("metadata", "backup", file.toString()).orThrow();
        return file;
    }

    private static Shell.Result restore(Cluster cluster, Path source) {
        return cluster.keelfs(
                "metadata", "restore", source.toString(), "--dir", cluster.directory().toString());
    }

    private static void assertRefused(String reason, Shell.Result result) {
        assertNotEquals(0, result.exitCode(), result::toString);
        assertTrue(result.toString().contains(reason), result::toString);
    }

    private static List<String> names(Path parent) throws IOException {
        try (Stream<Path> files = Files.list(parent)) {
            return files.map(file -> String.valueOf(file.getFileName())).sorted().toList();
        }
    }

    /** A restored server says so until the repair. */
    private static void repair(Cluster cluster) {
        Shell.Result status = cluster.admin("status");
        assertEquals(UNHEALTHY, status.exitCode(), status::toString);
        assertTrue(status.output().contains("older copy"), status::toString);
        cluster.admin("fsck", "--repair").orThrow();
        Cluster.await(SHELL, "health", () -> cluster.admin("status").exitCode() == 0);
    }

    @Test
    void aBackupUnderLoadBringsBackAServerWithItsAuthority() throws IOException {
        try (Cluster cluster = builder().start(directory.resolve("run"))) {
            write(cluster, "old");
            Path stop = directory.resolve("stop");
            String load =
                    "i=0; mkdir a b; until [ -e '%s' ]; do mkdir a/$((++i)); mv a/$i b; sync b; done";
            Background busy = cluster.inBackground(load.formatted(stop), SHELL);
            Path file = backup(cluster);
            Files.createFile(stop);
            busy.join(SHELL).orThrow();
            assertEquals(
                    "rw-------",
                    PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
            write(cluster, "lost");
            String lostInode = cluster.shell("stat -c %i lost/12", SHELL).orThrow().strip();
            cluster.stop("mount1");
            cluster.kill9(SERVER);
            Path key = cluster.directory().resolve("pki/ca.key");
            String authority = Files.readString(key);
            bash(cluster, "mv run/secret/backup.key kept.key");
            bash(
                    cluster,
                    "rm -r run/data/metadata1 run/conf/{metadata1,admin}.yaml run/pki/{ca.key,metadata1.*,admin.*}");

            cluster.keelfs(
                            "metadata",
                            "restore",
                            file.toString(),
                            "--dir",
                            cluster.directory().toString(),
                            "--key-file",
                            directory.resolve("kept.key").toString())
                    .orThrow();
            cluster.up();

            cluster.admin("metadata", "backup", "--verify", file.toString()).orThrow();
            assertEquals(authority, Files.readString(key));
            check(cluster, "old");
            write(cluster, "new");
            cluster.shell("test ! -e lost && test $(stat -c %i new) -gt " + lostInode, SHELL)
                    .orThrow();
            repair(cluster);
            check(cluster, "old", "new");
        }
    }

    @Test
    void anOlderSnapshotBringsBackFilesWhoseChunksWentWithALaterOne() {
        try (Cluster cluster =
                builder().setting("backup-holds", "0").start(directory.resolve("run"))) {
            String change = "for f in old/*; do echo more >> $f; done; sync old/*";
            write(cluster, "old");
            cluster.admin("snapshot", "create", "daily").orThrow();
            cluster.shell(change, SHELL).orThrow();
            Path file = backup(cluster);
            cluster.admin("snapshot", "create", "hourly").orThrow();
            cluster.shell(change, SHELL).orThrow();
            cluster.admin("snapshot", "remove", "hourly").orThrow();
            Cluster.await(
                    SHELL,
                    "the deletion",
                    () ->
                            cluster.admin("status")
                                    .output()
                                    .contains("chunks 24, deleted chunks waiting 0"));
            cluster.stop("mount1");
            cluster.kill9(SERVER);
            restore(cluster, file).orThrow();
            cluster.up();
            assertRefused("lost", cluster.admin("fsck", "--repair"));
            cluster.shell("rm old/*; sync old", SHELL).orThrow();
            // The snapshot for the undo would keep the removed files that the mount still pins.
            Cluster.await(SHELL, "no lost file", () -> cluster.admin("fsck").exitCode() == 0);

            cluster.admin("restore", "/", "--from", "daily").orThrow();

            check(cluster, "old");
            Cluster.await(SHELL, "a clean fsck", () -> cluster.admin("fsck").exitCode() == 0);
        }
    }

    @Test
    void noFileShowsTheLaterBytesOfItsCopyByReference() {
        try (Cluster cluster =
                builder().setting("backup-holds", "0").start(directory.resolve("run"))) {
            String before =
                    """
                    for f in a b c; do echo old > $f; head -c 17M /dev/urandom >> $f; done
                    cp a a.copy; cp b b.copy; sync *
                    """;
            String put = "put() { echo $2 | dd of=$1 conv=notrunc,fsync status=none; }; ";
            cluster.shell(before, SHELL).orThrow();
            String status = cluster.admin("status").output();
            assertTrue(status.contains("inodes 6, chunks 3,"), "cp has cloned: " + status);
            Path file = backup(cluster);
            cluster.shell(put + "put a own; put a.copy secret", SHELL).orThrow();
            cluster.shell("rm b.copy; cp c c.copy; rm c; sync .", SHELL).orThrow();
            // A removed file keeps its chunks while the mount pins it.
            Cluster.await(
                    SHELL,
                    "the end of the removed files",
                    () -> cluster.admin("status").output().contains("inodes 5,"));
            cluster.shell(put + "put b secret; put c.copy secret", SHELL).orThrow();
            Cluster.await(
                    SHELL,
                    "the deletion",
                    () -> cluster.admin("status").output().contains("deleted chunks waiting 0"));
            cluster.stop("mount1");
            cluster.kill9(SERVER);
            restore(cluster, file).orThrow();
            cluster.up();

            String findings = cluster.admin("fsck").output();
            for (String name : List.of("a", "b.copy", "c")) {
                String read = cluster.shell("head -n 1 " + name, SHELL).toString();
                assertFalse(read.contains("secret"), read);
                assertTrue(findings.contains("main:/" + name), findings);
            }
        }
    }

    @Test
    void aRestoreFromASnapshotUndoesAWriteThatLeftNoMtime() {
        try (Cluster cluster =
                builder().setting("restart", "false").start(directory.resolve("run"))) {
            write(cluster, "old");
            cluster.admin("snapshot", "create", "good").orThrow();
            // O_RDWR | O_DSYNC. A close would send the mtime.
            String crash = "perl -e 'sysopen F, q(old/1), 010002; syswrite F, 0 x 99; kill 9, %d'";
            var _ = cluster.shell(crash.formatted(cluster.pid("mount1").orElseThrow()), SHELL);
            Cluster.await(SHELL, "the mount to end", () -> cluster.pid("mount1").isEmpty());
            cluster.up();

            assertTrue(cluster.admin("versions", "/old/1").orThrow().contains("contents"));
            assertFalse(cluster.admin("versions", "/old/2").orThrow().contains("contents"));
            cluster.admin("restore", "/old", "--from", "good").orThrow();
            check(cluster, "old");
        }
    }

    @Test
    void aRefusedCommandChangesNothing() throws IOException {
        try (Cluster cluster = builder().start(directory.resolve("run"))) {
            Path file = backup(cluster);
            byte[] bytes = Files.readAllBytes(file);
            assertRefused("exists", cluster.admin("metadata", "backup", file.toString()));
            assertRefused("stop it first", restore(cluster, file));
            cluster.stop(SERVER);
            String listing =
                    "find run/{data/metadata1,pki,conf} -type f -exec sha256sum {} + | sort";
            String before = bash(cluster, listing);

            Path cut =
                    Files.write(directory.resolve("cut"), Arrays.copyOf(bytes, bytes.length - 1));
            assertRefused("its end is missing", restore(cluster, cut));
            bytes[bytes.length / 2] ^= 1;
            assertRefused(
                    "checksum", restore(cluster, Files.write(directory.resolve("flipped"), bytes)));
            Path empty = Files.createDirectories(directory.resolve("empty/store"));
            assertRefused("no database", restore(cluster, empty.resolveSibling("")));

            assertEquals(before, bash(cluster, listing));
        }
    }

    @Test
    void aDirectoryKeepsTheLastBackupsAndNothingOfAnInterruptedOne() throws IOException {
        try (Cluster cluster = builder().start(directory.resolve("run"))) {
            Path backups = Files.createDirectory(directory.resolve("backups"));
            Files.createFile(backups.resolve("a-foreign-file"));
            String[] command = {"metadata", "backup", backups.toString(), "--keep", "2"};
            cluster.admin(command).orThrow();
            cluster.admin(command).orThrow();
            List<String> two = names(backups);
            cluster.admin(command).orThrow();
            List<String> kept = names(backups);
            assertEquals(3, kept.size(), kept::toString);
            assertEquals(List.of(two.get(0), two.get(2)), kept.subList(0, 2));

            cluster.pause(SERVER);
            // A background job of a shell without job control would ignore SIGINT.
            String interrupt =
                    """
                    set -m
                    '%s/scripts/keelfs' metadata backup backups --keep 1 --dir run & command=$!
                    until ls -A backups | grep -q '^[.]'; do sleep 0.1; done
                    sleep 1
                    kill -INT $command
                    wait $command || echo $?
                    """;
            assertTrue(
                    bash(cluster, interrupt.formatted(System.getProperty("keelfs.root")))
                            .contains("130"));
            cluster.resume(SERVER);
            assertEquals(kept, names(backups));
            assertEquals(List.of(), names(cluster.data(SERVER).resolve("backups-in-progress")));
        }
    }

    @Test
    void aBackupOfALaterLeaderReplacesAllThreeServers() {
        try (Cluster cluster = builder().metadata(3).start(directory.resolve("run"))) {
            write(cluster, "old");
            cluster.kill9(cluster.servers().leader());
            Path file = backup(cluster);
            cluster.stop("mount1");
            cluster.servers().members().stream()
                    .filter(name -> cluster.pid(name).isPresent())
                    .forEach(cluster::kill9);

            restore(cluster, file).orThrow();
            cluster.servers().start(SERVER);

            assertEquals(List.of(SERVER), cluster.servers().members());
            cluster.up(); // Adds two new servers.
            assertEquals(3, cluster.servers().members().size());
            check(cluster, "old");
            repair(cluster);
        }
    }

    @Test
    void aNewHostRefusesARestoreWhileTheOtherServersWork() {
        try (Cluster cluster = builder().metadata(3).start(directory.resolve("run"))) {
            Path file = backup(cluster);
            String lost = cluster.servers().followers().getFirst();
            cluster.kill9(lost);
            Path host = directory.resolve("new-host");

            assertRefused(
                    "the cluster works",
                    cluster.keelfs(
                            "metadata",
                            "restore",
                            file.toString(),
                            "--dir",
                            host.toString(),
                            "--key-file",
                            cluster.directory().resolve("secret/backup.key").toString()));

            assertEquals("", bash(cluster, "find new-host -type f ! -name lock"));
        }
    }

    @Test
    void aDamagedDatabaseGivesNoBackupAndTheLastGoodOneStays() throws IOException {
        try (Cluster cluster = builder().start(directory.resolve("run"))) {
            cluster.shell("seq 2000 | xargs touch; sync .", SHELL).orThrow();
            cluster.stop(SERVER);
            cluster.up(); // The start writes sorted files.
            Path backups = Files.createDirectory(directory.resolve("backups"));
            String[] command = {"metadata", "backup", backups.toString(), "--keep", "1"};
            cluster.admin(command).orThrow();
            List<String> good = names(backups);
            bash(
                    cluster,
                    """
                    file=$(ls -S run/data/metadata1/store/*.sst | sed -n 1p)
                    printf rotten | dd of=$file bs=1 seek=$(($(stat -c %s $file) / 3)) conv=notrunc
                    """);

            assertRefused("is damaged", cluster.admin(command));

            assertEquals(good, names(backups));
        }
    }

    @Test
    void twoOfThreeServersAreLostForGood() {
        try (Cluster cluster = builder().metadata(3).start(directory.resolve("run"))) {
            String leader = cluster.servers().leader();
            List<String> followers = cluster.servers().followers();
            String survivor = followers.getLast();
            // From now on each commit needs the survivor, so its log has all synced changes.
            cluster.kill9(followers.getFirst());
            write(cluster, "synced");
            cluster.kill9(leader);
            bash(
                    cluster,
                    "rm -r '%s' '%s'"
                            .formatted(cluster.data(leader), cluster.data(followers.getFirst())));

            assertRefused("majority", cluster.admin("metadata", "list"));
            Cluster.await(
                    SHELL,
                    "the alert",
                    () ->
                            cluster.log(survivor)
                                    .contains(
                                            "ALERT: metadata server "
                                                    + survivor
                                                    + " finds no leader"));
            cluster.kill9(survivor);
            restore(cluster, cluster.data(survivor)).orThrow();
            assertFalse(Files.exists(cluster.data(survivor).resolve("raft")));
            cluster.servers().start(survivor);

            // The mount and the node have run on. They find the restored server.
            assertEquals(List.of(survivor), cluster.servers().members());
            Cluster.await(
                    SHELL,
                    "a new session",
                    () -> cluster.shell("touch back; sync back", SHELL).exitCode() == 0);
            check(cluster, "synced");
            write(cluster, "new");
            repair(cluster);
        }
    }
}
