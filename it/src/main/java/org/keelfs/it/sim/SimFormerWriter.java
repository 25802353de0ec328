package org.keelfs.it.sim;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.Timestamp;
import org.keelfs.register.Membership;
import org.keelfs.register.RegisterRequest;
import org.keelfs.schema.ChunkRow;

/**
 * Simulates unprivileged writers that keep their capabilities after a handover. As soon as another
 * session can read a chunk, they try to erase it in their old epoch.
 */
final class SimFormerWriter {
    private final SimCluster cluster;
    private final Map<ChunkId, ChunkRow> kept = new TreeMap<>();

    SimFormerWriter(SimCluster cluster) {
        this.cluster = cluster;
    }

    void onHandedOver(ChunkRow row) {
        if (row.exposed()) {
            kept.put(row.id(), row);
        }
    }

    /** A session has got this row, or has sealed it. */
    void onUsed(@Nullable ChunkRow row) {
        if (row == null
                || !row.opened()
                || cluster.healed()
                || !(kept.remove(row.id()) instanceof ChunkRow old)) {
            return;
        }
        var erase =
                new RegisterRequest.Write(
                        old.id(),
                        old.epoch(),
                        cluster.whole(),
                        new Timestamp(old.epoch(), Integer.MAX_VALUE, 1),
                        null,
                        false);
        cluster.trace("a former writer sends %s", erase);
        for (NodeId node : old.replicas().nodes()) {
            cluster.network.send(
                    SimMetadata.ENDPOINT,
                    node.value(),
                    () ->
                            cluster.node(node)
                                    .receive(
                                            erase,
                                            new Membership(true, old.membersSince(), 0, null),
                                            _ -> {}));
        }
    }
}
