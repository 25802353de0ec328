package org.keelfs.metadata.placement;

import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/** A set of ids. They are allocated in sequence, so each takes little more than a bit. */
public final class IdSet {
    private static final int PAGE_BITS = 12;
    private final Map<Long, BitSet> pages = new HashMap<>();

    /** Returns whether the id is new. */
    public boolean add(long id) {
        boolean isNew = !contains(id);
        pages.computeIfAbsent(id >>> PAGE_BITS, _ -> new BitSet()).set(bit(id));
        return isNew;
    }

    public boolean contains(long id) {
        return pages.get(id >>> PAGE_BITS) instanceof BitSet page && page.get(bit(id));
    }

    private static int bit(long id) {
        return (int) (id & ((1 << PAGE_BITS) - 1));
    }
}
