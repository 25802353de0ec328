package org.keelfs.node.index;

import java.util.BitSet;
import java.util.List;
import java.util.TreeMap;

/** A set of chunk numbers, with one bit for each number of a page in use. Thread-safe. */
final class ChunkSet {
    private static final int PAGE = 1 << 16;

    private final TreeMap<Long, BitSet> pages = new TreeMap<>();

    /** Each append removes its chunk, and the set is usually empty. That case takes no lock. */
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
