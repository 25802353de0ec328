package org.keelfs.it.history;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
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
 * Programs on three mounts use the same few files at once; what they saw is linearizable. For
 * longer runs: {@code -Dkeelfs.history.seconds=600}; another plan: {@code -Dkeelfs.history.seed=7};
 * every change of a name at the server: {@code -Dkeelfs.history.sync-namespace=true}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 60, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class SeveralMountsTest {
    private static final long SECONDS = Long.getLong("keelfs.history.seconds", 20);
    private static final long SEED = Long.getLong("keelfs.history.seed", 1);

    /** Enough for each kind of fault to come several times, and for C2 to compile the mounts. */
    static final long LONG_SECONDS = 120;

    static final String SYNC_NAMESPACE =
            System.getProperty("keelfs.history.sync-namespace", "false");
    private static final Logger LOG = LoggerFactory.getLogger(SeveralMountsTest.class);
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
                        .mounts(MOUNTS)
                        .setting("sync-namespace", SYNC_NAMESPACE)
                        .start(directory.resolve("run"));
    }

    /** Runs programs on all mounts, and checks that their calls are linearizable. */
    private List<CallLog> history(String name, String flags, long seed, long seconds)
            throws InterruptedException {
        try (var run = new HistoryRun(cluster, MOUNTS, directory.resolve(name))) {
            run.makeObjects(name);
            run.start(name, PROGRAMS_PER_MOUNT, seed, seconds, flags);
            run.join();
            run.assertLinearizable(List.of(), false);
            List<CallLog> logs = run.logs();
            long answered = logs.stream().mapToLong(CallLog::answered).sum();
            LOG.info("History of seed {}: {} calls in {} s", seed, answered, seconds);
            assertTrue(answered > 10 * seconds, answered + " calls");
            return logs;
        }
    }

    /** Most appends here wait for a lease, while programs beside them read through old handles. */
    @Test
    void readersOfOpenLogsMissNoAppend() throws InterruptedException {
        var _ = history("logs", "a", SEED, SECONDS);
    }

    @Test
    @Tag(Tags.HISTORIES)
    void callsInTheSharedModesAreLinearizable() throws InterruptedException {
        try (var run = new HistoryRun(cluster, MOUNTS, directory.resolve("sharing"))) {
            run.makeObjects("sharing");
            run.start("sharing", PROGRAMS_PER_MOUNT, SEED, SECONDS, "s");
            run.assertSharedModes();
            run.join();
            run.assertLinearizable(List.of(), false);
        }
    }

    @Test
    void whatProgramsSeeIsLinearizable() throws InterruptedException {
        List<CallLog> logs = history("calm", "mtl", SEED, SECONDS);
        long locked = logs.stream().mapToLong(log -> log.succeeded("lock")).sum();
        assertTrue(locked > SECONDS, locked + " locks");
        assertFalse(
                cluster.hasExpiredSession(),
                "a mount that lives gave nothing back; see the log of metadata1");
    }

    @Test
    @Tag(Tags.HISTORIES)
    void aLongHistoryWithDiskCachesIsLinearizable() throws InterruptedException, IOException {
        cluster.addDiskCache(1);
        cluster.addDiskCache(2);
        var _ = history("long", "mtl", SEED + 1, LONG_SECONDS);
        String hits = cluster.keelfs("cache", "status", cluster.mount(1).toString()).orThrow();
        LOG.info("{}", hits);
        assertFalse(hits.contains(" 0 B of ") || hits.contains("damaged"), hits);
    }
}
