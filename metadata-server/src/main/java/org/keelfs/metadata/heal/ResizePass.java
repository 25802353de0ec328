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
 * The result of one scan for the chunks of a volume whose replica count differs from the volume's
 * setting, taken from one state of the tables. Used by one thread at a time.
 */
public final class ResizePass {
    /**
     * Maximum chunks listed for all volumes together, which is a few megabytes and minutes of
     * moves. The next pass finds the others.
     */
    private static final int LISTED_MAX = 1 << 17;

    final VolumeRow volume;
    final Deque<ChunkId> listed = new ArrayDeque<>();
    long chunks;
    long left;

    /** Why the last unsuccessful attempt did not change its chunk. */
    String obstacle = "";

    private ResizePass(VolumeRow volume) {
        this.volume = volume;
    }

    /**
     * Scans the selected volumes. The result is sorted by volume id.
     *
     * @param living the live nodes; chunks without a majority among them do not displace other
     *     chunks from the list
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

    /** The number of file positions whose chunk has the wrong replica count. */
    public long left() {
        return left;
    }
}
