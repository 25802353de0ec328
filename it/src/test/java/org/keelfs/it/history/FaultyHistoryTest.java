package org.keelfs.it.history;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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
 * Programs on three mounts use the same few files while mounts, nodes and the metadata server are
 * killed and stopped: a mount may lose a suffix of what it had not synced, and nothing else is lost
 * or seen out of order. Seed and length are those of {@link SeveralMountsTest}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 60, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class FaultyHistoryTest {
    private static final Logger LOG = LoggerFactory.getLogger(FaultyHistoryTest.class);
    private static final long SECONDS = Long.getLong("keelfs.history.seconds", 45);
    private static final long SEED = Long.getLong("keelfs.history.seed", 1);
    private static final int MOUNTS = 3;
    private static final int PROGRAMS_PER_MOUNT = 2;
    private static final int TERM_MS = 3_000;
    private static final int MARGIN_MS = 500;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() throws IOException {
        cluster =
                Cluster.builder()
                        .optimized()
                        .mounts(MOUNTS)
                        .setting("sync-namespace", SeveralMountsTest.SYNC_NAMESPACE)
                        .termMs(TERM_MS)
                        .setting("lease-margin", MARGIN_MS + "ms")
                        .setting("renew", "500ms")
                        .setting("recall-stall", "20s")
                        .setting("heartbeat", "500ms")
                        .setting("operation-timeout", "30s")
                        .start(directory.resolve("run"));
        // The first handshakes of a cold JVM can outlast the short term, which would be an
        // unplanned loss.
        for (int mount = 1; mount <= MOUNTS; mount++) {
            Files.writeString(
                    cluster.mount(mount).resolve("warm" + mount),
                    "x",
                    StandardOpenOption.CREATE,
                    StandardOpenOption.SYNC);
        }
    }

    @Test
    @Tag(Tags.HISTORIES)
    void onlyASuffixOfWhatAMountHadNotSyncedIsLost() throws InterruptedException {
        List<CallLog> logs = history("faulty", "tl", SEED, SECONDS);
        long locked = logs.stream().mapToLong(log -> log.succeeded("lock")).sum();
        assertTrue(locked > SECONDS, locked + " locks");
    }

    @Test
    @Tag(Tags.HISTORIES)
    void noAppendIsLostOrRepeated() throws InterruptedException {
        var _ = history("appends", "a", SEED, SECONDS * 2 / 3);
    }

    @Test
    @Tag(Tags.HISTORIES)
    void theSharedModesLoseNoMore() throws InterruptedException {
        var _ = history("sharing", "s", SEED, SECONDS);
    }

    @Test
    @Tag(Tags.HISTORIES)
    void aLongHistoryLosesNoMore() throws InterruptedException {
        var _ = history("long", "tl", SEED + 1, SeveralMountsTest.LONG_SECONDS);
    }

    /** Runs programs and faults, and checks the calls. */
    private List<CallLog> history(String name, String flags, long seed, long seconds)
            throws InterruptedException {
        try (var run = new HistoryRun(cluster, MOUNTS, directory.resolve(name))) {
            run.makeObjects(name);
            run.start(name, PROGRAMS_PER_MOUNT, seed, seconds, flags);
            if (flags.contains("s")) {
                run.assertSharedModes();
            }
            var faults = new Faults(cluster, MOUNTS, TERM_MS + MARGIN_MS, seed, run);
            faults.untilTheEnd();
            run.join();
            List<CallLog> logs = run.logs();
            long answered = logs.stream().mapToLong(CallLog::answered).sum();
            LOG.info(
                    "History of seed {}: {} calls in {} s, losses {}",
                    seed,
                    answered,
                    seconds,
                    faults.losses());
            run.assertLinearizable(faults.losses(), true);
            assertTrue(answered > 5 * seconds, answered + " calls");
            return logs;
        }
    }
}
