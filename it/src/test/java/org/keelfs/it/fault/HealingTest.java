package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** Storage nodes that never come back: their chunks get other nodes while programs go on. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class HealingTest {
    private static final Duration SHELL = Duration.ofSeconds(120);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .nodes(5)
                        .mounts(2)
                        .setting("heartbeat", "300ms")
                        .setting("heal-after", "2s")
                        .start(directory.resolve("run"));
    }

    private Shell.Result status() {
        return cluster.admin("status");
    }

    /** The node is lost for longer than the server waits, and no chunk misses it. */
    private void loseForGood(String node) {
        cluster.kill9(node);
        Cluster.await(
                SHELL,
                "all replicas without " + node,
                () -> {
                    Shell.Result status = status();
                    assertTrue(status.exitCode() == 0 || status.exitCode() == 8, status::toString);
                    boolean isLost = status.output().matches("(?s).*" + node + " [^\\n]* lost .*");
                    return isLost && cluster.admin("heal", "status").exitCode() == 0;
                });
    }

    private String nodeList() {
        return cluster.admin("node", "list").orThrow();
    }

    /** The node gets an empty disk. The lost store goes by itself. */
    private void replaceDisk(String node) {
        String number = nodeList().replaceAll("(?s).*\\n(\\d+) +" + node + " .*", "$1");
        String change = "cd '%s' && rm -r data/%s && echo 'new-store: %s' >> conf/%2$s.yaml";
        cluster.shell(change.formatted(cluster.directory(), node, number), SHELL).orThrow();
        cluster.up();
        Cluster.await(
                SHELL,
                "one store of " + node,
                () ->
                        nodeList()
                                .lines()
                                .filter(line -> line.contains(node))
                                .allMatch(line -> line.contains(" up ")));
    }

    /** Of three replicas two are lost, one after the other. Then a third node is silent. */
    @Test
    void twoNodesAreLostOneAfterTheOtherAndNoByteIs() {
        cluster.shell(
                        """
                        mkdir rest; for i in $(seq 20); do head -c 300000 /dev/urandom > rest/f$i; done
                        head -c 70000000 /dev/urandom > rest/big; sync .; sha256sum rest/* > sums; sync .
                        """,
                        SHELL)
                .orThrow();
        // Only the snapshot has the chunks of these files.
        cluster.shell("mkdir old; for i in $(seq 10); do seq $i 9999 > old/f$i; done", SHELL)
                .orThrow();
        cluster.admin("snapshot", "create", "before").orThrow();
        cluster.shell(
                        "for i in $(seq 5); do echo new >> old/f$i; rm old/f$((i + 5)); done; sync old old/*",
                        SHELL)
                .orThrow();
        // Writes one chunk all the time, and sees each error.
        Background writer =
                cluster.inBackground(
                        """
                        set -e
                        i=0; touch log
                        until [ -e stop ]; do
                            i=$((i + 1)); echo $i >> log; sync -d log
                            head -c 1000000 /dev/urandom > new; dd if=new of=over bs=1M conv=notrunc,fsync status=none
                            cmp new over
                        done
                        echo $i > last
                        """,
                        SHELL);
        loseForGood("node1");
        replaceDisk("node1");
        // The next one is emptied first, and then it is lost without a wait.
        cluster.admin("node", "drain", "node2").orThrow();
        cluster.kill9("node2");
        cluster.shell("touch stop", SHELL).orThrow();
        writer.join(SHELL).orThrow();
        // Two of the three nodes that are left are a majority of every chunk.
        cluster.kill9("node3");
        String other = "cd '" + cluster.mount(2) + "'; ";
        cluster.shell(other + "sha256sum --quiet -c sums; cmp new over", SHELL).orThrow();
        cluster.shell(
                        other
                                + "for i in $(seq 10); do seq $i 9999 | cmp - .snapshots/before/old/f$i; done",
                        SHELL)
                .orThrow();
        assertEquals("", cluster.shell(other + "seq $(cat last) | diff - log", SHELL).orThrow());
    }
}
