package org.keelfs.client.data;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.VolumeKeys;

/** Mounts of one volume on a {@link MemoryCluster}, which ends with them. */
public final class TestMounts implements AutoCloseable {
    private static final int MIB = 1 << 20;

    private final MemoryCluster cluster;
    private final VolumeKeys master = VolumeKeys.of(MasterKey.random());
    private final List<BufferedFileData> mounts = new ArrayList<>();
    private final List<ChunkIo> clients = new ArrayList<>();

    public TestMounts(MemoryCluster cluster) {
        this.cluster = cluster;
    }

    /** A mount with a buffer of 4 MiB, and a cache of the same size. */
    public BufferedFileData mount(long dirtyAgeMs, long timeoutMs) {
        int chunkBytes = MemoryCluster.CHUNK_BYTES;
        return mount(
                new QuorumConfig(chunkBytes / 4096, 400, 200, timeoutMs),
                new DataConfig(chunkBytes, 4 * MIB, 4 * MIB, dirtyAgeMs, 2 * MIB, timeoutMs));
    }

    BufferedFileData mount(QuorumConfig quorum, DataConfig config) {
        return mount(quorum, config, null);
    }

    BufferedFileData mount(QuorumConfig quorum, DataConfig config, @Nullable DiskCache disk) {
        ChunkIo connected = cluster.mount(quorum);
        var data =
                new BufferedFileData(
                        config,
                        connected,
                        master,
                        inode -> !inode.equals(cluster.lateFile) || cluster.lateFileKnown.isDone(),
                        cluster.workers,
                        cluster.timer,
                        MountRecord.NONE.pages(),
                        disk);
        clients.add(connected);
        mounts.add(data);
        return data;
    }

    void unmountAll() {
        mounts.forEach(BufferedFileData::close);
        mounts.clear();
        clients.forEach(ChunkIo::close);
        clients.clear();
    }

    @Override
    public void close() {
        unmountAll();
        cluster.close();
    }

    static byte[] random(int seed, int length) {
        byte[] bytes = new byte[length];
        new Random(seed).nextBytes(bytes);
        return bytes;
    }
}
