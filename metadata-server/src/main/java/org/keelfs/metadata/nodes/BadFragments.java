package org.keelfs.metadata.nodes;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.function.Predicate;
import org.keelfs.model.ChunkId;

/**
 * Fragments that are damaged, or that their nodes do not have. A restarted server learns of them
 * again from the nodes. Confined to the service's executor.
 */
public final class BadFragments {
    /** 15 MB. Further ones are found again when these are rebuilt. */
    private static final int FRAGMENTS_MAX = 200_000;

    /** Fragments that one {@link #prune} looks at. */
    private static final int PRUNED_MAX = 32;

    private final SequencedSet<ChunkId> fragments = new LinkedHashSet<>();

    /** Returns whether the fragment is a new one, and has found room. */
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
