package org.keelfs.metadata.gc;

import org.keelfs.metadata.command.EndSessionCommand;
import org.keelfs.metadata.log.MetadataCommand;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Orphans;
import org.keelfs.schema.Tables;

/** Deletes some pins and answers of an ended session. Returns whether more are left. */
public record ReleaseSessionCommand(SessionId session) implements MetadataCommand<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        int limit = EndSessionCommand.ROWS_MAX;
        boolean answers = tables.deleteReplies(session, 0, Long.MAX_VALUE, limit);
        boolean pins = Orphans.releasePins(tables, session, limit);
        return answers || pins;
    }
}
