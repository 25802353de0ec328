package org.keelfs.metadata.log;

import org.keelfs.base.FsException;
import org.keelfs.schema.Tables;

/**
 * An atomic change of the tables. The leader runs it once, and the log carries the changed rows.
 * {@link #apply} uses no clock, no randomness and no state in memory, so that a simulation can
 * repeat it.
 *
 * @param <T> the result
 */
public interface Transaction<T> {
    /**
     * Reads and changes the tables at the transaction's place in the log. An {@link FsException}
     * refuses the transaction: nothing changes, and the submitter gets the exception. Any other
     * exception is a bug. It changes nothing either, and the server goes on.
     */
    T apply(Tables tables);

    /** The name of this kind of transaction, for messages. */
    default String kind() {
        return getClass().getSimpleName();
    }
}
