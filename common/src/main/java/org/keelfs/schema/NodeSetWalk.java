package org.keelfs.schema;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the ids of the chunks or erasure-coded chunks (packs) of some node sets, a page at
 * a time. A chunk whose node set changes between two pages may be missed. Confined to its owner's
 * thread.
 */
public final class NodeSetWalk {
    private final Iterator<NodeSet> rest;
    private final long sinceMin;
    private final long sinceMax;
    private @Nullable NodeSetEntry last;

    /** Iterates over all chunks or packs of these sets. */
    public NodeSetWalk(List<NodeSet> sets) {
        this(sets, 0, Long.MAX_VALUE);
    }

    /** Iterates over only those chunks whose replica set was committed in this range of epochs. */
    public NodeSetWalk(List<NodeSet> sets, long sinceMin, long sinceMax) {
        this.rest = sets.iterator();
        this.sinceMin = sinceMin;
        this.sinceMax = sinceMax;
        nextSet();
    }

    private void nextSet() {
        last = rest.hasNext() ? NodeSetEntry.before(rest.next(), sinceMin) : null;
    }

    public boolean isOver() {
        return last == null;
    }

    /** The next ids. Only the last page has fewer than {@code limit}. */
    public List<Long> next(NodeSetTables index, int limit) {
        List<Long> ids = new ArrayList<>();
        while (last != null && ids.size() < limit) {
            index.forEachAfter(
                    last,
                    entry -> {
                        if (entry.since() > sinceMax) {
                            return false;
                        }
                        last = entry;
                        ids.add(entry.id());
                        return ids.size() < limit;
                    });
            if (ids.size() < limit) {
                nextSet();
            }
        }
        return ids;
    }
}
