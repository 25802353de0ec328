package org.keelfs.namespace;

import org.keelfs.model.SessionId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Records evicted sessions, and determines which chunks they could still access (rule R11). Such a
 * chunk has to be fenced before it is dropped.
 *
 * <p>The latest {@link #ROWS_MAX} evicted sessions have a row each. For older ones only the highest
 * session number is kept, and every session up to it that is not open is treated as evicted. As a
 * result, a chunk may be fenced once more than necessary.
 */
public final class Evicted {
    /** Rows of evicted sessions. Each has some 100 bytes, and every eviction reads all of them. */
    public static final int ROWS_MAX = 256;

    private Evicted() {}

    /** Evicts a session that is on record as open. */
    public static void evict(Tables tables, SessionRow row) {
        tables.putSession(row.withState(SessionRow.State.EVICTED));
        Suspensions.onEnded(tables, row);
        int evicted = 0;
        SessionRow oldest = null;
        for (SessionRow other : tables.sessions()) {
            if (other.state() == SessionRow.State.EVICTED) {
                evicted++;
                boolean older = oldest == null || other.id().value() < oldest.id().value();
                oldest = older ? other : oldest;
            }
        }
        if (evicted > ROWS_MAX && oldest != null) {
            long floor = Math.max(tables.counter(Counter.EVICTED_FLOOR), oldest.id().value());
            tables.putCounter(Counter.EVICTED_FLOOR, floor);
            tables.deleteSession(oldest.id());
        }
    }

    /** Whether any session was ever evicted or suspended. */
    public static boolean isAny(Tables tables) {
        return tables.counter(Counter.EVICTED_FLOOR) > 0
                || tables.sessions().stream()
                        .anyMatch(
                                row ->
                                        row.state() == SessionRow.State.EVICTED
                                                || row.suspension().epoch() != 0);
    }

    /**
     * Returns whether an evicted session could still access a chunk. The epochs from before a
     * session was suspended are treated like those of an evicted session, even after it has
     * resumed.
     */
    public static boolean couldReach(NamespaceTables tables, ChunkRow chunk) {
        if (chunk.isShared()) {
            return true; // The row does not name the sessions of this epoch.
        }
        if (chunk.exposed() || chunk.lastWriter() == 0) {
            return chunk.exposed();
        }
        SessionRow writer = tables.session(new SessionId(chunk.lastWriter()));
        return writer == null
                ? chunk.lastWriter() <= tables.counter(Counter.EVICTED_FLOOR)
                : writer.state() == SessionRow.State.EVICTED
                        || chunk.epoch() < writer.suspension().epoch();
    }
}
