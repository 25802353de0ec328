package org.keelfs.metadata.placement;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.VolumeClasses;

/**
 * The chunks that rebalancing may take to another disk class, with the classes of their volumes.
 * Rebalancing sees only rows, which do not name a volume, so a search of the files supplies these.
 */
public final class Crossings {
    private final Map<VolumeClasses, IdSet> chunks = new HashMap<>();
    private final Set<ReplicaSet> sets = new HashSet<>();

    public void add(ChunkRow row, VolumeClasses classes) {
        boolean _ = chunks.computeIfAbsent(classes, _ -> new IdSet()).add(row.id().value());
        sets.add(row.replicas());
    }

    public boolean isEmpty() {
        return sets.isEmpty();
    }

    /** Whether one of the chunks was on these nodes. */
    boolean concern(ReplicaSet replicas) {
        return sets.contains(replicas);
    }

    /** The classes of a chunk's volume, or null if the chunk is none of these. */
    @Nullable VolumeClasses of(ChunkId chunk) {
        for (var each : chunks.entrySet()) {
            if (each.getValue().contains(chunk.value())) {
                return each.getKey();
            }
        }
        return null;
    }
}
