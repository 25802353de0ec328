package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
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
import org.keelfs.it.cluster.FarNetwork;
import org.keelfs.it.cluster.LineShape;
import org.keelfs.it.cluster.Tags;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Mounts behind a line of 200 Mbit/s, with three nodes that reach each other at full speed. */
@Tag(Tags.FAULTS)
@Timeout(value = 300, unit = TimeUnit.SECONDS)
final class RelayTest {
    private static final Logger LOG = LoggerFactory.getLogger(RelayTest.class);
    private static final Duration SHELL = Duration.ofSeconds(150);
    private static final Duration QUIET = Duration.ofSeconds(1);
    private static final int MIB = 1 << 20;
    private static final int LARGE_MIB = 128;
    private static final int DIRECT_MIB = 16;
    private static final int DISTURBED_MIB = 48;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void aLargeFileCrossesTheLineOnceAndOutlivesItsRelays() throws IOException {
        try (var network = FarNetwork.make();
                var cluster =
                        Cluster.builder().reachableFrom(network).start(directory.resolve("run"))) {
            cluster.shell("head -c %dM /dev/urandom >../source".formatted(LARGE_MIB), SHELL)
                    .orThrow();
            network.shape(LineShape.rate(200));

            Path auto = cluster.startFar("mount2", network, "rw");
            double relayed = sentPerByte(cluster, network, auto.resolve("auto"), LARGE_MIB);
            assertTrue(relayed <= 1.1, relayed + " bytes sent for each byte");
            cluster.admin("fsck", "--deep").orThrow();

            Path off = cluster.startFar("mount3", network, "relay=off");
            double direct = sentPerByte(cluster, network, off.resolve("off"), DIRECT_MIB);
            // A replica that is far behind the majority may miss writes.
            assertTrue(direct >= 2.4 && direct <= 3.3, direct + " bytes sent for each byte");

            // A mount avoids a failed relay for a while, so each fault gets a mount that trusts all
            // nodes.
            Path on = cluster.startFar("mount4", network, "relay=on");
            writeDuring(cluster, network, on.resolve("stopped"), () -> cluster.pause("node1"));
            cluster.resume("node1");
            writeDuring(cluster, network, auto.resolve("killed"), () -> cluster.kill9("node2"));
        }
    }

    private static double sentPerByte(Cluster cluster, FarNetwork network, Path file, int mib) {
        long before = network.bytesSent();
        cluster.shell("dd if=../source of=%s bs=1M count=%d conv=fsync".formatted(file, mib), SHELL)
                .orThrow();
        network.awaitQuiet(QUIET);
        double sent = (double) (network.bytesSent() - before) / mib / MIB;
        LOG.info("{}: {} bytes sent for each byte", file.getFileName(), sent);
        assertEqualAtTheNearMount(cluster, file, mib);
        return sent;
    }

    /**
     * The relay changes with each run of bytes, so the fault hits a relay. The second half of the
     * file waits for the fault.
     */
    private static void writeDuring(Cluster cluster, FarNetwork network, Path file, Runnable fault)
            throws IOException {
        Path gate = cluster.directory().resolve("gate-" + file.getFileName());
        String script =
                """
            { dd if=../source bs=1M count=%1$d; until [ -e %2$s ]; do sleep 0.02; done; dd if=../source bs=1M skip=%1$d count=%1$d; } |
                dd of=%3$s bs=1M iflag=fullblock conv=fsync
            """
                        .formatted(DISTURBED_MIB / 2, gate, file);
        long before = network.bytesSent();
        Background write = cluster.inBackground(script, SHELL);
        Cluster.await(
                SHELL, "the write to be on its way", () -> network.bytesSent() - before > 4 * MIB);
        fault.run();
        Files.createFile(gate);
        write.join(SHELL).orThrow();
        LOG.info("{}: {} MiB sent", file.getFileName(), (network.bytesSent() - before) / MIB);
        assertEqualAtTheNearMount(cluster, file, DISTURBED_MIB);
    }

    private static void assertEqualAtTheNearMount(Cluster cluster, Path file, int mib) {
        cluster.shell("cmp <(head -c %dM ../source) %s".formatted(mib, file.getFileName()), SHELL)
                .orThrow();
    }
}
