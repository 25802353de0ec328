package org.keelfs.it.snapshot;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.keelfs.client.api.Call;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.model.Caller;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/** A client in the test's JVM, with a session of its own and empty caches. */
final class SnapshotHost implements AutoCloseable {
    static final Call ROOT = new Call(Caller.ROOT, 1, 0, true);

    final ClientStack stack;

    SnapshotHost(Cluster cluster, String name) {
        Path state = cluster.directory().resolveSibling(name);
        var settings = Map.of("KEELFS_STATE_DIR", state.toString(), "KEELFS_METRICS_PORT", "0");
        this.stack =
                ClientStack.open(
                        ConfigFile.load(cluster.config("mount1"), MountConfig.class, settings),
                        name);
    }

    SnapshotValue create(String name) {
        SnapshotReply reply = stack.snapshots().create(name);
        assertEquals("", reply.getMessage());
        return reply.getSnapshot();
    }

    void delete(SnapshotValue snapshot) {
        stack.snapshots().delete(snapshot);
    }

    /** Deletes all snapshots, and waits until their rows are gone. */
    void deleteAll() {
        stack.snapshots().list(false).getSnapshotsList().forEach(this::delete);
        await().atMost(Duration.ofSeconds(60))
                .until(() -> stack.snapshots().list(false).getSnapshotsCount() == 0);
    }

    @Override
    public void close() {
        stack.close();
    }
}
