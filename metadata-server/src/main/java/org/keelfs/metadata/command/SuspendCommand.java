package org.keelfs.metadata.command;

import org.keelfs.metadata.log.MetadataCommand;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Suspensions;
import org.keelfs.schema.Tables;

/** {@link Suspensions#suspend}. */
public record SuspendCommand(SessionId session, long epoch, long nowMs)
        implements MetadataCommand<Long> {
    @Override
    public Long apply(Tables tables) {
        return Suspensions.suspend(tables, session, epoch, nowMs);
    }
}
