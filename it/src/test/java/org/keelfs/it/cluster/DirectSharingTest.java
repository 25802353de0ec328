package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Two hosts run fio with O_DIRECT on one file, whose sectors they take in turn, and verify what
 * they have written. The file is leased in the mode DIRECT (docs/design/sharing.md).
 */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class DirectSharingTest {
    private static final Duration LIMIT = Duration.ofMinutes(5);

    /** Every second sector of the file, beginning with the first or the second one. */
    private static final String FIO =
            "fio --name=host%1$d --filename=%2$s --direct=1 --sync=dsync --bs=4k --rw=write:4k"
                    + " --offset=%3$dk --size=2m --io_size=1m --verify=crc32c --verify_fatal=1"
                    + " --verify_state_save=0 --fallocate=none --minimal";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void fioVerifiesThroughTheLossOfANodeASnapshotAndAPausedWriter() {
        try (var cluster = Cluster.builder().mounts(2).start(directory.resolve("run"))) {
            cluster.shell("truncate -s 3M disk; sync disk", LIMIT).orThrow();
            try (Background first = writeInALoop(cluster, 1);
                    Background second = writeInALoop(cluster, 2)) {
                awaitDirect(cluster);
                cluster.kill9("node1");
                awaitDirect(cluster);

                cluster.admin("snapshot", "create", "during").orThrow();
                String sum = "sha256sum <.snapshots/during/disk";
                String snapshot = cluster.shell(sum, LIMIT).orThrow();
                awaitDirect(cluster);

                Cluster.await(LIMIT, "the suspension of a writer", () -> pauseAWriter(cluster));
                awaitDirect(cluster);

                cluster.shell("touch " + directory.resolve("stop"), LIMIT).orThrow();
                first.join(LIMIT).orThrow();
                second.join(LIMIT).orThrow();
                String elsewhere = "cd %s; %s".formatted(cluster.mount(2), sum);
                assertEquals(snapshot, cluster.shell(elsewhere, LIMIT).orThrow());
            }
            for (int host = 1; host <= 2; host++) {
                cluster.shell(fio(host, cluster.mount(3 - host)) + " --verify_only", LIMIT)
                        .orThrow();
            }
        }
    }

    /**
     * Pauses the second mount until the first has read the file. That waits for its suspension,
     * unless it had no lease, as between two runs of fio.
     */
    private static boolean pauseAWriter(Cluster cluster) {
        awaitDirect(cluster);
        cluster.pause("mount2");
        cluster.shell("cat disk >/dev/null", LIMIT).orThrow();
        cluster.resume("mount2");
        return cluster.log("metadata1").contains("is suspended");
    }

    private static String fio(int host, Path mount) {
        return FIO.formatted(host, mount.resolve("disk"), 4 * (host - 1));
    }

    /** Each pass writes other bytes, so that a lost write cannot verify. */
    private Background writeInALoop(Cluster cluster, int host) {
        return cluster.inBackground(
                "set -e; until [ -e %s ]; do %s --verify=pattern --verify_pattern=$((RANDOM + 1)); done; %2$s"
                        .formatted(directory.resolve("stop"), fio(host, cluster.mount(host))),
                LIMIT);
    }

    private static void awaitDirect(Cluster cluster) {
        String mount = cluster.mount(2).toString();
        Cluster.await(
                Duration.ofMinutes(1),
                "a DIRECT lease",
                () ->
                        cluster.keelfs("trace", mount, "--duration", "3s", "--summary")
                                .orThrow()
                                .contains("DIRECT"));
    }
}
