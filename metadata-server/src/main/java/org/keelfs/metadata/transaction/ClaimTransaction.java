package org.keelfs.metadata.transaction;

import java.util.Arrays;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.SessionId;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.CommandResult;

/**
 * Lets only one copy of a spool continue its session (docs/design/restart.md). The claim uses up
 * the session's next sequence number, with the token as its stored reply. A repeated claim thus
 * succeeds, and one with another token fails.
 */
public record ClaimTransaction(SessionId session, long sequence, long token)
        implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        if (!(tables.session(session) instanceof SessionRow row)
                || row.state() != SessionRow.State.OPEN
                || sequence > Long.MAX_VALUE / 2) {
            return false;
        }
        // It has the form of a result, in case a client sends a command with this number.
        byte[] reply = CommandResult.newBuilder().setEntryPosition(token).build().toByteArray();
        if (sequence <= row.answeredSequence()) {
            return Arrays.equals(reply, tables.reply(session, sequence));
        }
        tables.putReply(session, sequence, reply);
        tables.putSession(row.withSequences(sequence, row.acknowledgedSequence()));
        return true;
    }
}
