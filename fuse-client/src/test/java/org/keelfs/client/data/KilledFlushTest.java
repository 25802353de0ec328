package org.keelfs.client.data;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.FsException;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.model.InodeId;

/** Several programs call fsync(2) on one file, and some of them are killed. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class KilledFlushTest {
    private static final InodeId FILE = new InodeId(7);

    private final MemoryCluster cluster = new MemoryCluster(2);
    @AutoClose private final TestMounts mounts = new TestMounts(cluster);
    private final BufferedFileData data = mounts.mount(60_000, 20_000);

    private void writeChunk(int index) {
        long at = (long) index * MemoryCluster.CHUNK_BYTES;
        assertTrue(data.write(FILE, at, ByteBuffer.allocate(4096), at, true));
    }

    /** Returns when the program waits for others. */
    private Thread flush(CompletableFuture<String> result) {
        Thread program =
                Thread.ofPlatform()
                        .start(
                                () -> {
                                    try {
                                        data.flush(FILE);
                                        result.complete("well");
                                    } catch (FsException e) {
                                        result.complete(e.toString());
                                    }
                                });
        await().until(() -> program.getState() == Thread.State.TIMED_WAITING);
        return program;
    }

    private static void kill(Thread program) throws InterruptedException {
        program.interrupt();
        program.join();
    }

    @Test
    void theOthersSucceed() throws InterruptedException {
        var layouts = new CompletableFuture<Boolean>();
        cluster.leaseGranted = layouts;
        writeChunk(0);
        Thread first = flush(new CompletableFuture<>());
        writeChunk(1);
        Thread second = flush(new CompletableFuture<>());
        var result = new CompletableFuture<String>();
        Thread survivor = flush(result);

        kill(first);
        Thread third = flush(new CompletableFuture<>());
        writeChunk(2);
        long calls = cluster.layoutCalls.get();
        kill(second);
        await("the survivor sends the rest").until(() -> cluster.layoutCalls.get() > calls);
        kill(third);

        layouts.complete(true);
        survivor.join();
        assertEquals("well", result.join());
        assertEquals(List.of(), data.dirtyInodes());
    }

    /** The nodes drop the chunks of a deleted file, so their opening can last until its timeout. */
    @Test
    void aFlushEndsWhenItsFileIsDeleted() {
        var layouts = new CompletableFuture<Boolean>();
        cluster.leaseGranted = layouts;
        writeChunk(0);
        var result = new CompletableFuture<String>();
        var _ = flush(result);
        data.markDeleted(FILE);
        assertTrue(data.abandon(FILE));
        assertEquals("well", result.completeOnTimeout("waits", 5, TimeUnit.SECONDS).join());
        layouts.complete(true);
    }
}
