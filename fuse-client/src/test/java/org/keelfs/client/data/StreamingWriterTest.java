package org.keelfs.client.data;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.client.quorum.MemoryNode;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.model.InodeId;

/** How far a program that writes a large file is ahead of the nodes. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class StreamingWriterTest {
    private static final int MIB = 1 << 20;
    private static final InodeId FILE = new InodeId(7);
    private final MemoryCluster cluster = new MemoryCluster(3);
    @AutoClose private final TestMounts mounts = new TestMounts(cluster);
    private final BufferedFileData data =
            mounts.mount(
                    new QuorumConfig(MIB / 4096, 20_000, 5_000, 30_000),
                    new DataConfig(MIB, 40 * MIB, 4 * MIB, 3_000, 2 * MIB, 30_000));

    private boolean write(int index, boolean mayWait) {
        long at = (long) index * MIB;
        return data.write(FILE, at, ByteBuffer.allocate(MIB), at, mayWait);
    }

    /** Slow answers must not keep the rest of the buffer from a program. */
    @Test
    void aWriterWaitsAtTwelveMebibytesUntilTheNodesLookSilent() {
        cluster.nodes.forEach(node -> node.mood = MemoryNode.Mood.SILENT);
        long beganNs = System.nanoTime();
        assertTrue(write(0, false));
        await().pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(1))
                .until(() -> data.writeBacks(FILE) < 0);
        for (int i = 1; i < 12; i++) {
            assertTrue(write(i, true));
        }
        assertTrue(!write(12, false) || System.nanoTime() - beganNs >= TimeUnit.SECONDS.toNanos(1));
        for (int i = 12; i < 30; i++) {
            assertTrue(write(i, true));
        }
        assertEquals(30L * MIB, data.statistics().dirtyBytes());
    }

    @Test
    void storedAndDroppedBytesLeaveTheBacklog() {
        for (int i = 0; i < 20; i++) {
            assertTrue(write(i, true));
        }
        data.truncate(FILE, 20L * MIB, 0);
        for (int i = 0; i < 20; i++) {
            assertTrue(write(i, true));
        }
        data.flush(FILE);
        cluster.nodes.forEach(node -> node.mood = MemoryNode.Mood.SILENT);
        assertTrue(write(20, true));
        await().pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(1))
                .until(() -> data.writeBacks(FILE) < 0);
        assertTrue(write(21, false));
    }
}
