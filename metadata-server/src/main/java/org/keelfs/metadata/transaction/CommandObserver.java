package org.keelfs.metadata.transaction;

import org.keelfs.model.SessionRights;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.CommandResult;

/** Sees the commands of one batch on the leader, while they are applied. Changes no row. */
public interface CommandObserver {
    /** Sees nothing. */
    CommandObserver NONE = new CommandObserver() {};

    /** A command has run for the first time. Its record is not written yet. */
    default void onCommand(
            Tables tables, SessionRights rights, IssuedCommand issued, CommandResult result) {}

    /**
     * The batch has ended.
     *
     * @param written false: any number of the last commands have no effect
     */
    default void onEnd(boolean written) {}
}
