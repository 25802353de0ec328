package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts the bytes that reads take from each rack. Node N is alone in the rack rackN. */
@Tag(Tags.WORKLOADS)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class NearReplicasTest {
    private static final int FILE_BYTES = 48 << 20;
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Logger LOG = LoggerFactory.getLogger(NearReplicasTest.class);

    @TempDir Path directory;

    @Test
    void readsStayInTheRackOfTheirMount() throws IOException {
        try (Cluster cluster = Cluster.builder().mounts(2).start(directory.resolve("run"))) {
            cluster.stop("mount2");
            Files.writeString(cluster.config("mount2"), "rack: rack2\n", StandardOpenOption.APPEND);
            cluster.up();
            assertTrue(cluster.log("mount2").contains("then the rack rack2"));

            // On a crowded host a node may really be busy for a moment. Then the next file counts.
            Cluster.await(
                    TIMEOUT,
                    "a read within the rack",
                    () -> {
                        double[] sent = sentForARead(cluster, 1, 2);
                        return sent[1] >= 0.9 && sent[0] + sent[2] <= 0.1;
                    });
            assertTrue(fetched(cluster, "mount2", "host") >= 0.9 * FILE_BYTES);

            Cluster.await(
                    TIMEOUT,
                    "a read from all nodes by the mount without a rack",
                    () -> Arrays.stream(sentForARead(cluster, 2, 1)).allMatch(part -> part >= 0.1));
            assertEquals(0, fetched(cluster, "mount1", "other"));

            write(cluster, 1);
            cluster.kill9("node2");
            double before = fetched(cluster, "mount2", "other");
            read(cluster, 2);
            assertTrue(fetched(cluster, "mount2", "other") - before >= FILE_BYTES);
        }
    }

    /** The bytes that each node sends while a mount reads a new file, as parts of the file. */
    private static double[] sentForARead(Cluster cluster, int writer, int reader) {
        write(cluster, writer);
        double[] before = sent(cluster);
        read(cluster, reader);
        double[] parts = sent(cluster);
        Arrays.setAll(parts, node -> (parts[node] - before[node]) / FILE_BYTES);
        LOG.info("The nodes sent {} of the file to mount{}", Arrays.toString(parts), reader);
        return parts;
    }

    private static void write(Cluster cluster, int mount) {
        cluster.shell(
                        "cd '%s' && rm -f file && dd if=/dev/zero of=file bs=1M count=%d conv=fsync"
                                .formatted(cluster.mount(mount), FILE_BYTES >> 20),
                        TIMEOUT)
                .orThrow();
    }

    private static void read(Cluster cluster, int mount) {
        cluster.shell(
                        "cmp -n %d /dev/zero '%s/file'".formatted(FILE_BYTES, cluster.mount(mount)),
                        TIMEOUT)
                .orThrow();
    }

    private static double[] sent(Cluster cluster) {
        return IntStream.rangeClosed(1, 3)
                .mapToDouble(
                        node ->
                                StoreDamage.metric(
                                        cluster,
                                        "node" + node,
                                        "keelfs_rpc_bytes_total{kind=\"out\""))
                .toArray();
    }

    private static double fetched(Cluster cluster, String mount, String distance) {
        return StoreDamage.metric(
                cluster, mount, "keelfs_mount_fetched_bytes_total{distance=\"" + distance);
    }
}
