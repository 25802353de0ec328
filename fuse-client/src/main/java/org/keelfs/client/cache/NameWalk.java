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

    private long lookups;
    private long misses;
    private int listed;

    /** A program looks up a name. Returns whether programs have looked up many names here. */
    public synchronized boolean onLookup() {
        return ++lookups >= MANY;
    }

    /**
     * The cache does not know a name. Returns the number of entries to list now, or 0.
     *
     * @param arrives whether the program has just looked up many names in another directory
     */
    public synchronized int onMissed(boolean arrives) {
        misses++;
        boolean due = listed == 0 ? arrives || misses >= MANY : misses * ENTRIES_PER_MISS > listed;
        if (!due || listed >= ENTRIES_MAX) {
            return 0;
        }
        int entries = Math.clamp(listed, FIRST_ENTRIES, PAGE_ENTRIES_MAX);
        listed += entries;
        return entries;
    }
}
