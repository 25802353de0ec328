package org.keelfs.it.history;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Programs on three mounts use the same few files while the leading metadata server is killed,
 * stopped and cut off. No mount fails, so nothing may be lost. Seed and length are those of {@link
 * SeveralMountsTest}.
 */
@Tag(Tags.HISTORIES)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 60, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class FailoverHistoryTest {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverHistoryTest.class);
    private static final long SECONDS = Long.getLong("keelfs.history.seconds", 75);
    private static final long SEED = Long.getLong("keelfs.history.seed", 1);
    private static final int MOUNTS = 3;
    private static final int PROGRAMS_PER_MOUNT = 2;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .optimized()
                        .metadata(3)
                        .separateServers()
                        .mounts(MOUNTS)
                        .setting("sync-namespace", SeveralMountsTest.SYNC_NAMESPACE)
                        .start(directory.resolve("run"));
    }

    @Test
    void namesBytesAndLocksStayLinearizable() throws InterruptedException {
        List<CallLog> logs = history("all", "tl");
        long locked = logs.stream().mapToLong(log -> log.succeeded("lock")).sum();
        assertTrue(locked > SECONDS, locked + " locks");
    }

    @Test
    void noAppendIsLostOrRepeated() throws InterruptedException {
        var _ = history("appends", "a");
    }

    /** Only here may mounts lose something: their conflicts. */
    @Test
    void pausedMountsNeverWriteOverOthers() throws InterruptedException {
        try (var run = new HistoryRun(cluster, MOUNTS, directory.resolve("pauses"))) {
            run.makeObjects("pauses");
            run.start("pauses", PROGRAMS_PER_MOUNT, SEED, 210, "tl");
            var losses = new ArrayList<Loss>();
            losses.addAll(pause(run, List.of(1), 5, () -> {}));
            losses.addAll(pause(run, List.of(2), 13, () -> {}));
            losses.addAll(pause(run, List.of(1, 3), 20, () -> {}));
            losses.addAll(pause(run, List.of(2), 15, this::restartLeader));
            losses.addAll(pause(run, List.of(3), 90, () -> {}));
            run.join();
            run.assertLinearizable(losses, true);
            for (int mount = 1; mount <= MOUNTS; mount++) {
                String log = cluster.log("mount" + mount);
                assertTrue(log.contains("was suspended") && !log.contains("is gone: caches"), log);
            }
        }
    }

    private void restartLeader() {
        String leader = cluster.servers().leader();
        cluster.kill9(leader);
        cluster.servers().start(leader);
    }

    private List<Loss> pause(
            HistoryRun run, List<Integer> mounts, int seconds, Runnable beforeWakeUp)
            throws InterruptedException {
        boolean _ = run.awaitEnd(Duration.ofSeconds(3));
        long begunNs = System.nanoTime();
        mounts.forEach(mount -> cluster.pause("mount" + mount));
        boolean _ = run.awaitEnd(Duration.ofSeconds(seconds));
        beforeWakeUp.run();
        long wakeNs = System.nanoTime();
        mounts.forEach(mount -> cluster.resume("mount" + mount));
        mounts.forEach(
                mount ->
                        cluster.shell("ls " + cluster.mount(mount), Duration.ofMinutes(1))
                                .orThrow());
        boolean _ = run.awaitEnd(Duration.ofSeconds(3));
        return mounts.stream()
                .map(mount -> Loss.ofPause(mount, begunNs, wakeNs, System.nanoTime()))
                .toList();
    }

    private List<CallLog> history(String name, String flags) throws InterruptedException {
        try (var run = new HistoryRun(cluster, MOUNTS, directory.resolve(name))) {
            run.makeObjects(name);
            run.start(name, PROGRAMS_PER_MOUNT, SEED, SECONDS, flags);
            int failovers = new LeaderFaults(cluster, SEED, run).untilTheEnd();
            run.join();
            List<CallLog> logs = run.logs();
            long answered = logs.stream().mapToLong(CallLog::answered).sum();
            LOG.info(
                    "History of seed {}: {} calls in {} s, {} failovers",
                    SEED,
                    answered,
                    SECONDS,
                    failovers);
            run.assertLinearizable(List.of(), false);
            assertTrue(failovers >= LeaderFaults.KINDS, failovers + " failovers");
            assertTrue(answered > 5 * SECONDS, answered + " calls");
            cluster.servers().assertEqualTables();
            return logs;
        }
    }
}
