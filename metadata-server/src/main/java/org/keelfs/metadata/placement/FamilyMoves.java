package org.keelfs.metadata.placement;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.ChunkRow;

/**
 * The families that rebalancing has begun to move. A family is a chunk and its copies. They share
 * sectors on a node, so the old node gets space back only when all of them have left. The other
 * members therefore follow the first one, even if the disks are equally full by then. Pure.
 */
public final class FamilyMoves {
    /** The move of each family, by key id. */
    private final Map<Long, MoveChooser.Move> begun = new HashMap<>();

    /**
     * The families that are leaving a surplus set, with that set. They are kept separately because
     * their moves would match nearly all sets.
     */
    private final Map<Long, ReplicaSet> surplus = new HashMap<>();

    private final Set<ReplicaSet> surplusSets = new HashSet<>();

    /** Families of which this walk has found a member that has to move. */
    private final Set<Long> unfinished = new HashSet<>();

    /** Whether the chunk is a copy, or may have one. */
    static boolean hasRelatives(ChunkRow row) {
        return row.keyId() != row.id().value() || row.frozenEpoch() != 0;
    }

    /** The move that the family of a chunk has begun, or null. */
    public MoveChooser.@Nullable Move of(ChunkRow row) {
        return begun.get(row.keyId());
    }

    /** Whether chunks on these nodes may have to follow their family. */
    boolean concern(ReplicaSet replicas) {
        return surplusSets.contains(replicas)
                || (begun.size() > surplus.size()
                        && begun.entrySet().stream()
                                .anyMatch(
                                        each ->
                                                replicas.contains(each.getValue().out())
                                                        && !replicas.contains(
                                                                each.getValue().target())
                                                        && !surplus.containsKey(each.getKey())));
    }

    /** Number of families being moved. */
    public int count() {
        return begun.size();
    }

    /** A chunk has to move to an emptier disk, now or when it can. */
    public void onMove(ChunkRow row, MoveChooser.Move move) {
        if (hasRelatives(row)) {
            begun.putIfAbsent(row.keyId(), move);
            unfinished.add(row.keyId());
        }
    }

    /** Like {@link #onMove}, for a chunk that has to leave a surplus set. */
    public void onConsolidation(ChunkRow row, MoveChooser.Move move) {
        onMove(row, move);
        if (hasRelatives(row)) {
            surplus.put(row.keyId(), row.replicas());
            surplusSets.add(row.replicas());
        }
    }

    /** A walk has seen all chunks. Forgets the families that have arrived. */
    public void onWalked() {
        begun.keySet().retainAll(unfinished);
        surplus.keySet().retainAll(unfinished);
        surplusSets.clear();
        surplusSets.addAll(surplus.values());
        unfinished.clear();
    }
}
