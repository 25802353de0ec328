package org.keelfs.client.cache;

/**
 * Decides when to get all files of a directory for a program that uses them in an order of its own,
 * for example by name. Pure; guarded by its owner.
 */
final class Jumps {
    /** A program that jumps gets all files of a directory up to this size. */
    static final int ALL_MAX = 1_024;

    /**
     * The program gets all files after using one in so many. A file by itself costs as much as five
     * in a batch. So a wrong guess costs about three times as much as the program's work so far.
     */
    static final int ALL_SHARE = 16;

    private static final int JUMPS_MIN = 4;

    private long jumps;
    private boolean allTaken;

    /** The program has used a file that does not follow its last one. */
    void onJump() {
        jumps++;
    }

    /** The program will most likely use all files, if there are no more than these. */
    void expect(int files) {
        jumps = Math.max(jumps, files / ALL_SHARE);
    }

    /**
     * Whether it is time to get all files. Never after {@link #takeAll} was true.
     *
     * @param entries of the directory; 0 when they are not all known
     */
    boolean isDue(int entries) {
        return !allTaken
                && entries > 0
                && entries <= ALL_MAX
                && jumps >= Math.max(JUMPS_MIN, entries / ALL_SHARE);
    }

    /** Like {@link #isDue}, and the caller then gets the files. */
    boolean takeAll(int entries) {
        boolean due = isDue(entries);
        allTaken |= due;
        return due;
    }

    boolean areAllTaken() {
        return allTaken;
    }
}
