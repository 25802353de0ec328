package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** A mount with default settings, which has written more than its caches hold. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 120, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.WORKLOADS)
final class FullCachesTest {
    private static final Duration SHELL = Duration.ofSeconds(240);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    /** The large file pushes the small ones out of the cache. The empty files fill the heap. */
    @BeforeAll
    void fill() {
        cluster = Cluster.builder().start(directory.resolve("run"));
        String script =
                """
                mkdir small empty
                for i in {1000..6999}; do echo $i > small/$i; done
                dd if=/dev/zero of=large bs=1M count=300 conv=fsync status=none
                for i in {1..60}; do mkdir empty/$i; touch empty/$i/{1..1000}; done
                """;
        cluster.shell(script, SHELL).orThrow();
    }

    @Test
    void everyProcessStaysWithinItsMemory() {
        Cluster.await(
                Duration.ofSeconds(30),
                "a mount below 512 MiB",
                () -> cluster.residentMib("mount1") < 512);
        for (String process : new String[] {"metadata1", "node1"}) {
            long mib = cluster.residentMib(process);
            assertTrue(mib < 256, process + " has " + mib + " MiB resident");
        }
    }

    private double calls() {
        return StoreDamage.metric(cluster, "mount1", "keelfs_rpc_calls_total");
    }

    private double rounds(String kind) {
        return StoreDamage.metric(
                cluster, "mount1", "keelfs_quorum_round_seconds_count{kind=\"" + kind + "\"");
    }

    /** One by one and with a seal, each file takes ten calls. */
    @Test
    void aMountReadsItsOwnOldFilesTogetherAndWithoutASeal() {
        double callsBefore = calls();
        double readsBefore = rounds("read");
        double sealsBefore = rounds("seal");
        // O_DIRECT is 040000: the kernel has the pages.
        String read =
                """
                perl -e 'for my $i (1000..1499) {
                    sysopen(my $f, "small/$i", 040000) or die; sysread($f, my $s, 4096); $s == $i or die }'
                """;
        cluster.shell(read, SHELL).orThrow();
        double reads = rounds("read") - readsBefore;
        assertTrue(reads >= 500, "only " + reads + " files came from the nodes");
        assertEquals(sealsBefore, rounds("seal"));
        double each = (calls() - callsBefore) / 500;
        assertTrue(each < 1, each + " calls for each file");
    }
}
