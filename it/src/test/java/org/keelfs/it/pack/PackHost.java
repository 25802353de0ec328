package org.keelfs.it.pack;

import java.util.List;
import java.util.Map;
import org.keelfs.client.api.Call;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.pack.ChunkPlaces;
import org.keelfs.client.pack.PackImage;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.PackResult;
import org.keelfs.client.pack.Packer;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.model.Caller;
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
        this.packer = stack.packer();
        this.image = packer.newImage();
    }

    static PackOptions options(String code, boolean lz4, boolean dedup) {
        return new PackOptions(ErasureCode.parse(code), lz4, dedup, 0);
    }

    Packer packer() {
        return packer;
    }

    /** A file in the root directory. */
    InodeId inode(String name) {
        return stack.fileSystem().lookup(ROOT, InodeId.ROOT, Name.of(name)).attributes().inode();
    }

    /** Packs all chunks of a file in the root directory. */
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
}
