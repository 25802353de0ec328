package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.AgedImage;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;
import org.keelfs.report.ClusterHealth;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A disk image of which each sector was written alone, on nodes with the smallest heap. */
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class AgedImageTest {
    private static final Logger LOG = LoggerFactory.getLogger(AgedImageTest.class);
    private static final Duration PATIENCE = Duration.ofMinutes(4);
    private static final int CHUNK = AgedImage.CHUNK_SECTORS;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private Cluster cluster;
    private final Set<Integer> overwritten = new HashSet<>();
    private final Random random = new Random(1);

    private void start(int nodes, int replicas, String indexMemory) throws IOException {
        cluster =
                Cluster.builder()
                        .nodes(nodes)
                        .replicas(replicas)
                        .setting("heap", "128M")
                        .setting("index-memory", indexMemory)
                        .start(directory.resolve("run"));
        AgedImage.write(cluster.mount().resolve("aged.one"), CHUNK);
    }

    private String shell(String script) {
        return cluster.shell(script, PATIENCE).orThrow();
    }

    /**
     * Each chunk of the image is a written clone of the same chunk, and so has a map of its own.
     */
    private void makeImage(String name, int chunks) throws IOException {
        shell(
                """
        python3 -c 'import os
        one, image = os.open("%1$s.one", os.O_RDONLY), os.open("%1$s", os.O_RDWR | os.O_CREAT)
        for i in range(%2$d): assert os.copy_file_range(one, image, 64 << 20, 0, i << 26) == 64 << 20'
        """
                        .formatted(name, chunks));
        writeIntoEachChunk(name, chunks);
    }

    private void writeIntoEachChunk(String name, int chunks) throws IOException {
        Set<Integer> sectors =
                Set.copyOf(
                        IntStream.range(0, chunks)
                                .mapToObj(i -> i * CHUNK + random.nextInt(CHUNK))
                                .toList());
        AgedImage.overwrite(cluster.mount().resolve(name), sectors);
        overwritten.addAll(sectors);
    }

    private long nodeCpuMs() {
        return ProcessHandle.of(cluster.pid("node1").orElseThrow())
                .orElseThrow()
                .info()
                .totalCpuDuration()
                .orElseThrow()
                .toMillis();
    }

    private long cpuMsOf(String file, String mode) {
        long before = nodeCpuMs();
        shell(
                "fio --name=cpu --filename=%s --bs=4k --direct=1 --number_ios=4000 --randrepeat=0 --norandommap %s"
                        .formatted(file, mode));
        return nodeCpuMs() - before;
    }

    /** The maps of 16 GiB have 160 MiB. */
    @Test
    void anIndexOfFourTimesItsBudgetCostsLittleTime() throws IOException {
        start(1, 1, "40M");
        makeImage("aged", 256);
        cluster.admin("snapshot", "create", "hourly").orThrow();
        writeIntoEachChunk("aged", 256);
        double used =
                StoreDamage.metric(cluster, "node1", "keelfs_buffer_used_bytes{pool=\"index\"");
        assertTrue(used > 0 && used <= 42 << 20, used + " bytes");
        shell("dd if=/dev/urandom of=fresh.one bs=1M count=64 conv=fsync");
        makeImage("fresh", 256);
        for (String mode : List.of("--rw=randread", "--rw=randwrite --fdatasync=1")) {
            long _ = cpuMsOf("fresh", mode);
            long fresh = 0;
            long aged = 0;
            for (int round = 0; round < 3; round++) {
                fresh += cpuMsOf("fresh", mode);
                aged += cpuMsOf("aged", mode);
            }
            String figures = "%s: %d ms of CPU time fresh, %d ms aged".formatted(mode, fresh, aged);
            LOG.warn("{}", figures);
            assertTrue(aged <= 3 * fresh, figures);
        }
    }

    @Test
    void snapshotsHealingADrainCompactionAndARestartKeepItsBytes() throws IOException {
        start(3, 3, "1M");
        makeImage("aged", 2);
        Set<Integer> inSnapshot = Set.copyOf(overwritten);
        cluster.admin("snapshot", "create", "hourly").orThrow();
        cluster.kill9("node3");
        writeIntoEachChunk("aged", 2);
        cluster.script(
                        "up",
                        List.of("--dir", cluster.directory().toString(), "--nodes", "4"),
                        PATIENCE)
                .orThrow();
        cluster.background("node", "drain", "node1", "--dir", cluster.directory().toString())
                .join(PATIENCE)
                .orThrow();
        Cluster.await(
                PATIENCE,
                "all replicas",
                () -> new ClusterHealth(cluster.servers().status()).isReplicated());
        // The five chunks have arrived one by one, and share their sectors again.
        Cluster.await(
                PATIENCE,
                "compaction",
                () ->
                        Long.parseLong(
                                        shell(
                                                        "du -sm '%s' | cut -f1"
                                                                .formatted(cluster.data("node4")))
                                                .strip())
                                < 140);

        cluster.stop("mount1");
        List.of("node2", "node3", "node4").forEach(cluster::kill9);
        cluster.script("up", List.of("--dir", cluster.directory().toString()), PATIENCE).orThrow();
        assertTrue(cluster.admin("fsck", "--deep").orThrow().startsWith("clean"));
        cluster.stop("node2");
        AgedImage.check(cluster.mount().resolve("aged"), 0, 2 * CHUNK, overwritten);
        AgedImage.check(
                cluster.mount().resolve(".snapshots/hourly/aged"), 0, 2 * CHUNK, inSnapshot);
    }
}
