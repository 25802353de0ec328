package org.keelfs.rpc;

import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Decides which metadata server gets the calls of a process. Pure: no I/O and no clock. Not
 * thread-safe.
 *
 * <p>Silence is no reason to leave a leader, because a slow link is silent too. The process leaves
 * its leader for a higher incarnation of the same group, or after the leader is lost. It never
 * returns to a lower incarnation: a leader that was stopped may still answer for a moment.
 *
 * @param <S> names a server
 */
public final class LeaderChoice<S> {
    /** The highest incarnation that was chosen in each group. Only a restore adds a group. */
    private final Map<String, Long> highest = new LinkedHashMap<>();

    private @Nullable S leader;
    private String group = "";
    private long incarnation;

    /** The server that gets the calls. Null: none is known, and calls wait. */
    public @Nullable S leader() {
        return leader;
    }

    /** Incarnation of the last leader that was chosen, or 0. */
    public long incarnation() {
        return incarnation;
    }

    /**
     * Takes a server's answer to FIND_LEADER. Returns whether this server is the leader now. The
     * caller must then close its connections to other servers, before it sends a call.
     *
     * @param itsGroup empty: one server with a local log, whose incarnations have no order
     * @param itsIncarnation 0: the server takes no calls
     */
    public boolean onAnswer(S server, String itsGroup, long itsIncarnation) {
        if (itsIncarnation == 0 || isSuperseded(itsGroup, itsIncarnation)) {
            onLost(server);
            return false;
        }
        boolean higher = !group.isEmpty() && itsGroup.equals(group) && itsIncarnation > incarnation;
        if (leader != null && !leader.equals(server) && !higher) {
            return false;
        }
        leader = server;
        group = itsGroup;
        incarnation = itsIncarnation;
        if (!itsGroup.isEmpty()) {
            highest.put(itsGroup, itsIncarnation);
        }
        return true;
    }

    /** Whether a later leader of this group was chosen before. */
    private boolean isSuperseded(String itsGroup, long itsIncarnation) {
        return itsIncarnation < highest.getOrDefault(itsGroup, 0L);
    }

    /** The connection to a server broke, or the server said NOT_LEADER. */
    public void onLost(S server) {
        if (server.equals(leader)) {
            leader = null;
        }
    }
}
