package org.keelfs.it.block;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.ByteBuffer;
import java.util.Map;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.api.Call;
import org.keelfs.client.block.BlockDevices;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.model.Caller;
import org.keelfs.model.SectorRun;

/** A host of block devices in the test's JVM, with a session of its own. */
final class BlockHost implements AutoCloseable {
    static final int SECTOR = SectorRun.SECTOR_BYTES;

    private final ClientStack stack;
    private final BlockDevices devices;

    BlockHost(Cluster cluster, String name) {
        var settings =
                Map.of(
                        "KEELFS_STATE_DIR",
                        cluster.directory().resolveSibling(name).toString(),
                        "KEELFS_METRICS_PORT",
                        "0");
        this.stack =
                ClientStack.open(
                        ConfigFile.load(cluster.config("mount1"), MountConfig.class, settings),
                        name);
        this.devices = stack.devices(new Call(Caller.ROOT, 1, 0, true));
    }

    BlockDevices devices() {
        return devices;
    }

    /** Fills a sector with a number. */
    static void write(BlockDevice device, long sector, long value) {
        device.write(sector * SECTOR, filled(value));
    }

    static long read(BlockDevice device, long sector) {
        var bytes = ByteBuffer.allocate(SECTOR);
        device.read(sector * SECTOR, bytes);
        return valueOf(bytes);
    }

    static ByteBuffer filled(long value) {
        var bytes = ByteBuffer.allocate(SECTOR);
        while (bytes.hasRemaining()) {
            bytes.putLong(value);
        }
        return bytes.flip();
    }

    /** The number in a sector, which must not be torn. */
    static long valueOf(ByteBuffer sector) {
        long value = sector.clear().getLong(0);
        assertEquals(filled(value), sector, "a torn sector");
        return value;
    }

    @Override
    public void close() {
        stack.close();
    }

    VolumeSnapshots snapshots() {
        return stack.snapshots();
    }
}
