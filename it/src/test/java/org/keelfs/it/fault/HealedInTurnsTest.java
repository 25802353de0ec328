package org.keelfs.it.fault;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** A file that two mounts write in turn, on nodes that are emptied. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class HealedInTurnsTest {
    private static final Duration SHELL = Duration.ofSeconds(200);

    /** Each turn ends the epoch of the chunk. */
    private static final String TURNS =
            """
            until [ -e stop ]; do
                dd if=/dev/urandom of=shared bs=4k count=1 seek=$((RANDOM % 3000)) conv=notrunc,fsync status=none
            done
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void theChunkMovesAlthoughItsEpochEndsAllTheTime() {
        try (Cluster cluster =
                Cluster.builder()
                        .nodes(4)
                        .mounts(2)
                        .setting("heartbeat", "300ms")
                        .start(directory.resolve("run"))) {
            cluster.shell("head -c 12288000 /dev/urandom > shared; sync shared", SHELL).orThrow();
            Background here = cluster.inBackground(TURNS, SHELL);
            Background there =
                    cluster.inBackground("cd '" + cluster.mount(2) + "'; " + TURNS, SHELL);
            // One of any two nodes has the chunk.
            for (String node : new String[] {"node1", "node2"}) {
                cluster.admin("node", "drain", node).orThrow();
                cluster.admin("node", "drain", "--stop", node).orThrow();
            }
            cluster.shell("touch stop", SHELL).orThrow();
            here.join(SHELL).orThrow();
            there.join(SHELL).orThrow();
            cluster.shell("cmp shared '" + cluster.mount(2) + "/shared'", SHELL).orThrow();
        }
    }
}
