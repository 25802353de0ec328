package org.keelfs.metadata.heal;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.keelfs.metadata.namespace.ChunkWalk;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * The chunks of one volume that had another number of replicas than the volume, in one state of the
 * tables. Used by one thread at a time.
 */
public final class ResizePass {
    /** For all volumes: some megabytes, and minutes of moves. The next pass finds the others. */
    private static final int LISTED_MAX = 1 << 17;

    final VolumeRow volume;
    final Deque<ChunkId> listed = new ArrayDeque<>();
    long chunks;
    long left;

    /** Why the last chunk that was tried in vain has not changed. */
    String obstacle = "";

    private ResizePass(VolumeRow volume) {
        this.volume = volume;
    }

    /**
     * Walks these volumes. The result is sorted by their ids.
     *
     * @param living chunks without a majority among these take no place from the others
     */
    public static Map<Integer, ResizePass> run(
            Tables tables, Predicate<VolumeRow> which, Set<NodeId> living, Runnable onProgress) {
        Map<Integer, ResizePass> passes = new TreeMap<>();
        tables.volumes().stream()
                .filter(which)
                .forEach(volume -> passes.put(volume.id(), new ResizePass(volume)));
        ChunkWalk.forEach(
                tables,
                passes::containsKey,
                onProgress,
                (volume, _, chunk) -> {
                    if (tables.chunk(chunk) instanceof ChunkRow row) {
                        Objects.requireNonNull(passes.get(volume))
                                .add(
                                        row,
                                        row.replicas().nodes().stream()
                                                                .filter(living::contains)
                                                                .count()
                                                        < row.replicas().majority()
                                                ? 1
                                                : LISTED_MAX / passes.size());
                    }
                });
        return passes;
    }

    private void add(ChunkRow row, int listedMax) {
        chunks++;
        if (row.replicas().size() != volume.replicas()) {
            left++;
            if (listed.size() < listedMax) {
                listed.add(row.id());
            }
        }
    }

    /** The positions with such a chunk. */
    public long left() {
        return left;
    }
}
