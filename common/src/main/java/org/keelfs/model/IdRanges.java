package org.keelfs.model;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/**
 * A set of uids or gids. Ids are unsigned 32 bits.
 *
 * @param ranges ascending; they neither overlap nor touch
 */
public record IdRanges(List<IdRanges.Range> ranges) {
    /** No id. */
    public static final IdRanges NONE = new IdRanges(List.of());

    /** The ids from {@code first} to {@code last}, both included. */
    public record Range(int first, int last) {
        boolean contains(int id) {
            return Integer.compareUnsigned(first, id) <= 0
                    && Integer.compareUnsigned(id, last) <= 0;
        }

        /** The number of ids; not positive if {@code last} is below {@code first}. */
        public long count() {
            return Integer.toUnsignedLong(last) - Integer.toUnsignedLong(first) + 1;
        }
    }

    /** Sorts and joins the ranges, and drops the empty ones. */
    public IdRanges {
        List<Range> sorted = new ArrayList<>(ranges);
        sorted.removeIf(range -> range.count() <= 0);
        sorted.sort((a, b) -> Integer.compareUnsigned(a.first, b.first));
        List<Range> joined = new ArrayList<>();
        for (Range next : sorted) {
            Range last = joined.isEmpty() ? null : joined.getLast();
            if (last == null
                    || Integer.toUnsignedLong(next.first) > Integer.toUnsignedLong(last.last) + 1) {
                joined.add(next);
            } else if (Integer.compareUnsigned(next.last, last.last) > 0) {
                joined.set(joined.size() - 1, new Range(last.first, next.last));
            }
        }
        ranges = List.copyOf(joined);
    }

    /** Just these ids. */
    public static IdRanges of(int... ids) {
        return new IdRanges(Arrays.stream(ids).mapToObj(id -> new Range(id, id)).toList());
    }

    public boolean contains(int id) {
        for (Range range : ranges) {
            if (range.contains(id)) {
                return true;
            }
        }
        return false;
    }

    public boolean containsAll(IdRanges other) {
        return other.ranges.stream()
                .allMatch(
                        theirs ->
                                ranges.stream()
                                        .anyMatch(
                                                ours ->
                                                        ours.contains(theirs.first)
                                                                && ours.contains(theirs.last)));
    }

    /** The ids that are in both sets. */
    public IdRanges intersect(IdRanges other) {
        List<Range> common = new ArrayList<>();
        for (Range ours : ranges) {
            for (Range theirs : other.ranges) {
                boolean startsLater = Integer.compareUnsigned(ours.first, theirs.first) > 0;
                boolean endsEarlier = Integer.compareUnsigned(ours.last, theirs.last) < 0;
                common.add(
                        new Range(
                                (startsLater ? ours : theirs).first,
                                (endsEarlier ? ours : theirs).last));
            }
        }
        return new IdRanges(common);
    }

    /** As on the command line, for example "1000-1999,5000". */
    @Override
    public String toString() {
        return ranges.stream()
                .map(
                        range ->
                                Integer.toUnsignedString(range.first)
                                        + (range.count() == 1
                                                ? ""
                                                : "-" + Integer.toUnsignedString(range.last)))
                .collect(Collectors.joining(","));
    }
}
