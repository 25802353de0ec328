package org.keelfs.it.sim;

import java.util.List;
import org.keelfs.base.InvariantViolation;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Packs;
import org.keelfs.register.UncoveredSectors;
import org.keelfs.register.ValueRun;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;

/** The state of the file in the tables and at the nodes, for the checks of a run. */
record SimDevice(SimCluster cluster, Tables tables, InodeId file) {
    long version() {
        var row = tables.inode(file);
        return row == null ? 0 : row.attributes().version();
    }

    /**
     * Records in the history that an epoch was opened. The epochs of another chunk or of a snapshot
     * do not terminate a host's pending write.
     */
    void onOpened(ChunkId chunk, long epoch) {
        var options = cluster.options;
        for (int index = 0; index < options.chunks; index++) {
            boolean hasOthers = options.shared || options.snapshotPercent > 0;
            if (!hasOthers || chunk.equals(tables.chunkAt(file, index))) {
                for (int sector = 0; sector < options.sectors; sector++) {
                    cluster.history.opened(index * options.sectors + sector, epoch);
                }
            }
        }
    }

    /** The values of a chunk that was just cloned, a sector each. */
    List<Long> frozenValues(int index) {
        var id = tables.chunkAt(file, index);
        ChunkRow row = id == null ? null : tables.chunk(id);
        List<ValueRun> found = row == null ? List.of() : frozenValues(row);
        List<Long> values = SimPayload.valuesOf(cluster.whole(), found);
        var uncovered = new UncoveredSectors(cluster.whole());
        found.forEach(uncovered::cover);
        PackRow pack = tables.packs().pack(Packs.at(tables, file, index));
        return pack == null
                ? values
                : SimStripe.of(pack).fill(cluster.whole(), values, uncovered.sectors());
    }

    private List<ValueRun> frozenValues(ChunkRow row) {
        for (NodeId member : row.replicas().nodes()) {
            var node = cluster.node(member);
            var state = node.state(row.id());
            if (state != null && state.sealed() >= row.frozenEpoch()) {
                return node.values(row.id());
            }
        }
        throw new InvariantViolation("no replica has the frozen " + row);
    }
}
