package org.keelfs.metadata.fsck;

import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.register.PackName;
import org.keelfs.schema.ChunkRow;

/**
 * Decides, after a restore, whether a chunk was converted to an erasure-coded chunk (pack) since
 * the backup was taken. Pure.
 */
final class PackChoice {
    private PackChoice() {}

    /** The tombstone of one node. */
    record PackTombstone(PackName name, long promised) {}

    /**
     * Returns the pack that now holds the chunk, or null if the replicas are authoritative.
     *
     * @param replicas of all nodes
     * @param lacksBase whether the row overlays a pack that is lost, which makes its replicas
     *     useless
     */
    static @Nullable PackName choose(
            ChunkRow row,
            List<Replica> replicas,
            List<PackTombstone> tombstones,
            boolean lacksBase) {
        int majority = row.replicas().majority();
        List<PackName> names = tombstones.stream().map(PackTombstone::name).toList();
        List<PackName> confirmed =
                names.stream()
                        .distinct()
                        .filter(name -> Collections.frequency(names, name) >= majority)
                        .toList();
        List<PackName> candidates =
                confirmed.isEmpty() ? names.stream().distinct().toList() : confirmed;
        if (candidates.size() != 1) {
            return null;
        }
        PackName name = candidates.getFirst();
        long packedIn =
                tombstones.stream()
                        .filter(each -> each.name().equals(name))
                        .mapToLong(PackTombstone::promised)
                        .min()
                        .orElseThrow();
        List<Replica> holders = replicas.stream().filter(ReplicaChoice::holds).toList();
        // A later seal shows that an earlier restore has put the replicas into use again.
        long later = holders.stream().filter(each -> each.sealed() > packedIn).count();
        if (!confirmed.isEmpty()) {
            return later < majority ? name : null;
        }
        // A single node must not be able to change a chunk's contents while another source
        // remains.
        boolean hasOther =
                holders.size() >= majority
                        || replicas.stream().anyMatch(r -> !r.answers() && !r.isLost());
        return later == 0 && (lacksBase || !hasOther) ? name : null;
    }
}
