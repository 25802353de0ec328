package org.keelfs.metadata.gc;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Executor;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.SteppedJob;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Completes, in the background, the removals left by truncations, deletions and ended sessions. The
 * driver takes one step per tick, so that other calls are not delayed. The pending work is recorded
 * in the tables, so a restarted server continues it. Confined to the service's executor.
 */
public final class RemovalDriver {

    /** Rows of one step: some milliseconds of work, five thousand chunks a second. */
    private static final int ROWS_MAX = 512;

    /** Ticks between two searches while there is nothing to remove. */
    private static final int IDLE_TICKS = 10;

    /** Ended sessions in memory. Further ones are found in the tables later. */
    private static final int SESSIONS_MAX = 1_000;

    private static final InodeId START = new InodeId(0);

    private final MetadataLog log;
    private final SteppedJob job;
    private final Deque<SessionId> endedSessions;
    private InodeId after = START;
    private boolean isSessionMissing;
    private int idleTicks;

    public RemovalDriver(MetadataLog log, Executor executor) {
        this.log = log;
        this.job = new SteppedJob(log, executor);
        this.endedSessions = new ArrayDeque<>(log.read(RemovalDriver::endedSessions));
    }

    private static List<SessionId> endedSessions(Tables tables) {
        List<SessionId> ended = new ArrayList<>();
        SessionId id = tables.sessionInUseAfter(new SessionId(0));
        while (id != null) {
            SessionRow row = tables.session(id);
            if (row == null || row.state() != SessionRow.State.OPEN) {
                ended.add(id);
            }
            id = tables.sessionInUseAfter(id);
        }
        return ended;
    }

    /** Schedules the cleanup of the pins and stored replies that the session may have left. */
    public void onSessionEnded(SessionId session) {
        if (endedSessions.size() < SESSIONS_MAX) {
            endedSessions.add(session);
        } else {
            isSessionMissing = true;
        }
    }

    /** Called ten times a second. */
    public void tick() {
        if (job.isStepping()) {
            return;
        }
        if (endedSessions.isEmpty() && isSessionMissing) {
            isSessionMissing = false;
            log.read(RemovalDriver::endedSessions).forEach(this::onSessionEnded);
        }
        SessionId session = endedSessions.peek();
        if (session != null) {
            job.step(
                    new ReleaseSessionTransaction(session),
                    isMoreLeft -> {
                        if (!isMoreLeft) {
                            endedSessions.remove();
                        }
                    });
        } else if (--idleTicks <= 0) {
            removeRows();
        }
    }

    private void removeRows() {
        if (log.read(tables -> tables.usage().hasCarries())) {
            job.step(new PassCarriesTransaction(), _ -> {});
        } else if (log.read(tables -> tables.removalsAfter(after, 1)).isEmpty()) {
            after = START;
            idleTicks = IDLE_TICKS;
        } else {
            job.step(new RemovalTransaction(after, ROWS_MAX), ended -> after = ended);
        }
    }
}
