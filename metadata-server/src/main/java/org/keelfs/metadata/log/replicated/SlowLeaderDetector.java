package org.keelfs.metadata.log.replicated;

/**
 * Decides when a leader that slows down its group should step down. It steps down by going silent,
 * that is, by sending no Raft requests and accepting no calls, so that the others elect a new
 * leader. A regular leadership transfer would need the disk, whereas Raft tolerates lost messages.
 * A leader stays if its followers are slow too. Confined to its driver's lock.
 */
public final class SlowLeaderDetector {
    /** A commit is slow if it waits this long for the leader alone. */
    public static final long SLOW_NS = 500_000_000L;

    /**
     * Number of consecutive slow commits after which the leader steps down. A single one may just
     * hit a busy moment.
     */
    private static final int SLOW_COMMITS_MAX = 3;

    /** The longest wait of one commit for the leader alone. */
    private static final long STALL_NS = 2_000_000_000L;

    /**
     * The longest wait for the leader alone before an entry is sent. It is more generous, because a
     * long command causes such a delay too, not only a hung read.
     */
    private static final long IDLE_STALL_NS = 3_000_000_000L;

    /**
     * A longer gap between two ticks is a pause of the whole process, and the excess is ignored.
     */
    private static final long TICK_NS_MAX = 250_000_000L;

    /** Time after which a server that stepped down may be a candidate again. */
    private static final long LIVENESS_TIMEOUT_NS = 60_000_000_000L;

    /** A server that stepped down rejoins if the others have had no leader for this long. */
    private static final long LEADERLESS_NS = 5_000_000_000L;

    /**
     * Replaces {@link #LEADERLESS_NS} after a successor has failed too, because all other servers
     * may have stepped down.
     */
    private static final long LEADERLESS_AGAIN_NS = 1_000_000_000L;

    /**
     * A server that had to rejoin does not step down again for this long, because slow calls are
     * better than none.
     */
    private static final long NEEDED_NS = 30_000_000_000L;

    private long tickedNs;
    private long waitedNs;
    private boolean committing;
    private int slowCommits;
    private boolean unresponsive;

    /**
     * While silent, when the silence ends. Otherwise, the earliest time at which the next may
     * begin.
     */
    private long untilNs;

    private long leaderlessNs;

    /** Whether another server has led during this silence. */
    private boolean succeeded;

    public SlowLeaderDetector(long nowNs) {
        tickedNs = nowNs;
        untilNs = nowNs;
    }

    /** Whether the server has stepped down, and so must send no Raft request and accept no call. */
    public final boolean isUnresponsive() {
        return unresponsive;
    }

    /** The leader has given an entry to Raft. */
    public final void onSent() {
        committing = true;
        waitedNs = 0;
    }

    /** The entry is applied, or has failed. */
    public final void onEnded() {
        slowCommits = waitedNs >= SLOW_NS ? slowCommits + 1 : 0;
        committing = false;
        waitedNs = 0;
    }

    /**
     * Updates the detector. Call it about ten times a second.
     *
     * @param followersWait whether this server leads, and followers with fast disks that form a
     *     majority by themselves have everything that it has sent
     * @param anotherLeads whether another server has just sent entries or a heartbeat
     */
    public final void onTick(boolean followersWait, boolean anotherLeads, long nowNs) {
        long passedNs = Math.min(nowNs - tickedNs, TICK_NS_MAX);
        tickedNs = nowNs;
        waitedNs = followersWait && !unresponsive ? waitedNs + passedNs : 0;
        leaderlessNs = unresponsive && !anotherLeads ? leaderlessNs + passedNs : 0;
        succeeded = unresponsive && (succeeded || anotherLeads);
        if (unresponsive && endsSilence(nowNs)) {
            unresponsive = false;
            untilNs = nowNs + (leaderlessNs >= LEADERLESS_NS ? NEEDED_NS : 0);
        } else if (isAtFault()) {
            giveWay(nowNs);
        }
    }

    /**
     * Steps down because this leader is at fault, for example because its own link loses many
     * packets.
     */
    public final void giveWay(long nowNs) {
        if (!unresponsive && nowNs - untilNs >= 0) {
            unresponsive = true;
            slowCommits = 0;
            untilNs = nowNs + LIVENESS_TIMEOUT_NS;
        }
    }

    private boolean isAtFault() {
        if (!committing) {
            return waitedNs >= IDLE_STALL_NS;
        }
        return waitedNs >= (slowCommits + 1 >= SLOW_COMMITS_MAX ? SLOW_NS : STALL_NS);
    }

    /** Whether a server that stepped down takes part again. */
    private boolean endsSilence(long nowNs) {
        return leaderlessNs >= (succeeded ? LEADERLESS_AGAIN_NS : LEADERLESS_NS)
                || nowNs - untilNs >= 0;
    }
}
