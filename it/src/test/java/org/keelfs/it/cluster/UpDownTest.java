package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * The promises of scripts/up and scripts/down. All tests share one cluster, which runs when a test
 * begins.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class UpDownTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;

    @BeforeAll
    void prepare() {
        cluster =
                Cluster.builder()
                        .mounts(2)
                        .termMs(3_000)
                        .setting("lease-margin", "500ms")
                        .setting("renew", "500ms")
                        .setting("heartbeat", "500ms")
                        .prepare(directory.resolve("with a space"));
    }

    @BeforeEach
    void startWhatIsMissing() {
        cluster.up();
    }

    @AfterAll
    void takeAway() {
        cluster.close();
        assertEquals(List.of(), cluster.mounted());
    }

    private Map<String, Long> pids() {
        var pids = new TreeMap<String, Long>();
        for (String process : cluster.parts()) {
            pids.put(process, cluster.pid(process).orElse(-1));
        }
        return pids;
    }

    @Test
    void allIsWhereTheContractSays() throws IOException {
        Path dir = cluster.directory();
        assertEquals(
                List.of("metadata1", "mount1", "mount2", "node1", "node2", "node3"),
                cluster.parts());
        pids().forEach((process, pid) -> assertTrue(pid > 0, process));
        for (String process : cluster.parts()) {
            assertTrue(Files.exists(dir.resolve("log").resolve(process + ".log")), process);
            assertTrue(Files.isDirectory(cluster.data(process)), process);
        }
        assertEquals(
                "rw-------",
                PosixFilePermissions.toString(
                        Files.getPosixFilePermissions(dir.resolve("secret/volume.pass"))));
        assertEquals(
                "rwxr-xr-x",
                PosixFilePermissions.toString(Files.getPosixFilePermissions(dir)),
                "other users reach the mounts");
        assertEquals(List.of(cluster.mount(1), cluster.mount(2)), cluster.mounted());
        assertFalse(Files.exists(dir.resolve("mnt")));
    }

    @Test
    void upOnARunningClusterChangesNothing() {
        var before = pids();
        String said = cluster.up();
        assertEquals(before, pids());
        assertTrue(said.contains("Keelfs is up"), said);
    }

    @Test
    void upStartsAKilledNodeAndLeavesTheRestAlone() {
        var before = pids();
        cluster.kill9("node2");
        cluster.up();
        var after = pids();
        assertNotEquals(before.remove("node2"), after.remove("node2"));
        assertEquals(before, after);
        cluster.shell("echo more > after-node2; cat after-node2", SHELL).orThrow();
    }

    @Test
    void upMountsAgainWhereAMountWasKilled() {
        cluster.shell("echo kept > kept; sync -d kept", SHELL).orThrow();
        var before = pids();
        cluster.kill9("mount1");
        cluster.up();
        var after = pids();
        assertNotEquals(before.remove("mount1"), after.remove("mount1"));
        assertEquals(before, after);
        assertEquals("kept\n", cluster.shell("cat kept", SHELL).orThrow());
    }

    @Test
    void noWriteReachesTheLocalDiskWhileADeadMountIsReplaced() {
        cluster.kill9("mount2");
        Background writer =
                cluster.inBackground(
                        "until echo first >../mnt2/retried; do :; done 2>/dev/null",
                        SHELL.multipliedBy(3));
        cluster.up();
        writer.join(SHELL).orThrow();
        assertEquals("first\n", cluster.shell("cat retried", SHELL).orThrow());
        assertEquals(List.of(cluster.mount(1), cluster.mount(2)), cluster.mounted());
    }

    @Test
    void mountReplacesADeadMountButNoPausedOne() {
        String point = cluster.mount(2).toString();
        String client = cluster.config("client").toString();
        // The kernel now has the attributes of the root in its cache.
        cluster.shell("echo kept >again; sync again; stat ../mnt2; ln -s mnt2 ../link", SHELL)
                .orThrow();
        cluster.pause("mount2");
        Shell.Result refused = cluster.keelfs("mount", "main", point, "--config", client);
        cluster.kill9("mount2");
        assertEquals(6, refused.exitCode(), refused::toString);

        String link = cluster.directory().resolve("link").toString();
        Shell.Result failed = cluster.keelfs("mount", "missing", link, "--config", client);
        assertEquals(4, failed.exitCode(), failed::toString);
        assertTrue(cluster.mounted().contains(cluster.mount(2)), "no write reaches the local disk");

        String config = cluster.config("mount2").toString();
        Background mount = cluster.background("mount", "main", point, "--config", config);
        Cluster.await(
                SHELL,
                "the new mount",
                () -> cluster.shell("cmp again ../mnt2/again", SHELL).exitCode() == 0);
        cluster.keelfs("umount", point).orThrow();
        mount.join(SHELL).orThrow();
        assertEquals(List.of(cluster.mount(1)), cluster.mounted());
    }

    @Test
    @Tag(Tags.FAULTS)
    void upStartsAMountThatWasStillBeingStopped() {
        var before = pids();
        cluster.pause("mount2");
        // In sync mode, umount(2) returns only when the paused process has replied.
        Background umount = cluster.inBackground("umount -cil '" + cluster.mount(2) + "'", SHELL);
        Cluster.await(SHELL, "the unmount", () -> !cluster.mounted().contains(cluster.mount(2)));
        cluster.signal("mount2", "TERM");
        Background up = cluster.upInBackground();
        cluster.shell("sleep 3", SHELL).orThrow(); // Until then up sees a running mount.
        cluster.resume("mount2");
        umount.join(SHELL).orThrow();
        up.join(SHELL).orThrow();
        assertNotEquals(before.get("mount2"), pids().get("mount2"));
        assertEquals(List.of(cluster.mount(1), cluster.mount(2)), cluster.mounted());
    }

    @Test
    void aMountThatEndsInUseSavesMappedPages() throws IOException {
        Path program = cluster.directory().resolve("store");
        Files.writeString(
                program.resolveSibling("store.c"),
                """
                #include <fcntl.h>
                #include <string.h>
                #include <sys/mman.h>
                #include <unistd.h>
                int main(int count, char **names) {
                    char *page = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, open(names[1], O_RDWR), 0);
                    strcpy(page, "stored");
                    close(open(names[2], O_CREAT | O_WRONLY, 0644));
                    pause();
                }
                """);
        String run =
                "truncate -s 4096 '%2$s/mapped'; gcc -o '%1$s' '%1$s.c'; exec '%1$s' '%2$s/mapped' '%1$s.ready'"
                        .formatted(program, cluster.mount(2));
        try (var _ = cluster.inBackground(run, SHELL)) {
            Cluster.await(SHELL, "the store", () -> Files.exists(Path.of(program + ".ready")));
            cluster.signal("mount2", "TERM");
            Cluster.await(SHELL, "the end of the mount", () -> cluster.pid("mount2").isEmpty());
        }
        assertEquals("stored", cluster.shell("head -c 6 mapped; rm mapped", SHELL).orThrow());
    }

    @Test
    void whatWasSyncedIsThereAfterEverythingWasKilled() {
        cluster.shell(
                        "mkdir -p k; for i in $(seq 50); do head -c 10000 /dev/urandom > k/f$i;"
                                + " done; sync -d k/*; sync -d k; (cd k && sha256sum f*) > '"
                                + cluster.directory()
                                + "/sums'",
                        SHELL)
                .orThrow();
        for (String process : List.of("mount1", "mount2", "node1", "node2", "node3", "metadata1")) {
            cluster.kill9(process);
        }
        cluster.up();
        cluster.shell(
                        "cd k && sha256sum --quiet -c '"
                                + cluster.directory()
                                + "/sums'; rm -r ../k",
                        SHELL)
                .orThrow();
    }

    @Test
    void downSavesAndStopsEverythingAndUpFindsItAgain() {
        cluster.shell("echo not synced > buffered", SHELL).orThrow();
        cluster.down();
        pids().forEach((process, pid) -> assertEquals(-1, pid, process));
        assertEquals(List.of(), cluster.mounted());
        cluster.down();
        cluster.up();
        assertEquals("not synced\n", cluster.shell("cat buffered", SHELL).orThrow());
    }

    @Test
    @Tag(Tags.FAULTS)
    void downReturnsWithinAMinuteAndUpStoresWhatItCouldNotSave() {
        cluster.shell("echo base > base; sync -d base", SHELL).orThrow();
        for (String node : List.of("node1", "node2", "node3")) {
            cluster.kill9(node);
        }
        cluster.shell("echo kept > not-saved", SHELL).orThrow();
        long start = System.nanoTime();
        Shell.Result down = cluster.tryDown();
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start);
        assertTrue(seconds < 60, seconds + " s");
        assertEquals(3, down.exitCode(), down::toString);
        assertTrue(down.errors().contains("not-saved"), down::toString);
        assertEquals(List.of(), cluster.mounted());
        cluster.up();
        assertEquals("base\nkept\n", cluster.shell("cat base not-saved", SHELL).orThrow());
    }

    @Test
    @Tag(Tags.FAULTS)
    void downTakesAwayAMountThatHangs() {
        cluster.pause("node1");
        cluster.pause("mount2");
        cluster.tryDown();
        pids().forEach((process, pid) -> assertEquals(-1, pid, process));
        assertEquals(List.of(), cluster.mounted());
    }

    @Test
    void aProcessStartedByHandIsKnown() {
        long before = cluster.pid("node3").orElseThrow();
        Shell.Result second =
                cluster.keelfs("storage-node", "--config", cluster.config("node3").toString());
        assertEquals(6, second.exitCode(), second::toString);
        assertEquals(before, cluster.pid("node3").orElseThrow());
    }

    @Test
    @Tag(Tags.COMMANDS)
    void aHealthyClusterLogsNoWarningAndPurgeLeavesNothing(
            @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
                    Path other) {
        try (var small = Cluster.builder().nodes(1).replicas(1).start(other.resolve("run"))) {
            small.shell("echo gone > gone", SHELL).orThrow();
            small.down();
            assertOrderlyEnd(small);
            small.up();
            assertEquals("gone\n", small.shell("cat gone", SHELL).orThrow());
            small.down();
            assertOrderlyEnd(small);
            small.down("--purge");
            assertFalse(Files.exists(small.directory()));
        }
    }

    @Test
    @Tag(Tags.COMMANDS)
    void threeMetadataServersLogNoWarningAtTheFirstJobOrARestart(
            @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
                    Path other) {
        try (var group =
                Cluster.builder().metadata(3).nodes(1).replicas(1).start(other.resolve("run"))) {
            group.shell("mkdir d; touch d/{1..1500}; cat d/*; rm -r d", SHELL).orThrow();
            group.down();
            group.up();
            group.down();
            assertNoWarning(group);
        }
    }

    private static void assertNoWarning(Cluster ended) {
        for (String process : ended.parts()) {
            List<String> warnings =
                    ended.log(process)
                            .lines()
                            .filter(line -> line.matches(".*(WARN|ERROR|\\[warning).*"))
                            // The disk of this host may really be almost full.
                            .filter(line -> !line.matches(".*ALERT.*(almost full|space is free).*"))
                            .toList();
            assertEquals(List.of(), warnings, process);
        }
    }

    private static void assertOrderlyEnd(Cluster ended) {
        assertNoWarning(ended);
        // A line begins with its time.
        String node = lastLine(ended, "node1", "node1 stopped");
        String server = lastLine(ended, "metadata1", "metadata1 stops");
        assertTrue(node.compareTo(server) < 0, () -> node + "\n" + server);
    }

    private static String lastLine(Cluster ended, String process, String end) {
        return ended.log(process).lines().filter(line -> line.endsWith(end)).toList().getLast();
    }
}
