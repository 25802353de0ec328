package org.keelfs.node.index;

import java.util.BitSet;
import java.util.List;
import java.util.TreeMap;

/**
 * A compact set of chunk ids, stored as a bitmap of which only the pages in use are allocated.
 * Thread-safe.
 */
final class ChunkSet {
    private static final int PAGE = 1 << 16;

    private final TreeMap<Long, BitSet> pages = new TreeMap<>();

    /**
     * Lets {@code remove} skip the lock in the common case: every append removes its chunk, and the
     * set is usually empty.
     */
    private volatile boolean empty = true;

    synchronized void add(long chunk) {
        pages.computeIfAbsent(Math.floorDiv(chunk, PAGE), _ -> new BitSet())
                .set(Math.floorMod(chunk, PAGE));
        empty = false;
    }

    void remove(long chunk) {
        if (empty) {
            return;
        }
        synchronized (this) {
            pages.computeIfPresent(
                    Math.floorDiv(chunk, PAGE),
                    (_, page) -> {
                        page.clear(Math.floorMod(chunk, PAGE));
                        return page.isEmpty() ? null : page;
                    });
            empty = pages.isEmpty();
        }
    }

    /** The lowest numbers, ascending. */
    synchronized List<Long> first(int max) {
        return pages.entrySet().stream()
                .flatMap(
                        page ->
                                page.getValue().stream()
                                        .mapToObj(bit -> page.getKey() * PAGE + bit))
                .limit(max)
                .toList();
    }
}
