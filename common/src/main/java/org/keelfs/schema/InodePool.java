package org.keelfs.schema;

import org.keelfs.base.Invariant;

/**
 * Inode numbers reserved for a session, so that it can create files before the server knows them.
 * There are two ranges. The session uses the numbers in ascending order, each at most once (DESIGN,
 * "Metadata operations"). A number that the session skips is never used.
 *
 * @param next first unused number of the present range
 * @param end behind its last number
 * @param spare first number of the next range, which lies above; both 0 for none
 * @param spareEnd behind its last number
 */
public record InodePool(long next, long end, long spare, long spareEnd) {
    /** The pool of a session without reserved numbers. */
    public static final InodePool EMPTY = new InodePool(0, 0, 0, 0);

    /**
     * Numbers of a range. A session that makes ten thousand files a second uses them up in six
     * seconds. The next range comes with an answer of the server, within milliseconds.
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
        return spare < spareEnd ? spare : 0;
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

    /** The pool with a spare range. Draws one if there was none. */
    public InodePool refilled(NamespaceTables tables) {
        if (spare < spareEnd) {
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
     * This pool, as its session knows it, with new ranges from a granted pool. The granted pool may
     * be older: new ranges always lie above older ones.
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
        return spare < spareEnd ? this : new InodePool(next, end, from, to);
    }
}
