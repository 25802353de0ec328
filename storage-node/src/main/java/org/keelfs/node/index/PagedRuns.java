package org.keelfs.node.index;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.SectorRun;
import org.keelfs.node.store.LiveBytes;
import org.keelfs.node.store.RunWords;

/**
 * The runs of one chunk, in place or staged. A short map is part of the chunk's entry. A long one
 * is split into pages of {@link RunWords#PAGE_SECTORS} sectors, which are loaded and stored one by
 * one. Guarded by the lock of the chunk's stripe. Stored in the entry as:
 *
 * <pre>
 * short: 4 runs | 40 each
 * long:  4 the number -1 | 8 a bit for each page with runs | 4 damaged sectors
 * </pre>
 */
final class PagedRuns {
    /**
     * A map with more runs than this is split into pages. A sequentially written chunk has 64 runs.
     */
    private static final int INLINE_RUNS_MAX = 512;

    /**
     * A longer read counts as a scan and caches no pages, so that it does not evict pages that
     * applications are using.
     */
    private static final int KEPT_SECTORS_MAX = RunWords.PAGE_SECTORS;

    /** The headers of a page's two objects. */
    private static final int PAGE_OVERHEAD_BYTES = 48;

    private static final int PAGED = -1;

    private final IndexFile file;
    private final long chunk;
    private final long epoch;

    /** One element for a short map. Else one for each page, null while it is not in memory. */
    private @Nullable RunMap[] pages = {new RunMap()};

    /** A bit for each page with runs. */
    private long used;

    /**
     * A bit for each page that differs from the table on disk. A dirty page that has runs stays in
     * memory.
     */
    private long dirty;

    private int damagedSectors;

    /** A change of the sectors [first, end) of one page. Returns whether it changed anything. */
    private interface PageEdit {
        boolean apply(RunMap page, int first, int end);
    }

    /**
     * @param epoch of the INSTALL for staged runs, 0 for the runs in place
     */
    PagedRuns(IndexFile file, long chunk, long epoch) {
        this.file = file;
        this.chunk = chunk;
        this.epoch = epoch;
    }

    private boolean isPaged() {
        return pages.length > 1;
    }

    boolean isEmpty() {
        return isPaged() ? used == 0 : peek(0).count() == 0;
    }

    int damagedSectors() {
        return damagedSectors;
    }

    /** Heap of the pages in memory. */
    long bytes() {
        long bytes = (long) pages.length * Integer.BYTES;
        for (RunMap page : pages) {
            bytes += page == null ? 0 : PAGE_OVERHEAD_BYTES + page.bytes();
        }
        return bytes;
    }

    private int pageOf(int sector) {
        return isPaged() ? RunWords.page(sector) : 0;
    }

    private static boolean has(long mask, int page) {
        return (mask & (1L << page)) != 0;
    }

    /** Returns the page for a one-off read, without caching it. */
    private RunMap peek(int page) {
        RunMap known = pages[page];
        if (known != null) {
            return known;
        }
        return has(used, page) ? file.loadPage(chunk, epoch, page) : new RunMap();
    }

    private RunMap load(int page) {
        RunMap map = peek(page);
        pages[page] = map;
        return map;
    }

    /** The runs of a range as {@link RunWords}, cut to the range and at the ends of pages. */
    long[] within(SectorRun range) {
        var out = new WordList();
        for (int page = pageOf(range.first()); page <= pageOf(range.end() - 1); page++) {
            RunMap map = range.count() <= KEPT_SECTORS_MAX ? load(page) : peek(page);
            map.collect(range.first(), range.end(), out);
        }
        return out.words();
    }

    /** Visits the pages in the mask without caching them, or the whole map if it is not paged. */
    void forEachPage(long mask, Consumer<RunMap> action) {
        for (int page = 0; page < pages.length; page++) {
            if (!isPaged() || has(mask & used, page)) {
                action.accept(peek(page));
            }
        }
    }

    /** Puts run {@code i} of the words here, and replaces older runs. */
    void put(long[] words, int i, LiveBytes live) {
        long[] part = new long[RunWords.WORDS];
        var _ =
                edit(
                        RunWords.first(words, i),
                        RunWords.end(words, i),
                        (page, first, end) -> {
                            RunMap.cut(words, i, first, end, part, 0);
                            page.put(part, 0, live);
                            return true;
                        });
    }

