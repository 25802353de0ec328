package org.keelfs.it.pack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.PackResult;
import org.keelfs.client.pack.PackResult.Fate;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;

/** Files are packed, damaged and rebuilt. Then the metadata goes back to a time before that. */
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class PackRestoreTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final String SERVER = "metadata1";
    private static final PackOptions XOR = PackHost.options("xor", false, true);
    private static final int UNHEALTHY = 8;

    /** Only a whole chunk is cloned. */
    private static final String FILES =
            """
            for f in plain early over deleted large; do head -c 600000 /dev/urandom > $f; done
            dd if=plain of=equal status=none; dd if=early of=twin status=none
            truncate -s 64M large; sync *
            python3 -c 'import os; os.copy_file_range(0, 1, 64 << 20)' < large > clone; sync clone
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private static String sh(Cluster cluster, String script) {
        return cluster.shell("set -e; " + script, SHELL).orThrow();
    }

    private void bash(Cluster cluster, String script) {
        Shell.bash(directory, cluster.environment(), script.formatted(cluster.data(SERVER)), SHELL)
                .orThrow();
    }

    private static void pack(PackHost host, Fate fate, String... names) {
        for (String name : names) {
            assertEquals(
                    List.of(fate),
                    host.pack(name, XOR).stream().map(PackResult::fate).toList(),
                    name);
        }
    }

    /** The findings of fsck without their details, one for each file, sorted. */
    private static List<String> findings(Shell.Result result) {
        return result.output()
                .lines()
                .filter(line -> line.matches("(left|repaired) .*"))
                .map(line -> line.substring(0, line.indexOf(": ")).split(" ", 3))
                .flatMap(
                        words ->
                                Stream.of(words[2].split(", "))
                                        .map(path -> words[0] + " " + words[1] + " " + path))
                .sorted()
                .toList();
    }

    private static void awaitDeletions(Cluster cluster) {
        Cluster.await(
                SHELL,
                "the deletions",
                () ->
                        cluster.admin("status", "--json")
                                .output()
                                .matches("(?s).*\"deletedChunksWaiting\" ?: ?0\\b.*"));
    }

    @Test
    void eachUnchangedFileIsReadAfterTheRestore() {
        try (Cluster cluster =
                Cluster.builder().setting("heartbeat", "500ms").start(directory.resolve("run"))) {
            cluster.environment().put("SUMS", directory.resolve("sums").toString());
            cluster.admin("heal", "pause").orThrow(); // Only fsck rebuilds.
            sh(cluster, FILES);
            try (var host = new PackHost(cluster, "packer")) {
                pack(host, Fate.PACKED, "early", "over", "deleted");
                sh(cluster, "printf new | dd of=over seek=9 conv=notrunc,fsync status=none");
                sh(cluster, "sha256sum plain equal large clone early twin over > $SUMS");
                cluster.pause(SERVER); // As a snapshot of its file system.
                bash(cluster, "cp -a '%s' copy");
                cluster.resume(SERVER);
                pack(host, Fate.PACKED, "plain", "over", "large");
                pack(host, Fate.DEDUPLICATED, "equal", "twin");
            }
            sh(cluster, "rm deleted; sync .");
            awaitDeletions(cluster);
            rebuildAllOfOneNode(cluster);

            cluster.stop("mount1");
            cluster.stop(SERVER);
            bash(cluster, "rm -r '%1$s'; cp -a copy '%1$s'");
            cluster.up();
            assertEquals(
                    List.of("left lost main:/deleted", "repaired restored -"),
                    findings(cluster.admin("fsck", "--repair")));
            String read = cluster.shell("cat deleted 2>&1 >/dev/null", SHELL).output();
            assertTrue(read.contains("Input/output error"), read);
            sh(cluster, "rm deleted; sync .");

            // The node reports its chunks after its start. Each read below needs its fragments.
            cluster.stop("node1");
            cluster.up();
            awaitDeletions(cluster);
            cluster.admin("fsck", "--deep").orThrow();
            cluster.kill9("node2");
            sh(cluster, "sha256sum --quiet -c $SUMS");
        }
    }

    /** All fragments of the node get other ids. */
    private static void rebuildAllOfOneNode(Cluster cluster) {
        cluster.stop("node1");
        assertTrue(StoreDamage.flip(cluster.data("node1"), 100_003) > 0);
        cluster.up();
        List<String> files = List.of("clone", "early", "equal", "large", "over", "plain", "twin");
        Shell.Result found = cluster.admin("fsck", "--deep");
        assertEquals(UNHEALTHY, found.exitCode(), found::toString);
        assertEquals(
                files.stream().map(each -> "left degraded main:/" + each).toList(),
                findings(found));
        assertEquals(
                files.stream().map(each -> "repaired degraded main:/" + each).toList(),
                findings(cluster.admin("fsck", "--repair")));
        awaitDeletions(cluster);
    }

    /** The pack needs four fragments, and two of its five nodes have joined since the copy. */
    @Test
    void nodesThatComeLateStillCompleteAPack() {
        try (Cluster cluster =
                Cluster.builder().setting("heartbeat", "500ms").start(directory.resolve("run"))) {
            sh(cluster, "echo cold > file; sync file");
            cluster.pause(SERVER);
            bash(cluster, "cp -a '%s' copy");
            cluster.resume(SERVER);
            cluster.script(
                            "up",
                            List.of("--dir", cluster.directory().toString(), "--nodes", "5"),
                            SHELL)
                    .orThrow();
            try (var host = new PackHost(cluster, "packer")) {
                assertEquals(
                        Fate.PACKED,
                        host.pack("file", 0, PackHost.options("4+1", false, false)).fate());
            }
            awaitDeletions(cluster);
            List.of("mount1", SERVER, "node4", "node5").forEach(cluster::stop);
            bash(cluster, "rm -r '%1$s'; cp -a copy '%1$s'");
            cluster.startServer(SERVER);
            awaitFindings(cluster, "left lost main:/file", "left restored -");
            assertEquals(
                    List.of("left lost main:/file", "left restored -"),
                    findings(cluster.admin("fsck", "--repair")),
                    "three fragments must stay");

            cluster.startServer("node4");
            awaitFindings(cluster, "left restored -", "left restored main:/file");
            cluster.startServer("node5");
            Cluster.await(
                    SHELL,
                    "all nodes",
                    () -> !cluster.admin("fsck").output().contains("copy are off"));
            assertEquals(
                    List.of("repaired restored -"), findings(cluster.admin("fsck", "--repair")));
            cluster.kill9("node1");
            assertTrue(cluster.admin("get", "file", "-").orThrow().contains("cold\n"));
        }
    }

    private static void awaitFindings(Cluster cluster, String... expected) {
        Cluster.await(
                SHELL,
                List.of(expected).toString(),
                () -> findings(cluster.admin("fsck")).equals(List.of(expected)));
    }
}
