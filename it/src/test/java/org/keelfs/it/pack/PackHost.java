package org.keelfs.it.pack;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.block.BlockDevices;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.client.pack.ChunkPlaces;
import org.keelfs.client.pack.PackImage;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.PackResult;
import org.keelfs.client.pack.Packer;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.model.Caller;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** A packer in the test's JVM, with a session of its own. */
final class PackHost implements AutoCloseable {
    static final Call ROOT = new Call(Caller.ROOT, 1, 0, true);
    private final ClientStack stack;
    private final Packer packer;
    private final PackImage image;

    PackHost(Cluster cluster, String name) {
        this(cluster.config("mount1"), cluster.directory().resolveSibling(name));
    }

    PackHost(Path config, Path state) {
        var settings = Map.of("KEELFS_STATE_DIR", state.toString(), "KEELFS_METRICS_PORT", "0");
        this.stack =
                ClientStack.open(
                        ConfigFile.load(config, MountConfig.class, settings),
                        String.valueOf(state.getFileName()));
        this.packer = stack.packer();
        this.image = packer.newImage();
    }

    static PackOptions options(String code, boolean lz4, boolean dedup) {
        return new PackOptions(ErasureCode.parse(code), lz4, dedup, 0, DiskClass.NONE);
    }

    Packer packer() {
        return packer;
    }

    BlockDevices devices() {
        return stack.devices(ROOT);
    }

    InodeId inode(String path) {
        InodeId found = InodeId.ROOT;
        for (String name : path.split("/", -1)) {
            found = stack.fileSystem().lookup(ROOT, found, Name.of(name)).attributes().inode();
        }
        return found;
    }

    /** The first bytes of a file. */
    byte[] read(String path, int length) {
        InodeId inode = inode(path);
        long handle = stack.fileSystem().open(ROOT, inode, OpenFlags.READ_ONLY).handle();
        var bytes = new byte[length];
        for (int at = 0; at < length; at += 1 << 20) {
            int _ =
                    stack.fileSystem()
                            .read(
                                    ROOT,
                                    inode,
                                    handle,
                                    at,
                                    ByteBuffer.wrap(bytes, at, Math.min(1 << 20, length - at))
                                            .slice(),
                                    false);
        }
        stack.fileSystem().release(ROOT, inode, handle, 0, false);
        return bytes;
    }

    PackResult pack(String path, long index, PackOptions options) {
        return packer.pack(ROOT, inode(path), index, options, image);
    }

    /** Packs all chunks of a file. */
    List<PackResult> pack(String name, PackOptions options) {
        InodeId inode = inode(name);
        return packer.chunks(ROOT, inode, 0, 1_024).stream()
                .map(index -> packer.pack(ROOT, inode, index, options, image))
                .toList();
    }

    ChunkPlaces places(String name, long index) {
        return packer.places(ROOT, inode(name), index);
    }

    @Override
    public void close() {
        image.close();
        packer.close();
        stack.close();
    }

    VolumeSnapshots snapshots() {
        return stack.snapshots();
    }
}
