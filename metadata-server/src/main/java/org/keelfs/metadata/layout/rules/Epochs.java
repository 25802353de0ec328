package org.keelfs.metadata.layout.rules;

import java.util.function.LongSupplier;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/**
 * Draws epochs. Every epoch is greater than all before it, also than those before a restart.
 * Confined to its driver.
 */
public final class Epochs {
    /**
     * Epochs of a range. The server waits for the disk once in a million draws, and can start 2^44
     * times before the numbers end.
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

    /** The last epoch that was drawn. */
    public long last() {
        return next - 1;
    }
}
