package org.keelfs.metadata.transaction;

import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.CommandResult;

/**
 * Observes the commands of one batch on the leader while they are applied. It must not change any
 * row.
 */
public interface CommandObserver {
    /** An observer that does nothing. */
    CommandObserver NONE = new CommandObserver() {};

    /**
     * Called when a command has run for the first time. Its log record has not been written yet.
     */
    default void onCommand(
            Tables tables,
            SessionPrivileges privileges,
            IssuedCommand issued,
            CommandResult result) {}

    /**
     * Called when the batch has ended.
     *
     * @param written false if any number of the last commands may have had no effect
     */
    default void onEnd(boolean written) {}
}
