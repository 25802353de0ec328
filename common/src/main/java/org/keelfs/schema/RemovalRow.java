package org.keelfs.schema;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.model.InodeId;

/**
 * The unfinished removal of a file's chunks. One command removes only a limited number of chunk map
 * entries. The rest stays stored but is treated as absent, and the metadata server removes it in
 * steps ({@link org.keelfs.namespace.Removals}).
 *
 * @param inode the file, which may not exist any more
 * @param next the chunk index before which nothing is left to remove
 * @param cuts the truncations, ascending in both index and number
 */
public record RemovalRow(InodeId inode, long next, List<Cut> cuts) {
    /**
     * One truncation.
     *
     * @param firstIndex first removed chunk index
     * @param number a value of {@link Counter#REMOVAL}: positions filled under a lower number are
     *     removed
     */
    public record Cut(long firstIndex, long number) {}

    /** Whether this position counts as absent. */
    public boolean covers(ChunkMapEntry position) {
        long number = 0;
        for (Cut cut : cuts) {
            // The last cut that reaches the position has the greatest number.
            number = cut.firstIndex() <= position.index() ? cut.number() : number;
        }
        return position.filled() < number;
    }

    /** Adds another truncation. Its number is the greatest. */
    public RemovalRow with(Cut cut) {
        List<Cut> all = new ArrayList<>(cuts);
        all.removeIf(earlier -> earlier.firstIndex() >= cut.firstIndex());
        all.add(cut);
        return new RemovalRow(inode, next, all).withNext(Math.min(next, cut.firstIndex()));
    }

    /** Advances to this index, and drops the cuts that affect only entries before it. */
    public RemovalRow withNext(long index) {
        int first = 0;
        while (first + 1 < cuts.size() && cuts.get(first + 1).firstIndex() <= index) {
            first++;
        }
        return new RemovalRow(inode, index, List.copyOf(cuts.subList(first, cuts.size())));
    }
}
