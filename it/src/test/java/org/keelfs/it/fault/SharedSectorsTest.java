package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;

/**
 * The space that written copies of a file take on real nodes, also after healing (decision 0126).
 */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class SharedSectorsTest {
    private static final Duration WAIT = Duration.ofSeconds(120);
    private static final long FILE_BYTES = 24 << 20;
    private static final int COPIES = 4;
    private static final List<String> NODES = List.of("node1", "node2", "node3", "node4", "node5");

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    @Tag(Tags.WORKLOADS)
    void copiesShareSectorsAlsoAfterADrainAndGiveThemBack() {
        try (var cluster =
                Cluster.builder()
                        .nodes(NODES.size())
                        .racks(1)
                        .mounts(2)
                        .setting("heartbeat", "500ms")
                        .start(directory.resolve("run"))) {
            shell(
                    cluster,
                    "mkdir $L; head -c %d /dev/urandom > $L/0; cp $L/0 $A/0; sync $A/0"
                            .formatted(FILE_BYTES));
            Cluster.await(WAIT, "three replicas", () -> holders(cluster).size() == 3);
            // A replica that misses a write or a seal gets the bytes from the mount, and merges
            // them later.
            Map<String, Long> before =
                    NODES.stream()
                            .collect(
                                    Collectors.toMap(
                                            node -> node, node -> logBytes(cluster, node)));
            copyAndWrite(cluster, 1);
            long[] grown =
                    holders(cluster).stream()
                            .mapToLong(node -> logBytes(cluster, node) - before.get(node))
                            .sorted()
                            .toArray();

            assertTrue(grown[1] < 64 << 10, "a majority grew by " + Arrays.toString(grown));

            IntStream.rangeClosed(2, COPIES).forEach(copy -> copyAndWrite(cluster, copy));

            shell(cluster, "rm $A/0 $L/0");
            // A chunk that is deleted during its move stays on the target until that node's next
            // report.
            Cluster.await(
                    WAIT,
                    "the end of the origin",
                    () -> cluster.servers().status().getChunks() == COPIES);
            String drained = holders(cluster).getFirst();
            cluster.admin("node", "drain", drained).orThrow();
            Cluster.await(
                    WAIT,
                    "one copy of the bytes on each of three nodes",
                    () ->
                            holders(cluster).size() == 3
                                    && !holders(cluster).contains(drained)
                                    && NODES.stream()
                                            .allMatch(
                                                    node ->
                                                            usedBytes(cluster, node)
                                                                    < 2 * FILE_BYTES));

            shell(
                    cluster,
                    "for i in $(seq %d); do cmp $L/$i $B/$i; rm $A/$i; done".formatted(COPIES));
            Cluster.await(WAIT, "the space of the last sharer", () -> holders(cluster).isEmpty());
        }
    }

    private void copyAndWrite(Cluster cluster, int copy) {
        shell(
                cluster,
                """
 head -c 4096 /dev/urandom > $L/new
 for d in $L $A; do
     cp $d/%1$d $d/%2$d
     dd if=$L/new of=$d/%2$d bs=4096 seek=%2$d conv=notrunc,fsync status=none
 done
 """
                        .formatted(copy - 1, copy));
    }

    private void shell(Cluster cluster, String script) {
        String places =
                "set -e; A=%s; B=%s; L=%s%n"
                        .formatted(cluster.mount(1), cluster.mount(2), directory.resolve("local"));
        cluster.shell(places + script, WAIT).orThrow();
    }

    private static List<String> holders(Cluster cluster) {
        return NODES.stream().filter(node -> usedBytes(cluster, node) >= FILE_BYTES).toList();
    }

    private static long logBytes(Cluster cluster, String node) {
        return StoreDamage.logBytes(cluster.data(node));
    }

    /** Without punched holes. A segment may be deleted meanwhile. */
    private static long usedBytes(Cluster cluster, String node) {
        String du =
                "du -cB1 '%s'/*.segment 2>/dev/null | tail -1 | cut -f1 || true"
                        .formatted(cluster.data(node));
        return Long.parseLong(cluster.shell(du, WAIT).orThrow().strip());
    }
}
