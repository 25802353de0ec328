package org.keelfs.schema;

import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * An index and counters of the chunks and erasure-coded chunks (packs) by {@link NodeSet}. Both are
 * updated automatically when the rows change.
 */
public interface NodeSetTables {
    /** Visits the counters that are not 0. */
    void forEachCount(Consumer<NodeSetCount> action);

    /** Visits the later entries of the same node set, as long as the visitor returns true. */
    void forEachAfter(NodeSetEntry last, Predicate<NodeSetEntry> visitor);

    /** Visits the whole index. */
    void forEachEntry(Consumer<NodeSetEntry> action);

    boolean contains(NodeSetEntry entry);

    /** Adds or deletes an entry without its counter, for a repair. */
    void correctEntry(NodeSetEntry entry, boolean present);

    /** Adds a difference to a counter, for a repair. */
    void correctCount(NodeSet nodeSet, long difference);
}
