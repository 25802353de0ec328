package org.keelfs.client.data;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.model.InodeId;

/** The memory that thousands of small files take (decision 0122). */
final class ManySmallFilesTest {
    private static final int MIB = 1 << 20;

    private static final DataConfig CONFIG =
            new DataConfig(MemoryCluster.CHUNK_BYTES, 64 * MIB, 192 * MIB, 100, 2 * MIB, 60_000);

    private final MemoryCluster cluster = new MemoryCluster(3);
    @AutoClose private final TestMounts mounts = new TestMounts(cluster);

    /** Files that get no answer hold the others up for a second, and no longer. */
    @Test
    void theBackgroundSendsALimitedNumberAtATime() {
        var data =
                mounts.mount(
                        new QuorumConfig(MemoryCluster.CHUNK_BYTES / 4096, 5_000, 1_000, 60_000),
                        CONFIG);
        var answers = new CompletableFuture<Boolean>();
        cluster.leaseGranted = answers;
        int files = 3 * Flusher.SENDING_FILES_MAX;
        long beganNs = System.nanoTime();
        for (int i = 1; i <= files; i++) {
            assertTrue(data.write(new InodeId(i), 0, ByteBuffer.allocate(1), 0, true));
        }
        await().atMost(Duration.ofSeconds(30)).until(() -> cluster.layoutsAsked.get() == files);
        assertTrue(System.nanoTime() - beganNs >= 2_000_000_000L, "all were sent at once");
        answers.complete(true);
        await().atMost(Duration.ofSeconds(60)).until(() -> data.dirtyInodes().isEmpty());
    }

    @Test
    void theCleanCacheMakesRoomForTheRestOfTheProcess() {
        int framesOfAMib = MIB / 4096;
        assertEquals(256 * framesOfAMib, CONFIG.pagesBeside(200L * MIB));
        assertEquals(196 * framesOfAMib, CONFIG.pagesBeside(300L * MIB));
        assertEquals(80 * framesOfAMib, CONFIG.pagesBeside(900L * MIB), "the buffer, and 16 MiB");
    }
}
