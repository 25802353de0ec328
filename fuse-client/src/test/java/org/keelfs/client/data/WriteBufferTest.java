package org.keelfs.client.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Deadlines;
import org.keelfs.base.FsException;
import org.keelfs.base.TransferProgress;
import org.keelfs.buffer.BufferPool;
import org.keelfs.client.disk.CachedChunks;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.InodeId;

class WriteBufferTest {
    private static final int FRAMES = 256;
    private static final int ROOM = 100;

    private final MemoryCluster cluster = new MemoryCluster(1);
    private final ChunkIo clients =
            cluster.mount(new QuorumConfig(MemoryCluster.CHUNK_BYTES / 4096, 400, 200, 1_000));
    private final PagePool pool = new PagePool(FRAMES, MountRecord.NONE.pages());
    private final Semaphore dirtyPermits = new Semaphore(ROOM);

    @AfterEach
    void close() {
        clients.close();
        cluster.close();
    }

    private WriteBuffer buffer() {
        var parts =
                new DataParts(
                        clients,
                        new CachedChunks(clients, null, VolumeKeys.of(MasterKey.random())),
                        new PackReader(clients, VolumeKeys.of(MasterKey.random()), Runnable::run),
                        new ChunkKeys(VolumeKeys.of(MasterKey.random())),
                        new SectorCipher(),
                        new CleanCache(pool),
                        pool,
                        new RunSplitter(MemoryCluster.CHUNK_BYTES),
                        cluster.workers,
                        new BufferPool("encrypted runs", 1 << 20),
                        new DirtyLimit(
                                new DataConfig(1 << 20, 4 << 20, 4 << 20, 1, 1, 1),
                                () -> 0,
                                TransferProgress.NONE,
                                System::nanoTime),
                        new Deadlines(1_000, TransferProgress.NONE));
        var sender =
                new RunSender(parts, dirtyPermits, new DataStatistics(pool, dirtyPermits, ROOM));
        var flusher = new Flusher(parts, sender, List.of(), _ -> true, 1_000);
        return new WriteBuffer(parts, new Fetcher(parts, 1), flusher, dirtyPermits, ROOM);
    }

    /** Others use all frames until its time is over, or until its program is killed. */
    @Test
    void aWriteThatGetsNoMemoryGivesItsRoomBack() {
        WriteBuffer buffer = buffer();
        assertTrue(pool.take(new int[FRAMES], FRAMES));
        var file = new FilePages(new InodeId(7), pool, new HashSet<>());
        var bytes = ByteBuffer.allocate(40_960);
        long overNs = System.nanoTime();
        assertThrows(FsException.class, () -> buffer.put(file, 0, bytes, 0, true, overNs));
        assertEquals(ROOM, dirtyPermits.availablePermits());
    }
}
