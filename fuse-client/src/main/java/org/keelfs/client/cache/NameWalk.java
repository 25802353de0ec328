package org.keelfs.client.cache;

/**
 * Decides when to list a directory for programs that know its names, such as {@code git status} or
 * {@code make}. Without a listing each name costs a round trip. Pure; guarded by itself.
 */
public final class NameWalk {
    /** Fewer lookups are no reason for a listing: many programs need no more. */
    private static final int MANY = 3;

    private static final int FIRST_ENTRIES = 64;
    private static final int PAGE_ENTRIES_MAX = 512;

    /**
     * Entries to list for each missed name. An entry costs a tenth of a lookup. So a wrong guess
     * costs about three times as much as the program's lookups so far.
     */
    private static final int ENTRIES_PER_MISS = 16;

    /** Lookups in a larger directory may never meet the listed entries. */
    static final int ENTRIES_MAX = 4_096;

    /**
     * A further miss counts only if the mount had at most so many others since the last one here. A
     * program that picks files at random among millions gains nothing from listings.
     */
    private static final int BETWEEN_MAX = 16;

    private long lastMiss;
    private long misses;
    private int listed;

    /**
     * Whether the mount is listing this directory for a program.
     *
     * @param number of the last miss in any directory of the mount
     */
    public synchronized boolean isListing(long number) {
        return listed > 0 && isRecent(number);
    }

    private boolean isRecent(long number) {
        return number - lastMiss <= BETWEEN_MAX;
    }

    /**
     * The cache does not know a name. Returns the number of entries to list now, or 0.
     *
     * @param number of this miss among those in all directories of the mount
     * @param arrives whether the program has just used the listing of another directory
     */
    public synchronized int onMissed(long number, boolean arrives) {
        if (misses == 0 || isRecent(number - 1)) {
            misses++;
        }
        lastMiss = number;
        boolean due = listed == 0 ? arrives || misses >= MANY : misses * ENTRIES_PER_MISS > listed;
        if (!due || listed >= ENTRIES_MAX) {
            return 0;
        }
        int entries = Math.clamp(listed, FIRST_ENTRIES, PAGE_ENTRIES_MAX);
        listed += entries;
        return entries;
    }
}
