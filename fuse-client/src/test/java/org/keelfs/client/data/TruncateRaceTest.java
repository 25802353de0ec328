package org.keelfs.client.data;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.FsException;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.model.InodeId;

/**
 * A truncation: the server drops the chunks, then this mount drops its bytes. Bytes may be on their
 * way to the nodes meanwhile.
 */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class TruncateRaceTest {
    private static final InodeId FILE = new InodeId(7);
    private static final int SIZE = 64 << 10;
    private static final long TIMEOUT_MS = 30_000;

    private final MemoryCluster cluster = new MemoryCluster(3);
    @AutoClose private final TestMounts mounts = new TestMounts(cluster);
    private final BufferedFileData data = mounts.mount(60_000, TIMEOUT_MS);

    @BeforeEach
    void write() {
        byte[] old = new byte[SIZE];
        Arrays.fill(old, (byte) 'A');
        assertTrue(data.write(FILE, 0, ByteBuffer.wrap(old), 0, true));
    }

    /** After {@link FileData#trim} the file reads as zeros. */
    private void growsWithZeros() {
        data.trim(FILE, 0, SIZE);
        byte[] seen = new byte[SIZE];
        assertTrue(data.read(FILE, 0, ByteBuffer.wrap(seen), true));
        assertArrayEquals(new byte[SIZE], seen);
    }

    /** An fsync(2) or write-back asks for the chunk behind the truncation, and gets a new one. */
    @Test
    void aFlushBesideATruncationIsTold() {
        int before = data.writeBacks(FILE);
        cluster.drop(FILE, 0);
        data.flush(FILE);
        data.truncate(FILE, SIZE, 0);
        assertNotEquals(before, data.writeBacks(FILE), "the mount has to trim");
        growsWithZeros();
    }

    /** The program is killed, or the nodes are silent: the second step ends half-way. */
    @Test
    void afterAnInterruptedTruncationTheNextBytesGoToANewChunk() throws Exception {
        var replies = new CompletableFuture<Boolean>();
        cluster.nodes.forEach(node -> node.replyGate = replies);
        var flush = cluster.workers.submit(() -> data.flush(FILE));
        await().until(() -> data.writeBacks(FILE) == -1 && cluster.hasChunk(FILE, 0));
        cluster.drop(FILE, 0);
        Thread.currentThread().interrupt();
        assertThrows(FsException.class, () -> data.truncate(FILE, SIZE, 0));
        assertTrue(Thread.interrupted());
        replies.complete(true);
        flush.get();
        growsWithZeros();
        assertTrue(data.write(FILE, 0, ByteBuffer.wrap(new byte[] {'C'}), 0, true));
        data.flush(FILE);
        assertTrue(cluster.hasChunk(FILE, 0), "the server knows the chunk of these bytes");
    }
}
