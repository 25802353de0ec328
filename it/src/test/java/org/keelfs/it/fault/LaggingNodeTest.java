package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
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
import org.keelfs.it.cluster.SlowDisks;
import org.keelfs.it.cluster.Tags;
import org.keelfs.report.ClusterHealth;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One node of three that is behind catches up while programs go on. Default settings. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class LaggingNodeTest {
    private static final Logger LOG = LoggerFactory.getLogger(LaggingNodeTest.class);
    private static final Duration PATIENCE = Duration.ofMinutes(3);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;
    private TimedPrograms programs;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().mounts(2).prepare(directory.resolve("run"));
        new SlowDisks(cluster).install();
        cluster.up();
        programs = new TimedPrograms(cluster);
    }

    @AfterEach
    void allReplicasBecomeEqual() {
        new SlowDisks(cluster).heal();
        cluster.up();
        programs.awaitCaughtUp();
        assertTrue(cluster.admin("fsck").orThrow().startsWith("clean"));
    }

    private String shell(String script) {
        return cluster.shell(script, PATIENCE).orThrow();
    }

    @Test
    void aFullNodeStallsNoProgram() {
        cluster.stop("node3");
        cluster.environment().put("KEELFS_RESERVE", "16000G");
        cluster.up();
        cluster.environment().remove("KEELFS_RESERVE");
        try {
            programs.run("a full node", Duration.ofSeconds(35), TimedPrograms.CALL_MAX, false);
            Shell.Result created =
                    cluster.shell(
                            "dd if=/dev/zero of=more count=1 conv=fsync", TimedPrograms.CALL_MAX);
            assertTrue(created.errors().contains("No space left"), created::toString);
            shell("rm more");
            Shell.Result refused = cluster.admin("node", "maintenance", "node1");
            assertTrue(refused.errors().contains("node3 must catch up"), refused::toString);
        } finally {
            cluster.stop("node3");
        }
    }

    @Test
    void aSlowNodeCatchesUpBeforeTheNextOneMayLeave() {
        cluster.stop("node3");
        shell(
                "for f in db turns; do dd if=/dev/urandom of=$f bs=1M count=64 conv=notrunc,fsync; done");
        cluster.up();
        new SlowDisks(cluster).delay("node3", 200, 0);
        Background order =
                cluster.background(
                        "node", "maintenance", "node1", "--dir", cluster.directory().toString());
        programs.run(
                "a slow node that catches up",
                Duration.ofSeconds(30),
                TimedPrograms.CALL_MAX,
                false);
        Shell.Result allowed = order.join(PATIENCE);
        assertTrue(
                allowed.exitCode() == 0 && allowed.errors().contains("node3 must catch up"),
                allowed::toString);
        cluster.stop("node1");
        programs.run("a rolling restart", Duration.ofSeconds(5), TimedPrograms.CALL_MAX, false);
        cluster.admin("node", "maintenance", "--stop", "node1").orThrow();
    }

    @Test
    void aSlowNodeWithADamagedLogStallsNoProgram() {
        shell("dd if=/dev/urandom of=db bs=1M count=64 conv=notrunc,fsync");
        cluster.stop("node3");
        shell("ls '%s'/*.segment | head -n -1 | xargs rm".formatted(cluster.data("node3")));
        cluster.up();
        assertTrue(cluster.log("node3").contains("acknowledged data is lost"));
        new SlowDisks(cluster).delay("node3", 1_200, 0);
        programs.run(
                "a slow and damaged node", Duration.ofSeconds(50), TimedPrograms.CALL_MAX, false);
    }

    private long mibPerSecond() {
        long beganNs = System.nanoTime();
        shell("dd if=/dev/zero of=large bs=1M count=768 conv=fsync; rm large");
        return 768_000_000_000L / (System.nanoTime() - beganNs);
    }

    @Test
    void largeWritesDoNotWaitForASlowNode() {
        long _ = mibPerSecond();
        new SlowDisks(cluster).delay("node3", 1_200, 0);
        long slow = mibPerSecond();
        cluster.kill9("node3");
        long dead = mibPerSecond();
        String figures = "%d MiB/s beside a slow node, %d beside a dead one".formatted(slow, dead);
        LOG.warn("{}", figures);
        assertTrue(2 * slow >= dead, figures);
    }

    @Test
    void snapshotsUnderLoadAreNoProblem() {
        Background load =
                cluster.inBackground(
                        "fio --name=load --size=128M --bs=4k --rw=randwrite --fdatasync=8 --time_based --runtime=25 --fallocate=none",
                        PATIENCE);
        for (int i = 0; i < 4; i++) {
            cluster.admin("snapshot", "create", "load" + i).orThrow();
            Awaitility.await()
                    .pollInSameThread()
                    .during(Duration.ofSeconds(4))
                    .atMost(PATIENCE)
                    .until(
                            () -> {
                                var health = new ClusterHealth(cluster.servers().status());
                                assertTrue(health.isReplicated(), health::summary);
                                return true;
                            });
        }
        load.join(PATIENCE).orThrow();
    }
}
