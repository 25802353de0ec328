package org.keelfs.it.scale;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import org.keelfs.base.Poll;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.node.index.SparseSegments;

/**
 * Measures a real storage node with the index and the segments of a full disk, for scripts/scale:
 * {@code FullNodeRun DIR SEGMENTS}.
 */
public final class FullNodeRun {
    private static final Duration PHASE = Duration.ofSeconds(30);

    private FullNodeRun() {}

    public static void main(String[] args) throws IOException {
        // The segments have no bytes that the scrubber could check.
        try (Cluster cluster =
                Cluster.builder()
                        .nodes(1)
                        .replicas(1)
                        .setting("scrub", "0d")
                        .prepare(Path.of(args[0]))) {
            cluster.environment().remove("KEELFS_JVM_FLAGS");
            cluster.up();
            cluster.shell("echo a > file; sync file", PHASE).orThrow();
            cluster.stop("node1");
            System.err.println("writing the index and the segments");
            SparseSegments.add(cluster.data("node1"), Integer.parseInt(args[1]));
            long beganNs = System.nanoTime();
            cluster.up();
            System.out.printf(Locale.ROOT, "start: %.0f s%n", (System.nanoTime() - beganNs) / 1e9);
            Poll.pause(PHASE.dividedBy(3));
            measure(cluster, "idle", "sleep 1");
            cluster.admin("snapshot", "create", "s").orThrow();
            measure(
                    cluster,
                    "a snapshot, and a write each second",
                    "echo b >> file; sync file; sleep 1");
        }
    }

    private static void measure(Cluster cluster, String name, String step) {
        long cpuNs = ScaleRun.cpuNs(cluster, "node1");
        long beganNs = System.nanoTime();
        cluster.shell(
                        "set -e; while ((SECONDS < %d)); do %s; done"
                                .formatted(PHASE.toSeconds(), step),
                        LargeCluster.TIMEOUT)
                .orThrow();
        System.out.printf(
                Locale.ROOT,
                "%s: %.1f %% of a core, %d MiB%n",
                name,
                100.0 * (ScaleRun.cpuNs(cluster, "node1") - cpuNs) / (System.nanoTime() - beganNs),
                cluster.residentMib("node1"));
    }
}
