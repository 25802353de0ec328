package org.keelfs.it.block;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.block.BlockHost.SECTOR;
import static org.keelfs.it.block.BlockHost.read;
import static org.keelfs.it.block.BlockHost.write;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.api.BlockDevice.Extent;
import org.keelfs.client.block.Attachment;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/** Block devices of two hosts, beside a mount. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class BlockDeviceTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final long CHUNK = 64 << 20;
    private static final long CHUNK_SECTORS = CHUNK / SECTOR;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private Cluster cluster;
    private BlockHost a;
    private BlockHost b;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .setting("heartbeat", "500ms")
                        .setting("capability", "4s")
                        .start(directory.resolve("run"));
        a = new BlockHost(cluster, "host-a");
        b = new BlockHost(cluster, "host-b");
    }

    @AfterAll
    void stop() {
        threads.shutdownNow();
        try (Cluster _ = cluster;
                BlockHost _ = a;
                BlockHost _ = b) {
            // Closes what has started.
        }
    }

    private static void assertRefused(Errno errno, String words, Runnable call) {
        FsException refusal = assertThrows(FsException.class, call::run);
        assertEquals(errno, refusal.errno(), refusal.getMessage());
        assertTrue(String.valueOf(refusal.getMessage()).contains(words), refusal.getMessage());
    }

    /** The first number of a sector, as the mount reads it. */
    private long inMount(String device, long sector) {
        String od = "od -An -td8 --endian=big -N8 -j%d block-devices/%s";
        return Long.parseLong(
                cluster.shell(od.formatted(sector * SECTOR, device), SHELL).orThrow().strip());
    }

    @Test
    void aSingleDeviceHasOneHostWhichTheOthersAreTold() {
        a.devices().create("one", 1 << 20, false);
        try (Attachment held = a.devices().attach("one", false)) {
            write(held.device(), 3, 7);
            assertRefused(Errno.EBUSY, "host-a", () -> b.devices().attach("one", false));
            assertRefused(Errno.EBUSY, "host-a", () -> b.devices().attach("one", true));
            assertRefused(Errno.EBUSY, "host-a", () -> b.devices().remove("one"));
            assertRefused(Errno.EBUSY, "host-a", () -> b.devices().setShared("one", true));
            assertRefused(Errno.EBUSY, "host-a", () -> b.devices().resize("one", SECTOR, true));
            assertEquals(
                    ExitCode.IN_USE,
                    cluster.admin("put", "/dev/null", "block-devices/one").exitCode());
            b.devices().snapshot("one", "one-then");
            b.devices().resize("one", 2 << 20, false);
            write(held.device(), 3, 8);
            assertEquals(2 << 20, held.device().size());
        }
        try (Attachment next = b.devices().attach("one", false)) {
            assertEquals(8, read(next.device(), 3));
        }
        assertEquals(7, inMount("one-then", 3));
    }

    @Test
    void aMountReadsASharedDeviceAndCannotChangeIt() {
        a.devices().create("seen", 2 * CHUNK, true);
        try (Attachment held = a.devices().attach("seen", false)) {
            for (int value = 1; value <= 3; value++) {
                write(held.device(), 1, value);
                assertEquals(value, inMount("seen", 1));
            }
            cluster.shell("chattr +d block-devices/seen", SHELL).orThrow();
            for (String change :
                    List.of(
                            "echo x >>",
                            "truncate -s 4096",
                            "fallocate -p -l 4096",
                            "chattr +i",
                            "chattr +a")) {
                Shell.Result tried = cluster.shell(change + " block-devices/seen", SHELL);
                assertTrue(tried.errors().contains("Operation not permitted"), tried.toString());
            }
            b.devices().resize("seen", 3 * CHUNK, false);
            assertEquals(3 * CHUNK, held.device().size());
            assertEquals(3, read(held.device(), 1));
            assertRefused(
                    Errno.EINVAL,
                    "whole sectors",
                    () -> held.device().write(1, ByteBuffer.allocate(SECTOR)));
        }
    }

    @Test
    void aHostThatStillWritesIsCutOffWhenTheDeviceBecomesSingle() {
        a.devices().create("ends", CHUNK, true);
        BlockDevice late;
        try (Attachment held = a.devices().attach("ends", false)) {
            late = held.device();
            write(late, 0, 1);
        }
        b.devices().setShared("ends", false);

        assertRefused(Errno.EPERM, "refused", () -> write(late, 0, 2));

        assertEquals(1, inMount("ends", 0));
        assertEquals("8\n", cluster.shell("stat -c %b block-devices/ends", SHELL).orThrow());
    }

    /** The writer counts through the chunks, so one cut has no chunk ahead of an earlier one. */
    @Test
    void aSnapshotOfASharedDeviceInUseIsOneCut() throws Exception {
        int chunks = 6;
        a.devices().create("busy", chunks * CHUNK, true);
        var last = new AtomicLong();
        var stops = new AtomicBoolean();
        try (Attachment held = a.devices().attach("busy", false)) {
            Future<?> writer =
                    threads.submit(
                            () -> {
                                for (long value = 1; !stops.get(); last.set(value++)) {
                                    write(held.device(), value % chunks * CHUNK_SECTORS, value);
                                }
                            });
            for (int round = 0; round < 3; round++) {
                long before = last.get() + chunks;
                Cluster.await(SHELL, "writes", () -> last.get() >= before);
                b.devices().snapshot("busy", "cut" + round);
                try (Attachment cut = b.devices().attach("cut" + round, true)) {
                    var values =
                            LongStream.range(0, chunks)
                                    .map(i -> read(cut.device(), i * CHUNK_SECTORS))
                                    .summaryStatistics();
                    assertTrue(values.getMax() >= before, values.toString());
                    assertEquals(chunks - 1, values.getMax() - values.getMin(), values.toString());
                }
            }
            stops.set(true);
            writer.get();
        } finally {
            stops.set(true);
        }
    }

    /** Two hosts count in turn through the chunks. They have no lease that orders their writes. */
    @Test
    void aSnapshotOfTheVolumeHasOneCutOfASharedDevice() throws Exception {
        int chunks = 3;
        a.devices().create("counted", chunks * CHUNK, true);
        var last = new AtomicLong();
        var stops = new AtomicBoolean();
        Map<SnapshotValue, Long> acknowledged = new LinkedHashMap<>();
        try (Attachment one = a.devices().attach("counted", false);
                Attachment other = b.devices().attach("counted", false)) {
            Future<?> writer =
                    threads.submit(
                            () -> {
                                for (long value = 1; !stops.get(); last.set(value++)) {
                                    long sector = value % chunks * CHUNK_SECTORS;
                                    write((value % 2 == 0 ? one : other).device(), sector, value);
                                    assertEquals(
                                            value,
                                            read((value % 2 == 0 ? other : one).device(), sector));
                                }
                            });
            for (int round = 0; round <= 3; round++) {
                long before = last.get() + 2 * chunks;
                Cluster.await(SHELL, "writes", () -> writer.isDone() || last.get() >= before);
                if (round < 3) {
                    acknowledged.put(b.snapshots().create("counted" + round).getSnapshot(), before);
                }
            }
            stops.set(true);
            writer.get();
            acknowledged.forEach(
                    (snapshot, before) -> {
                        String image =
                                "../.snapshots/" + snapshot.getName() + "/block-devices/counted";
                        var values =
                                LongStream.range(0, chunks)
                                        .map(i -> inMount(image, i * CHUNK_SECTORS))
                                        .summaryStatistics();
                        assertTrue(
                                values.getMax() >= before && values.getMax() < last.get(),
                                values + " of " + last);
                        assertEquals(
                                chunks - 1, values.getMax() - values.getMin(), values.toString());
                    });
            // cp(1) skips what looks like a hole.
            cluster.shell(
                            "old=.snapshots/counted0/block-devices/counted; cp $old '%1$s'; cmp -n 4096 $old '%1$s'; rm '%1$s'"
                                    .formatted(directory.resolve("image")),
                            SHELL)
                    .orThrow();
        } finally {
            stops.set(true);
            acknowledged.keySet().forEach(b.snapshots()::delete);
        }
    }

    @Test
    void aReadOfAFrozenChunkSeesTheWriteThatCopiesIt() {
        a.devices().create("frozen", CHUNK, true);
        try (Attachment one = a.devices().attach("frozen", false);
                Attachment other = b.devices().attach("frozen", false)) {
            write(one.device(), 0, 1);
            b.devices().snapshot("frozen", "frozen-then");
            assertEquals(1, read(other.device(), 0));
            write(one.device(), 0, 2);
            assertEquals(2, read(other.device(), 0));
            other.device().trim(0, CHUNK);
            assertEquals(0, read(one.device(), 0));
        }
        assertEquals(1, inMount("frozen-then", 0));
    }

    @Test
    void tenSectorsOfTwoMillionTakeNextToNoSpace() {
        String index = "keelfs_buffer_used_bytes{pool=\"index\"";
        double memoryBefore = StoreDamage.metric(cluster, "node1", index);
        long before = StoreDamage.logBytes(cluster.data("node1"));
        a.devices().create("thin", (1L << 21) * SECTOR, true);
        try (Attachment held = a.devices().attach("thin", false)) {
            for (int i = 0; i < 10; i++) {
                write(held.device(), 1 + i * 200_000L, 1);
            }
            assertEquals(
                    List.of(
                            new Extent(SECTOR, true),
                            new Extent(SECTOR, false),
                            new Extent(2 * CHUNK - 2 * SECTOR, true)),
                    held.device().extents(0, 2 * CHUNK));
        }
        long taken = StoreDamage.logBytes(cluster.data("node1")) - before;
        assertTrue(taken < 1 << 20, taken + " bytes");
        double memory = StoreDamage.metric(cluster, "node1", index);
        assertTrue(memory > 0 && memory - memoryBefore < 128 << 10, memoryBefore + " -> " + memory);
    }

    @Test
    void aSharedDeviceNeedsNoServerAndWaitsForAMajority() throws Exception {
        a.devices().create("lasts", 2 * CHUNK, true);
        try (Attachment one = a.devices().attach("lasts", false);
                Attachment other = b.devices().attach("lasts", false)) {
            cluster.kill9("metadata1");
            cluster.kill9("node1");
            // For longer than the capabilities of files last.
            long untilNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(5);
            do {
                threads.submit(() -> write(one.device(), CHUNK_SECTORS, 1))
                        .get(30, TimeUnit.SECONDS);
            } while (System.nanoTime() - untilNs < 0);
            assertEquals(1, read(other.device(), CHUNK_SECTORS));

            cluster.kill9("node2");
            Future<?> write = threads.submit(() -> write(one.device(), 0, 2));
            Future<Long> read = threads.submit(() -> read(other.device(), CHUNK_SECTORS));
            assertThrows(TimeoutException.class, () -> write.get(6, TimeUnit.SECONDS));
            assertFalse(read.isDone());

            cluster.up();
            write.get();
            assertEquals(1, read.get());
            assertEquals(2, read(other.device(), 0));
        } finally {
            cluster.up();
        }
    }

    /** The busy sectors keep the replicas from ever looking the same twice. */
    @Test
    @Tag(Tags.FAULTS)
    void aNodeGetsTheWriteThatItMissedWhileTheDeviceStaysBusy() throws Exception {
        a.devices().create("repaired", CHUNK, true);
        var stops = new AtomicBoolean();
        try (Attachment held = a.devices().attach("repaired", false)) {
            var writers = new ArrayList<Future<?>>();
            for (int i = 1; i <= 8; i++) {
                long sector = i;
                writers.add(
                        threads.submit(
                                () -> {
                                    while (!stops.get()) {
                                        write(held.device(), sector, 1);
                                    }
                                }));
            }
            cluster.kill9("node1");
            write(held.device(), 0, 1);
            cluster.up();
            Cluster.await(
                    SHELL, "the repair", () -> cluster.admin("heal", "status").exitCode() == 0);
            stops.set(true);
            for (Future<?> writer : writers) {
                writer.get();
            }
        } finally {
            stops.set(true);
        }
        cluster.admin("fsck").orThrow();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag(Tags.WORKLOADS)
    void aGibibyteTakesAtMostATenthMoreOnEachNode(boolean shared) {
        List<Path> stores = Stream.of("node1", "node2", "node3").map(cluster::data).toList();
        List<Long> before = stores.stream().map(this::diskBytes).toList();
        long size = 1 << 30;
        var piece = ByteBuffer.allocate(64 << 10);
        a.devices().create("full-" + shared, size, shared);
        try (Attachment held = a.devices().attach("full-" + shared, false)) {
            for (long at = 0; at < size; at += piece.capacity()) {
                held.device().write(at, piece.clear());
            }
        }
        // On a busy host, the writes may leave a slow node out. It catches up in the background.
        Cluster.await(
                SHELL,
                "all replicas",
                () ->
                        IntStream.range(0, stores.size())
                                        .allMatch(
                                                i ->
                                                        diskBytes(stores.get(i)) - before.get(i)
                                                                > size * 0.9)
                                && cluster.admin("heal", "status").exitCode() == ExitCode.OK);
        for (int i = 0; i < stores.size(); i++) {
            long taken = diskBytes(stores.get(i)) - before.get(i);
            assertTrue(taken > size * 0.9 && taken <= size * 1.1, taken + " bytes");
        }
    }

    private long diskBytes(Path store) {
        return Long.parseLong(
                cluster.shell("du -sB1 '" + store + "' | cut -f 1", SHELL).orThrow().strip());
    }

    @Test
    void scriptsReadAndWriteSectorsAndBadInputGetsOneLine() {
        String keelfs =
                "'"
                        + Path.of(System.getProperty("keelfs.root"), "scripts/keelfs")
                        + "' block %s --dir '"
                        + cluster.directory()
                        + "'";
        cluster.admin("block", "create", "cli", "--size", "8K", "--shared").orThrow();
        cluster.shell("printf hello | " + keelfs.formatted("write cli 1"), SHELL).orThrow();
        String sector = cluster.admin("block", "read", "cli", "1").orThrow();
        assertEquals("hello" + "\0".repeat(SECTOR - 5), sector);
        assertTrue(
                cluster.admin("block", "list")
                        .orThrow()
                        .matches("(?s).*\ncli +shared +8.0 KiB .*"));

        Shell.Result beyond = cluster.admin("block", "read", "cli", "2");
        assertEquals(ExitCode.USAGE, beyond.exitCode());
        assertEquals(1, beyond.errors().lines().count(), beyond.errors());
        assertRefused(Errno.EEXIST, "already", () -> a.devices().create("cli", SECTOR, false));
        assertRefused(Errno.EINVAL, "name", () -> a.devices().create("../x", SECTOR, false));
        assertRefused(Errno.EINVAL, "multiple", () -> a.devices().create("odd", 512, false));
        assertRefused(Errno.EINVAL, "--shrink", () -> a.devices().resize("cli", SECTOR, false));
        a.devices().remove("cli");
        assertRefused(Errno.ENOENT, "no device", () -> b.devices().attach("cli", true));
    }
}
