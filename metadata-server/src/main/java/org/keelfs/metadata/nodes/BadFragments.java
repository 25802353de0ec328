package org.keelfs.metadata.nodes;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.function.Predicate;
import org.keelfs.model.ChunkId;

/**
 * The fragments of erasure-coded chunks (packs) that are damaged or missing on their nodes. The set
 * is kept in memory only, and a restarted server learns it again from the nodes. Confined to the
 * service's executor.
 */
public final class BadFragments {
    /** Limits the set to 15 MB. Further bad fragments are found again once these are rebuilt. */
    private static final int FRAGMENTS_MAX = 200_000;

    /** Number of fragments that one {@link #prune} checks. */
    private static final int PRUNED_MAX = 32;

    private final SequencedSet<ChunkId> fragments = new LinkedHashSet<>();

    /** Adds a fragment. Returns false if it is already known or the set is full. */
    public boolean add(ChunkId fragment) {
        return !isFull() && fragments.add(fragment);
    }

    public boolean isFull() {
        return fragments.size() >= FRAGMENTS_MAX;
    }

    public boolean contains(ChunkId fragment) {
        return fragments.contains(fragment);
    }

    /** A copy. */
    List<ChunkId> all() {
        return List.copyOf(fragments);
    }

    public void remove(ChunkId fragment) {
        fragments.remove(fragment);
    }

    /** Forgets some of the fragments whose packs are deleted. */
    public void prune(Predicate<ChunkId> exists) {
        for (int left = Math.min(PRUNED_MAX, fragments.size()); left > 0; left--) {
            ChunkId next = fragments.removeFirst();
            if (exists.test(next)) {
                fragments.add(next);
            }
        }
    }
}
