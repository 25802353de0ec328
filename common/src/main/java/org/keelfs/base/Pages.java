package org.keelfs.base;

import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Stream;

/** Reads a table in pages, each one after the last key of the page before (keyset pagination). */
public final class Pages {
    private Pages() {}

    /**
     * Returns the pages up to the first empty one. Each page is read when the iteration reaches it,
     * so the pages may reflect different states of the table.
     *
     * @param first the key for the first read
     * @param read returns the next rows for a key
     * @param nextKey the key for the read that follows a row
     */
    public static <K, R> Iterable<List<R>> of(
            K first, Function<K, List<R>> read, Function<R, K> nextKey) {
        return () ->
                Stream.iterate(
                                read.apply(first),
                                page -> !page.isEmpty(),
                                page -> read.apply(nextKey.apply(page.getLast())))
                        .iterator();
    }

    /**
     * The pages of one consistent state. A page with fewer than {@code size} rows is the last one,
     * so a small table costs one read.
     *
     * @param read returns up to this many next rows for a key
     */
    public static <K, R> Iterable<List<R>> of(
            K first, int size, BiFunction<K, Integer, List<R>> read, Function<R, K> nextKey) {
        return () ->
                Stream.iterate(
                                read.apply(first, size),
                                page -> !page.isEmpty(),
                                page ->
                                        page.size() < size
                                                ? List.of()
                                                : read.apply(nextKey.apply(page.getLast()), size))
                        .iterator();
    }
}
