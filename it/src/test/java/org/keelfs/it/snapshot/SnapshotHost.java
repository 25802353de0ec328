package org.keelfs.it.snapshot;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.keelfs.client.api.Call;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;
import org.keelfs.model.Caller;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/** A client in the test's JVM, with a session of its own and empty caches. */
public final class SnapshotHost implements AutoCloseable {
    static final Call ROOT = new Call(Caller.ROOT, 1, 0, true);

    final ClientStack stack;

    public SnapshotHost(Cluster cluster, String name) {
        Path state = cluster.directory().resolveSibling(name);
        var settings = Map.of("KEELFS_STATE_DIR", state.toString(), "KEELFS_METRICS_PORT", "0");
        this.stack =
                ClientStack.open(
                        ConfigFile.load(cluster.config("mount1"), MountConfig.class, settings),
                        name);
    }

    public SnapshotValue create(String name) {
        SnapshotReply reply = stack.snapshots().create(name);
        assertEquals("", reply.getMessage());
        return reply.getSnapshot();
    }

    public void delete(SnapshotValue snapshot) {
        stack.snapshots().delete(snapshot);
    }

    /** Deletes all snapshots, and waits until their rows are gone. */
    public void deleteAll() {
        stack.snapshots().list(false).getSnapshotsList().forEach(this::delete);
        awaitCount(0);
    }

    /** Waits until so many snapshots have rows. */
    public void awaitCount(int count) {
        await().atMost(Duration.ofSeconds(60))
                .until(() -> stack.snapshots().list(false).getSnapshotsCount() == count);
    }

    @Override
    public void close() {
        stack.close();
    }

    /**
     * A replica may have missed the last writes of a busy file. Any other finding of fsck shows a
     * bug.
     */
    public static void assertNoDamage(Cluster cluster) throws IOException {
        Shell.Result result = cluster.admin("fsck", "--json");
        JsonNode findings = new ObjectMapper().readTree(result.output()).path("findings");
        assertTrue(findings.isArray(), result::toString);
        findings.forEach(
                each -> assertTrue(each.path("onlyVersionsDiffer").asBoolean(), result::toString));
    }
}
