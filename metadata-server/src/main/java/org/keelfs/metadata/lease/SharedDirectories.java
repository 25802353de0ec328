package org.keelfs.metadata.lease;

import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Clock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Decides which directories are <em>shared</em>: so many mounts take turns in them that it is
 * faster to serve each call at the server than to pass a lease around (docs/design/sharing.md). A
 * <em>turn</em> begins when a session uses a directory that another session has changed. This is a
 * heuristic, and a wrong guess costs only performance. Confined to the service's executor.
 */
public final class SharedDirectories {
    /** After this many short turns in a row, a directory is shared. */
    static final int TURNS = 4;

    /** A turn in which one session makes this many calls would have been worth a lease. */
    static final int LONG_TURN_CALLS = 16;

    /** So would a turn that lasts this long. */
    static final long LONG_TURN_NS = 1_000_000_000L;

    /** Directories that are watched, at about 200 bytes each. */
    private static final int WATCHED_MAX = 10_000;

    private static final class Turns {
        /** The calls of each session in the current turn. */
        final Map<SessionId, Integer> calls = new HashMap<>();

        /** The session that has changed the directory in the current turn. */
        @Nullable SessionId changer;

        int shortTurns;
        long beganNs;

        Turns(long nowNs) {
            beganNs = nowNs;
        }

        void onCall(SessionId session, long nowNs) {
            if (nowNs - beganNs > LONG_TURN_NS) {
                shortTurns = 0;
            }
            if (changer != null && !changer.equals(session)) {
                shortTurns = Math.min(shortTurns + 1, TURNS);
                beganNs = nowNs;
                changer = null;
                calls.clear();
            }
            if (shortTurns > 0 && calls.merge(session, 1, Integer::sum) >= LONG_TURN_CALLS) {
                shortTurns = 0;
            }
        }
    }

    private final Map<InodeId, Turns> watched = BoundedMap.lru(WATCHED_MAX);
    private final Clock clock;

    SharedDirectories(Clock clock) {
        this.clock = clock;
    }

    /**
     * Counts a call that reads an inode or asks for its lease, and returns whether the inode is a
     * shared directory.
     */
    public boolean onUse(SessionId session, InodeId inode) {
        Turns turns = watched.get(inode);
        if (turns == null) {
            return false;
        }
        long nowNs = clock.nanoTime();
        turns.onCall(session, nowNs);
        return turns.shortTurns == TURNS;
    }

    /** Counts a command that changes an entry of the directory. */
    public void onChange(SessionId session, InodeId directory) {
        long nowNs = clock.nanoTime();
        Turns turns = watched.computeIfAbsent(directory, _ -> new Turns(nowNs));
        turns.onCall(session, nowNs);
        turns.changer = session;
    }
}
