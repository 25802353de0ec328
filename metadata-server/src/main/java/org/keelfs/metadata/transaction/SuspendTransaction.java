package org.keelfs.metadata.transaction;

import java.util.List;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Suspensions;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.MessageLimits;

/**
 * Suspends a session ({@link Suspensions#suspend}), and pins the files that its mount may have
 * opened too recently to pin them itself. No lease is broken before this record is durable, so
 * these provisional pins precede any removal. The mount releases them when it resumes.
 *
 * @param maybeOpen the inodes that may be open, the most likely first
 */
public record SuspendTransaction(SessionId session, long epoch, long nowMs, List<InodeId> maybeOpen)
        implements Transaction<Long> {
    @Override
    public Long apply(Tables tables) {
        if (!maybeOpen.isEmpty()
                && tables.session(session) instanceof SessionRow row
                && row.state() == SessionRow.State.OPEN) {
            maybeOpen.stream()
                    .filter(inode -> needsPin(tables, inode))
                    .limit(
                            MessageLimits.PROVISIONAL_PINS_MAX
                                    - tables.provisionalPinsOf(session).size())
                    .forEach(inode -> tables.putProvisionalPin(inode, session));
        }
        return Suspensions.suspend(tables, session, epoch, nowMs);
    }

    private boolean needsPin(Tables tables, InodeId inode) {
        return !inode.isInSnapshot()
                && tables.inode(inode) instanceof InodeRow row
                && row.attributes().isRegular()
                && !tables.isPinned(inode, session);
    }
}
