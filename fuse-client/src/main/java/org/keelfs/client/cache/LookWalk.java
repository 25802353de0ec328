package org.keelfs.client.cache;

/**
 * Decides how many leases to get at once for a program that goes through a directory, such as
 * {@code ls -l} or {@code rm -r}. Positions are those of the directory's entries. Pure; guarded by
 * itself.
 */
public final class LookWalk {
    /** The first files are asked for one by one: many programs need no more. */
    private static final int ALONE = 2;

    private static final int GROWTH = 4;
    private static final int FILES_MAX = 512;
    private static final int ARRIVED_FILES = 128;

    /** The program may leave out files: this mount knows them, or their names do not fit. */
    private static final int STEP_MAX = 16;

    private final Jumps jumps = new Jumps();
    private long missed;
    private long known;
    private int row;
    private int files = 1;
    private boolean asked;

    /**
     * The mount lacks the lease at this position. Returns the number of files to ask for, from this
     * one on. The same again for the same position, until {@link #onAsked}.
     */
    public synchronized int onMissed(long position) {
        if (position == missed) {
            return asked ? 1 : files;
        }
        asked = false;
        if (goesOn(position)) {
            row++;
        } else {
            row = 1;
            jumps.onJump();
        }
        files = row <= ALONE ? 1 : Math.min(GROWTH * files, FILES_MAX);
        missed = position;
        known = position;
        return files;
    }

    /**
     * The files up to this position were asked for.
     *
     * @param useful whether the mount may keep the first one
     */
    public synchronized void onAsked(long last, boolean useful) {
        known = Math.max(known, last);
        asked = true;
        if (!useful) {
            row = 0;
            files = 1;
        }
    }

    /**
     * A program comes from a walk through another directory. Unless leases were missed here before,
     * its first miss asks for many.
     */
    public synchronized void onArrived(long position) {
        if (missed == 0) {
            known = position;
            row = ALONE;
            files = ARRIVED_FILES / GROWTH;
            jumps.expect(ARRIVED_FILES);
        }
    }

    /**
     * Whether to ask for all files, because the program uses many of them in another order.
     *
     * @param entries of the directory; 0 when they are not all known
     */
    public synchronized boolean wantsAll(int entries) {
        return jumps.isDue(entries);
    }

    /** Like {@link #wantsAll}, and the caller then asks for them. True once at most. */
    public synchronized boolean takeAll(int entries) {
        return jumps.takeAll(entries);
    }

    /** Whether the lease at this position came together with that of another file. */
    public synchronized boolean gotAhead(long position) {
        return jumps.areAllTaken() || (missed != 0 && position > missed && position <= known);
    }

    /** Whether a miss at this position would ask for many files. */
    public synchronized boolean expects(long position) {
        return row >= ALONE && goesOn(position);
    }

    private boolean goesOn(long position) {
        return position > missed && position - known <= STEP_MAX;
    }
}
