package org.keelfs.client.data;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.client.quorum.MemoryNode;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.model.InodeId;

/** All replicas of one file are silent. Files on other nodes do not wait for them. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class UnresponsiveNeighbourTest {
    private static final InodeId SILENT = new InodeId(7);
    private static final InodeId WELL = new InodeId(8);
    private static final int MIB = 1 << 20;

    /** Longer than the tests wait. */
    private static final long TIMEOUT_MS = 30_000;

    private final MemoryCluster cluster = new MemoryCluster(5);
    @AutoClose private final TestMounts mounts = new TestMounts(cluster);
    private BufferedFileData data = mount();

    @BeforeEach
    void writeBothFiles() {
        cluster.setApart(SILENT);
        for (InodeId file : List.of(SILENT, WELL)) {
            write(file, 100);
            data.flush(file);
        }
    }

    private BufferedFileData mount() {
        return mounts.mount(
                new QuorumConfig(MemoryCluster.CHUNK_BYTES / 4096, 400, 200, TIMEOUT_MS),
                new DataConfig(
                        MemoryCluster.CHUNK_BYTES, 64 * MIB, 4 * MIB, 500, 2 * MIB, TIMEOUT_MS));
    }

    private void write(InodeId file, int length) {
        assertTrue(data.write(file, 0, ByteBuffer.allocate(length), 0, true));
    }

    private List<MemoryNode> silence() {
        List<MemoryNode> nodes = cluster.nodes.subList(3, 6);
        nodes.forEach(node -> node.mood = MemoryNode.Mood.SILENT);
        return nodes;
    }

    /** Both are flushed together, and their chunks have to be opened first. */
    @Test
    void aFlushOfManyFilesWaitsForNoneOfThem() {
        mounts.unmountAll();
        data = mount();
        silence();
        write(SILENT, 4096);
        write(WELL, 4096);
        await("the other file is stored").until(() -> !data.isDirty(WELL));
        assertTrue(data.isDirty(SILENT));
    }

    @Test
    void aLargeFileLeavesRoomOnTheWay() {
        MemoryNode unresponsive = silence().getFirst();
        long before = unresponsive.asked.get();
        write(SILENT, 24 * MIB);
        await("all that may be on its way").until(() -> unresponsive.asked.get() - before >= 16);
        write(WELL, 4096);
        var flushed = CompletableFuture.runAsync(() -> data.flush(WELL), cluster.workers);
        await("the other file is stored").until(flushed::isDone);
        flushed.join();
    }
}
