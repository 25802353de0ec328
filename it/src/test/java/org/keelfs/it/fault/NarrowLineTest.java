package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.FarNetwork;
import org.keelfs.it.cluster.LineShape;
import org.keelfs.it.cluster.Tags;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A mount behind a line of 2 Mbit/s. Each transfer takes longer than the timeout of its calls. */
@Tag(Tags.FAULTS)
@Timeout(value = 300, unit = TimeUnit.SECONDS)
final class NarrowLineTest {
    private static final Logger LOG = LoggerFactory.getLogger(NarrowLineTest.class);
    private static final Duration SHELL = Duration.ofSeconds(150);
    private static final long FILE_BYTES = 3 << 20;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void bytesCrossTheLineOnceAndNoCallFails() throws IOException {
        try (var network = FarNetwork.make();
                var cluster =
                        Cluster.builder()
                                .nodes(3)
                                .reachableFrom(network)
                                .start(directory.resolve("run"))) {
            Path far = cluster.startFar("mount2", network, "operation_timeout=8s");
            String files =
                    "head -c %d /dev/urandom | tee a >../source; sync a".formatted(FILE_BYTES);
            cluster.shell(files, SHELL).orThrow();
            network.shape(LineShape.rate(2));

            long before = network.bytesOnLine();
            cluster.shell("cmp ../source %s/a".formatted(far), SHELL).orThrow();
            assertAtMostATenthMore(FILE_BYTES, network.bytesOnLine() - before);

            before = network.bytesOnLine();
            cluster.shell("dd if=../source of=%s/b bs=1M conv=fsync".formatted(far), SHELL)
                    .orThrow();
            cluster.shell("cmp ../source b", SHELL).orThrow();
            network.awaitQuiet(Duration.ofSeconds(2));
            assertAtMostATenthMore(3 * FILE_BYTES, network.bytesOnLine() - before);
        }
    }

    private static void assertAtMostATenthMore(long needed, long carried) {
        LOG.info("{} bytes on the line for {}", carried, needed);
        assertTrue(carried <= needed * 11 / 10, carried + " bytes on the line for " + needed);
    }
}
