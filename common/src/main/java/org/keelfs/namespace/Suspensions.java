package org.keelfs.namespace;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.InodeStamps;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Maintains the rows of suspended sessions (docs/design/suspension.md). An unreachable session is
 * suspended so that others can break its leases and locks, and it may resume later. In the
 * meantime, other sessions mark the inodes that they change or lock with the epoch of the newest
 * suspension, so that the returning session can detect conflicts. {@link InodeStamps} says which
 * events set which mark.
 */
public final class Suspensions {
    private Suspensions() {}

    /**
     * Records that the client of this session is able to resume. Returns whether the session is
     * open.
     */
    public static boolean allow(Tables tables, SessionId session) {
        SessionRow row = open(tables, session);
        if (row != null && !row.suspension().allowed()) {
            tables.putSession(row.withSuspension(0, 0));
        }
        return row != null;
    }

    /**
     * Suspends a session. A session that has not finished its resumption keeps its epoch.
     *
     * @param epoch a fresh one
     * @param nowMs milliseconds since 1970
     * @return the epoch of the suspension
     */
    public static long suspend(Tables tables, SessionId session, long epoch, long nowMs) {
        SessionRow row = open(tables, session);
        if (row == null || row.isSuspended()) {
            return row == null ? epoch : row.suspension().epoch();
        }
        tables.putSession(row.withSuspension(epoch, Math.max(1, nowMs)));
        tables.putCounter(Counter.SUSPENDED_AT, epoch);
        return epoch;
    }

    /**
     * Resumes a session. Returns whether it is open.
     *
     * @param late files that other sessions have seen without this session's data. They get a new
     *     version and ctime, because caches and backup tools rely on those
     * @param nowNs nanoseconds since 1970
     */
    public static boolean resume(Tables tables, SessionId session, List<InodeId> late, long nowNs) {
        SessionRow row = open(tables, session);
        if (row == null) {
            return false;
        }
        tables.putSession(row.withSuspension(row.suspension().epoch(), 0));
        onEnded(tables, row);
        for (InodeId id : late) {
            if (tables.inode(id) instanceof InodeRow file) {
                var _ =
                        InodeEdit.of(file)
                                .attributesChanged(Math.max(nowNs, file.attributes().ctimeNs()))
                                .put(tables);
            }
        }
        return true;
    }

    /**
     * Called after a session's row was replaced or deleted. Stops the marking of inodes once no
     * session is suspended.
     */
    public static void onEnded(Tables tables, SessionRow before) {
        if (before.isSuspended() && tables.sessions().stream().noneMatch(SessionRow::isSuspended)) {
            tables.putCounter(Counter.SUSPENDED_AT, 0);
        }
    }

    /**
     * Marks an inode with the suspension epoch, without changing its version. Returns its current
     * row.
     *
     * @param contents whether to set {@link InodeStamps#writtenAt} too
     */
    public static InodeRow stamp(NamespaceTables tables, InodeRow row, boolean contents) {
        long present = contents ? row.stamps().writtenAt() : row.stamps().touchedAt();
        return present < tables.counter(Counter.SUSPENDED_AT)
                ? InodeEdit.of(row).stamp(tables, contents).putUnseen(tables)
                : row;
    }

    /** Whether an inode was changed, locked or removed since the suspension with this epoch. */
    public static boolean isChanged(NamespaceTables tables, InodeId id, long epoch) {
        return !(tables.inode(id) instanceof InodeRow row) || row.stamps().touchedAt() >= epoch;
    }

    /**
     * Whether a file was written, locked exclusively or removed since the suspension with this
     * epoch.
     */
    public static boolean isWritten(NamespaceTables tables, InodeId id, long epoch) {
        return !(tables.inode(id) instanceof InodeRow row) || row.stamps().writtenAt() >= epoch;
    }

    /** Marks an inode that a session is about to lock. */
    public static void stampLock(NamespaceTables tables, InodeRow row, boolean exclusive) {
        if (!isLocked(tables, row.id(), tables.counter(Counter.SUSPENDED_AT), exclusive)) {
            var _ = InodeEdit.of(row).stampLock(tables, exclusive).putUnseen(tables);
        }
    }

    /**
     * Whether a file may have been locked since the suspension with this epoch. That cannot be
     * ruled out once its row is gone, so a mount pins the files whose locks it relies on.
     *
     * @param exclusively whether only exclusive locks count
     */
    public static boolean isLocked(
            NamespaceTables tables, InodeId id, long epoch, boolean exclusively) {
        return !(tables.inode(id) instanceof InodeRow row)
                || (exclusively ? row.stamps().lockedExclusivelyAt() : row.stamps().lockedAt())
                        >= epoch;
    }

    private static @Nullable SessionRow open(Tables tables, SessionId session) {
        SessionRow row = tables.session(session);
        return row != null && row.state() == SessionRow.State.OPEN ? row : null;
    }
}
