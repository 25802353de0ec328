package org.keelfs.client.data;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.client.data.TestMounts.random;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.client.quorum.MemoryNode;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.model.InodeId;
import org.keelfs.model.Payload;
import org.keelfs.register.RegisterRequest;

/** Reads through the disk cache return what the nodes would, whatever the disk holds (R14). */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class DiskCacheReadsTest {
    private static final InodeId FILE = new InodeId(7);
    private static final int SECTOR = 4096;
    private static final int SECTORS = 24;
    private static final int SIZE = SECTORS * SECTOR;

    private final MemoryCluster cluster = new MemoryCluster(5);
    private final TestMounts mounts = new TestMounts(cluster);
    private final ScheduledExecutorService writer = Executors.newSingleThreadScheduledExecutor();
    private final AtomicInteger fetchedSectors = new AtomicInteger();
    private final AtomicInteger otherRequests = new AtomicInteger();
    private final byte[] contents = random(1, SIZE);
    private volatile Executor readers = cluster.workers;
    @TempDir private Path directory;
    private DiskCache disk;

    @BeforeEach
    void writeAndCacheTheFile() {
        for (MemoryNode node : cluster.nodes) {
            node.refusal =
                    request -> {
                        if (request instanceof RegisterRequest.Read read) {
                            fetchedSectors.addAndGet(read.run().count());
                        } else if (request instanceof RegisterRequest.Stamps
                                || request instanceof RegisterRequest.Write) {
                            otherRequests.incrementAndGet();
                        }
                        return false;
                    };
        }
        disk =
                new DiskCache(
                        directory.resolve("volume"),
                        1 << 20,
                        task -> readers.execute(task),
                        writer);
        assertEquals("", disk.freshStatus().problem());
        write(mounts.mount(5_000, 10_000), 0, contents);
        assertEquals(SECTORS, fetchedBy(cachingMount()));
    }

    @AfterEach
    void stop() {
        disk.close();
        writer.close();
        mounts.close();
    }

    /** Each mount takes the lease from the one before. */
    private BufferedFileData cachingMount() {
        int chunkBytes = MemoryCluster.CHUNK_BYTES;
        return mounts.mount(
                new QuorumConfig(chunkBytes / SECTOR, 5_000, 2_000, 10_000),
                new DataConfig(chunkBytes, 4 << 20, 4 << 20, 5_000, 2 << 20, 10_000),
                disk);
    }

    private void write(BufferedFileData data, int offset, byte[] bytes) {
        assertTrue(data.write(FILE, offset, ByteBuffer.wrap(bytes), offset == 0 ? 0 : SIZE, true));
        data.flush(FILE);
        System.arraycopy(bytes, 0, contents, offset, bytes.length);
        await().pollInterval(1, TimeUnit.MILLISECONDS).until(() -> !data.handOver(FILE).isEmpty());
    }

    /** Checks the contents, and returns how many sectors were requested from the nodes. */
    private int fetchedBy(BufferedFileData data) {
        data.forgetClean(FILE);
        fetchedSectors.set(0);
        otherRequests.set(0);
        var target = ByteBuffer.allocate(SIZE);
        assertTrue(data.read(FILE, 0, target, true));
        assertArrayEquals(contents, target.array());
        var _ = disk.freshStatus();
        return fetchedSectors.get();
    }

    private Path cacheFile() throws IOException {
        try (Stream<Path> paths = Files.walk(directory)) {
            return paths.filter(path -> path.getFileName().toString().matches("c[0-9a-f]{16}"))
                    .findAny()
                    .orElseThrow();
        }
    }

    @Test
    void theNextMountAsksNoNodeForAnUnchangedFile() {
        assertEquals(0, fetchedBy(cachingMount()));
        assertEquals(0, otherRequests.get());
        assertEquals(SIZE, disk.status().hitBytes());
    }

    @Test
    void theStatusNoticesFilesThatSomebodyHasDeleted() throws IOException {
        assertTrue(disk.freshStatus().usedBytes() > SIZE);
        Files.delete(cacheFile());
        await().until(() -> disk.freshStatus().usedBytes() == 0);
    }

    @Test
    void theDiskHasNoPlaintext() throws IOException {
        String stored = Files.readString(cacheFile(), StandardCharsets.ISO_8859_1);
        assertTrue(stored.length() > SIZE);
        assertFalse(stored.contains(new String(contents, 0, 16, StandardCharsets.ISO_8859_1)));
    }

    @Test
    void onlyTheSectorThatAnotherMountHasChangedIsFetched() {
        write(mounts.mount(5_000, 10_000), 5 * SECTOR, random(2, SECTOR));
        assertEquals(1, fetchedBy(cachingMount()));
        assertEquals(0, fetchedBy(cachingMount()));
        assertEquals(0, otherRequests.get());
    }

    @Test
    void changesFarApartAreFetchedApartAndTakeNoMoreSpace() {
        long used = disk.freshStatus().usedBytes();
        write(mounts.mount(5_000, 10_000), SECTOR, random(2, SECTOR));
        write(mounts.mount(5_000, 10_000), 22 * SECTOR, random(3, SECTOR));
        assertEquals(2, fetchedBy(cachingMount()));
        assertEquals(0, fetchedBy(cachingMount()));
        assertEquals(used, disk.freshStatus().usedBytes());
    }

    @Test
    void aMountSeesAChangeThatWasMadeWhileItHadNoLease() {
        BufferedFileData reader = cachingMount();
        assertEquals(0, fetchedBy(reader));
        reader.settle(FILE, 5, 9);
        assertTrue(reader.park(FILE));
        write(mounts.mount(5_000, 10_000), 5 * SECTOR, random(2, SECTOR));
        reader.resume(FILE, 10, 4);
        assertEquals(1, fetchedBy(reader));
    }

    @Test
    void aMountSeesItsOwnWriteAndCachesAgainWhenItHasStoppedWriting() {
        BufferedFileData data = cachingMount();
        assertEquals(0, fetchedBy(data));
        write(data, 5 * SECTOR, random(2, SECTOR));
        await().until(() -> fetchedBy(data) == 0);
    }

    @Test
    void aFileThatWasTruncatedAndHasGrownAgainShowsZeros() {
        BufferedFileData other = mounts.mount(5_000, 10_000);
        other.truncate(FILE, SIZE, 3 * SECTOR);
        other.trim(FILE, 3 * SECTOR, SIZE);
        other.flush(FILE);
        Arrays.fill(contents, 3 * SECTOR, SIZE, (byte) 0);
        assertEquals(0, fetchedBy(cachingMount()));
    }

    @Test
    void aReplacedChunkHasNothingOfTheOldOne() {
        cluster.drop(FILE, 0);
        Arrays.fill(contents, (byte) 0);
        write(mounts.mount(5_000, 10_000), 0, random(2, SECTOR));
        assertEquals(SECTORS, fetchedBy(cachingMount()));
    }

    @Test
    void anOldFileThatIsCopiedBackShowsNoOldSector() throws IOException {
        byte[] old = Files.readAllBytes(cacheFile());
        write(mounts.mount(5_000, 10_000), 5 * SECTOR, random(2, SECTOR));
        assertEquals(1, fetchedBy(cachingMount()));
        byte[] current = Files.readAllBytes(cacheFile());

        Files.write(cacheFile(), old);
        assertEquals(1, fetchedBy(cachingMount()));

        // The new list and the new table, with the old slots.
        int slotsAt = old.length - SECTORS * Payload.STORED_SECTOR_BYTES;
        System.arraycopy(old, slotsAt, current, slotsAt, old.length - slotsAt);
        Files.write(cacheFile(), current);
        assertEquals(SECTORS, fetchedBy(cachingMount()));
        assertEquals(1, disk.status().damagedReads());
    }

    @Test
    void damageCostsOneReadFromTheNodesAndRepairsNoNode() throws IOException {
        List<UnaryOperator<byte[]>> damages =
                List.of(
                        bytes -> Arrays.copyOf(bytes, bytes.length - 5_000),
                        bytes ->
                                Arrays.copyOf(
                                        Arrays.copyOf(bytes, bytes.length - 5_000), bytes.length),
                        bytes -> Arrays.copyOf(bytes, 100),
                        bytes -> random(3, bytes.length),
                        _ -> new byte[0]);
        BufferedFileData data = cachingMount();
        for (UnaryOperator<byte[]> damage : damages) {
            Files.write(cacheFile(), damage.apply(Files.readAllBytes(cacheFile())));
            assertTrue(fetchedBy(data) > 0);
            assertEquals(0, fetchedBy(data));
        }
        for (MemoryNode node : cluster.nodes) {
            node.mood = MemoryNode.Mood.DOWN;
        }
        assertEquals(0, fetchedBy(data));
    }

    @Test
    void aHitThatReturnsAfterTheLeaseHasEndedIsNotUsed() {
        BufferedFileData data = cachingMount();
        assertEquals(0, fetchedBy(data));
        readers =
                task -> {
                    cluster.leaseInTime = false;
                    cluster.workers.execute(task);
                };
        assertEquals(SECTORS, fetchedBy(data));
    }

    @Test
    void aDiskThatHangsIsLeftAlone() {
        var asked = new AtomicInteger();
        readers = _ -> asked.incrementAndGet();
        assertEquals(SECTORS, fetchedBy(cachingMount()));
        assertEquals(SECTORS, fetchedBy(cachingMount()));
        assertEquals(1, asked.get());
        assertEquals("a read took over 1 s", disk.status().problem());
    }
}
