package org.keelfs.schema;

import org.keelfs.base.Invariant;

/**
 * Inode numbers reserved for a session, so that it can create files without waiting for the server.
 * A pool has a current range and a spare range. The session uses the numbers in ascending order,
 * each at most once (DESIGN, "Metadata operations"). A number that the session skips is never used.
 *
 * @param next first unused number of the current range
 * @param end exclusive end of the current range
 * @param spare first number of the spare range, which lies above the current one; 0 if there is
 *     none
 * @param spareEnd exclusive end of the spare range; 0 if there is none
 */
public record InodePool(long next, long end, long spare, long spareEnd) {
    /** The pool of a session without reserved numbers. */
    public static final InodePool EMPTY = new InodePool(0, 0, 0, 0);

    /**
     * Size of a range. A session that creates ten thousand files a second uses it up in six
     * seconds, whereas the next range arrives with a server reply within milliseconds.
     */
    public static final int RANGE = 1 << 16;

    public InodePool {
        Invariant.check(
                next <= end && spare <= spareEnd && (spareEnd == 0 || end <= spare),
                "ranges of inode numbers out of order");
    }

    /** The next number, or 0 when the pool is empty. */
    public long first() {
        if (next < end) {
            return next;
        }
        return hasSpare() ? spare : 0;
    }

    public boolean hasSpare() {
        return spare < spareEnd;
    }

    public boolean contains(long number) {
        return (number >= next && number < end) || (number >= spare && number < spareEnd);
    }

    /** The pool after the use of this number, which is then the highest used one. */
    public InodePool after(long number) {
        Invariant.check(contains(number), "inode number %d is not of the pool", number);
        return number < end
                ? new InodePool(number + 1, end, spare, spareEnd)
                : new InodePool(number + 1, spareEnd, 0, 0);
    }

    /** Returns the pool with a spare range, allocating one if it has none. */
    public InodePool refilled(NamespaceTables tables) {
        if (hasSpare()) {
            return this;
        }
        long last = tables.counter(Counter.INODE);
        tables.putCounter(Counter.INODE, last + RANGE);
        long from = last + 1;
        return next < end
                ? new InodePool(next, end, from, from + RANGE)
                : new InodePool(from, from + RANGE, 0, 0);
    }

    /**
     * Merges the new ranges of a pool granted by the server into this pool, as the session knows
     * it. The granted pool may be outdated; new ranges can be recognized because they always lie
     * above older ones.
     */
    public InodePool merged(InodePool granted) {
        long known = Math.max(end, spareEnd);
        InodePool merged = this;
        if (granted.next < granted.end && granted.end > known) {
            merged = merged.with(granted.next, granted.end);
        }
        if (granted.spare < granted.spareEnd && granted.spareEnd > known) {
            merged = merged.with(granted.spare, granted.spareEnd);
        }
        return merged;
    }

    private InodePool with(long from, long to) {
        if (next == end && spare == spareEnd) {
            return new InodePool(from, to, 0, 0);
        }
        if (next == end) {
            return new InodePool(spare, spareEnd, from, to);
        }
        return hasSpare() ? this : new InodePool(next, end, from, to);
    }
}
