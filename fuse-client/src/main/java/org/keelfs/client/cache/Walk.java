package org.keelfs.client.cache;

/**
 * Decides how many files to read ahead for a program that goes through a directory. Positions are
 * those of the directory's entries. Pure; guarded by itself.
 */
public final class Walk {
    /** Files of the first batch. Each further one has twice as many. */
    static final int FIRST = 8;

    /** Files of the largest batch. */
    public static final int FILES_MAX = 64;

    /** Files that were read one after the other before the first batch. */
    private static final int ROW = 3;

    /** The program may leave out files: others have made them, or their names do not fit. */
    private static final int STEP_MAX = 16;

    private final Jumps jumps = new Jumps();
    private long last;
    private int row;
    private int files;

    /** The next batch begins when the program reads the first file of the last one. */
    private long next;

    private long end;
    private boolean busy;

    /** The program has read the file at this position. Returns the size of a batch to get now. */
    public synchronized int onRead(long position) {
        if (position == last) {
            return 0;
        }
        boolean goesOn = position > last && position - last <= STEP_MAX;
        last = position;
        if (!goesOn) {
            jumps.onJump();
            row = 1;
            files = 0;
            next = 0;
            end = 0;
            return 0;
        }
        row++;
        if (row < ROW || position < next || busy) {
            return 0;
        }
        busy = true;
        files = files == 0 ? FIRST : Math.min(2 * files, FILES_MAX);
        end = Math.max(end, position);
        return files;
    }

    /**
     * Whether to get all files now, because the program reads many of them in another order. True
     * once at most.
     *
     * @param entries of the directory; 0 when they are not all known
     */
    public synchronized boolean takeAll(int entries) {
        return jumps.takeAll(entries);
    }

    /** Whether the program has read some files in their order. */
    public synchronized boolean isInRow() {
        return row > ROW;
    }

    /**
     * A program comes from a walk through another directory. Unless files were read here before,
     * its first file begins a full batch.
     */
    public synchronized void onArrived(long position) {
        if (last == 0) {
            last = position - 1;
            row = ROW - 1;
            files = FILES_MAX;
        }
    }

    /** The next batch has files behind this position. */
    public synchronized long end() {
        return end;
    }

    /**
     * A batch is on its way.
     *
     * @param from position of its first file
     * @param to position of its last file
     */
    public synchronized void onBatch(long from, long to) {
        next = from;
        end = Math.max(end, to);
        busy = false;
    }

    /** There was nothing to get. */
    public synchronized void onNothing() {
        next = Long.MAX_VALUE;
        busy = false;
    }
}
