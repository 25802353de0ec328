package org.keelfs.metadata.log;

import org.keelfs.base.FsException;
import org.keelfs.schema.Tables;

/**
 * One record of the metadata log: a deterministic change of the tables, all or nothing.
 * Implementations are records of values. {@link #apply} uses no clock, no randomness and no state
 * in memory, so that a replicated log can carry the command.
 *
 * @param <T> the answer
 */
public interface MetadataCommand<T> {
    /**
     * Reads and changes the tables at the command's place in the log. An {@link FsException}
     * refuses the command: nothing changes, and the submitter gets the exception. Any other
     * exception is a bug. It changes nothing either, and the server goes on.
     */
    T apply(Tables tables);

    /** Name of the kind, for messages and for the tag of a replicated log. */
    default String kind() {
        return getClass().getSimpleName();
    }
}
