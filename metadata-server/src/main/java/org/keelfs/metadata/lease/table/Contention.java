package org.keelfs.metadata.lease.table;

import java.util.Map;
import org.keelfs.base.BoundedMap;
import org.keelfs.model.InodeId;

/**
 * Detects inodes whose leases move back and forth between sessions. This is a heuristic, and a
 * wrong guess costs only performance. Owned by the lease table.
 */
final class Contention {
    /** Lease transfers further apart than this do not indicate contention. */
    static final long WINDOW_NS = 2_000_000_000L;

    /**
     * Number of consecutive transfers that indicate contention. A file that is written on one mount
     * and then used on another causes two.
     */
    static final int HAND_OVERS = 3;

    /** Inodes that are watched. Beyond this the least recently used one is forgotten. */
    private static final int WATCHED_MAX = 10_000;

    private record Watched(int handOvers, long lastNs) {}

    private final Map<InodeId, Watched> watched = BoundedMap.lru(WATCHED_MAX);

    /** The server recalls a lease for another session, and one of the two sessions writes. */
    void onHandOver(InodeId inode, long nowNs) {
        Watched w = watched.get(inode);
        int before = w == null || nowNs - w.lastNs > WINDOW_NS ? 0 : w.handOvers;
        watched.put(inode, new Watched(before + 1, nowNs));
    }

    boolean isContended(InodeId inode, long nowNs) {
        Watched w = watched.get(inode);
        return w != null && w.handOvers >= HAND_OVERS && nowNs - w.lastNs <= WINDOW_NS;
    }
}
