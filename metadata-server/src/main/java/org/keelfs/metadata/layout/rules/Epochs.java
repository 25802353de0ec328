package org.keelfs.metadata.layout.rules;

import java.util.function.LongSupplier;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/**
 * Allocates epoch numbers. Every epoch is greater than all earlier ones, including those from
 * before a restart. Numbers are reserved durably in large ranges, so that an allocation rarely
 * waits for the disk. Confined to its driver.
 */
public final class Epochs {
    /**
     * Number of epochs in a range. The server waits for the disk once in a million allocations, and
     * can start 2^44 times before the numbers run out.
     */
    private static final long RANGE = 1 << 20;

    private final LongSupplier reservation;
    private final long first;
    private long next;
    private long end;

    /**
     * @param reservation records {@link #reserve}, and returns its result when the record is synced
     */
    public Epochs(LongSupplier reservation) {
        this.reservation = reservation;
        beginRange();
        this.first = next;
    }

    /** Reserves the next range in the tables. Returns its first epoch. */
    public static long reserve(Tables tables) {
        long last = tables.counter(Counter.EPOCH);
        tables.putCounter(Counter.EPOCH, last + RANGE);
        return last + 1;
    }

    private void beginRange() {
        next = reservation.getAsLong();
        end = next + RANGE;
    }

    /** Gives up the rest of the present range, after the counter in the tables was raised. */
    public void skipRange() {
        beginRange();
    }

    /** The next epoch. */
    public long draw() {
        if (next == end) {
            beginRange();
        }
        return next++;
    }

    /** The first epoch since the restart. */
    public long first() {
        return first;
    }

    /** The last epoch that was allocated. */
    public long last() {
        return next - 1;
    }
}