    void remove(int from, int to, LiveBytes live) {
        var _ =
                edit(
                        from,
                        to,
                        (page, first, end) -> {
                            page.remove(first, end, live);
                            return true;
                        });
    }

    /** See {@link RunMap#findMoved}. */
    void findMoved(long[] words, int i, long source, WordList moved) {
        int last = pageOf(RunWords.end(words, i) - 1);
        for (int page = pageOf(RunWords.first(words, i)); page <= last; page++) {
            load(page).findMoved(words, i, source, moved);
        }
    }

    /** See {@link RunMap#relocate}. */
    boolean relocate(long[] words, int i, long source, LiveBytes live) {
        return edit(
                RunWords.first(words, i),
                RunWords.end(words, i),
                (page, _, _) -> page.relocate(words, i, source, live));
    }

    /** See {@link RunMap#markDamaged}. */
    boolean markDamaged(int first, int count, long location, LiveBytes live) {
        return edit(
                first,
                first + count,
                (page, _, _) -> page.markDamaged(first, count, location, live));
    }

    private boolean edit(int first, int end, PageEdit edit) {
        boolean changed = false;
        int last = pageOf(end - 1);
        for (int page = pageOf(first); page <= last; page++) {
            RunMap map = load(page);
            int damagedBefore = map.damagedSectors();
            int from = Math.max(first, page * RunWords.PAGE_SECTORS);
            if (edit.apply(map, from, page == last ? end : (page + 1) * RunWords.PAGE_SECTORS)) {
                changed = true;
                damagedSectors += map.damagedSectors() - damagedBefore;
                long bit = isPaged() ? 1L << page : 0;
                dirty |= bit;
                used = map.count() == 0 ? used & ~bit : used | bit;
            }
        }
        splitIfLong();
        return changed;
    }

    private void splitIfLong() {
        if (isPaged() || peek(0).count() <= INLINE_RUNS_MAX) {
            return;
        }
        RunMap all = peek(0);
        pages = new RunMap[Long.SIZE];
        damagedSectors = 0;
        for (int i = 0; i < all.count(); i++) {
            put(all.words(), i, (_, _) -> {}); // The sectors are counted already.
        }
    }

    void clear(LiveBytes live) {
        forEachPage(RunWords.ALL_PAGES, page -> page.countLive(-1, live));
        pages = new RunMap[] {new RunMap()};
        dirty |= used;
        used = 0;
        damagedSectors = 0;
    }

    /** Takes the changed pages. They must reach the table in one batch with the chunk's entry. */
    void takeChanges(List<IndexFile.EntryUpdate> out) {
        for (; dirty != 0; dirty &= dirty - 1) {
            int page = Long.numberOfTrailingZeros(dirty);
            out.add(
                    IndexFile.EntryUpdate.ofPage(
                            chunk, epoch, page, has(used, page) ? peek(page) : null));
        }
    }

    /** Frees the clean pages. The table must have all changes that were taken. */
    void unload() {
        for (int page = 0; isPaged() && page < pages.length; page++) {
            if (!has(dirty, page)) {
                pages[page] = null;
            }
        }
    }

    int encodedBytes() {
        return isPaged() ? 2 * Integer.BYTES + Long.BYTES : peek(0).encodedBytes();
    }

    void encode(ByteBuffer out) {
        if (isPaged()) {
            out.putInt(PAGED).putLong(used).putInt(damagedSectors);
        } else {
            var _ = peek(0).encode(out);
        }
    }

    /** Fills a new map. A long map of format 8 gets its pages, which are all dirty. */
    void decode(ByteBuffer in) {
        if (in.mark().getInt() == PAGED) {
            pages = new RunMap[Long.SIZE];
            used = in.getLong();
            damagedSectors = in.getInt();
        } else {
            pages[0] = RunMap.decode(in.reset());
            damagedSectors = peek(0).damagedSectors();
            splitIfLong();
        }
    }

    boolean hasDirtyPages() {
        return dirty != 0;
    }

    void invariants() {
        for (int page = 0; page < pages.length; page++) {
            RunMap map = pages[page];
            Invariant.check(map != null || !has(dirty & used, page), "a dirty page is in memory");
            if (map != null) {
                map.invariants();
            }
        }
    }
}
