package org.keelfs.node.store;

import org.keelfs.model.Payload;
import org.keelfs.model.Timestamp;

/**
 * Runs of sectors in a plain {@code long[]}, {@link #WORDS} words each. An index of millions of
 * runs then needs no objects:
 *
 * <pre>
 * word 0  first sector (high 32 bits), sector count &lt;&lt; 2, bit 1 damaged, bit 0 hole
 * word 1  timestamp: epoch
 * word 2  timestamp: counter
 * word 3  timestamp: session
 * word 4  location in the log of the first stored sector; of a hole, of the record that made it
 * </pre>
 */
public final class RunWords {
    /** Words of one run. */
    public static final int WORDS = 5;

    /** Sectors of one page of the index. The largest chunk has a page for each bit of a long. */
    public static final int PAGE_SECTORS = 256;

    /** The mask of all pages. */
    public static final long ALL_PAGES = -1;

    private static final int HOLE = 1;
    private static final int DAMAGED = 2;
    private static final int FLAG_BITS = 2;

    private RunWords() {}

    /** Writes one run at index {@code i}. */
    public static void set(
            long[] words,
            int i,
            int first,
            int count,
            Timestamp timestamp,
            boolean hole,
            long location) {
        int at = i * WORDS;
        words[at] = header(first, count, hole, false);
        words[at + 1] = timestamp.epoch();
        words[at + 2] = timestamp.counter();
        words[at + 3] = timestamp.session();
        words[at + 4] = location;
    }

    /** Builds word 0 of a run. */
    public static long header(int first, int count, boolean hole, boolean damaged) {
        return ((long) first << 32)
                | ((long) count << FLAG_BITS)
                | (hole ? HOLE : 0)
                | (damaged ? DAMAGED : 0);
    }

    public static int first(long[] words, int i) {
        return (int) (words[i * WORDS] >>> 32);
    }

    public static int count(long[] words, int i) {
        return (int) ((words[i * WORDS] & 0xffff_ffffL) >>> FLAG_BITS);
    }

    /** Index one past the run's last sector. */
    public static int end(long[] words, int i) {
        return first(words, i) + count(words, i);
    }

    public static boolean isHole(long[] words, int i) {
        return (words[i * WORDS] & HOLE) != 0;
    }

    public static boolean isDamaged(long[] words, int i) {
        return (words[i * WORDS] & DAMAGED) != 0;
    }

    public static Timestamp timestamp(long[] words, int i) {
        int at = i * WORDS;
        return new Timestamp(words[at + 1], words[at + 2], words[at + 3]);
    }

    /** Whether two runs have the same timestamp. */
    public static boolean sameTimestamp(long[] a, int i, long[] b, int j) {
        int x = i * WORDS;
        int y = j * WORDS;
        return a[x + 1] == b[y + 1] && a[x + 2] == b[y + 2] && a[x + 3] == b[y + 3];
    }

    public static long location(long[] words, int i) {
        return words[i * WORDS + 4];
    }

    public static void setLocation(long[] words, int i, long location) {
        words[i * WORDS + 4] = location;
    }

    /** Whether run {@code i} has readable data, that is, it is neither a hole nor damaged. */
    public static boolean hasBytes(long[] words, int i) {
        return !isHole(words, i) && !isDamaged(words, i);
    }

    /** Location of one stored sector of run {@code i}. */
    public static long locationOf(long[] words, int i, int sector) {
        long skipped = sector - (long) first(words, i);
        return location(words, i) + skipped * Payload.STORED_SECTOR_BYTES;
    }

    /** The page of the index that has this sector, from 0 to 63. */
    public static int page(int sector) {
        return Math.min(sector / PAGE_SECTORS, Long.SIZE - 1);
    }

    /** Returns a mask with one bit for each index page that contains sectors of these runs. */
    static long pages(long[] words) {
        long pages = 0;
        for (int i = 0; i < words.length / WORDS; i++) {
            for (int page = page(first(words, i)); page <= page(end(words, i) - 1); page++) {
                pages |= 1L << page;
            }
        }
        return pages;
    }
}
