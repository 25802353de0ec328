package org.keelfs.rpc;

import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Decides which metadata server a process treats as the leader and sends its calls to. It performs
 * no I/O and reads no clock. Not thread-safe.
 *
 * <p>A leader is not abandoned merely for being unresponsive, because a slow link looks the same.
 * The process switches only to a higher incarnation (leader term) of the same group, or after the
 * leader is lost. It never returns to a lower incarnation, because a deposed leader that was paused
 * may still respond for a moment.
 *
 * @param <S> identifies a server
 */
final class LeaderChoice<S> {
    /** The highest incarnation that was chosen in each group. Only a restore adds a group. */
    private final Map<String, Long> highest = new LinkedHashMap<>();

    private @Nullable S leader;
    private String group = "";
    private long incarnation;

    /**
     * Returns the server that gets the calls, or null if no leader is known and calls must wait.
     */
    public @Nullable S leader() {
        return leader;
    }

    /** Incarnation of the last leader that was chosen, or 0. */
    public long incarnation() {
        return incarnation;
    }

    /**
     * Processes a server's reply to FIND_LEADER, and returns whether this server is now the leader.
     * If so, the caller must close its connections to other servers before it sends a call.
     *
     * @param itsGroup empty for a single server with a local log, whose incarnations are not
     *     ordered
     * @param itsIncarnation 0 if the server accepts no calls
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

    /** Records that the connection to a server broke, or that the server replied NOT_LEADER. */
    public void onLost(S server) {
        if (server.equals(leader)) {
            leader = null;
        }
    }
}
