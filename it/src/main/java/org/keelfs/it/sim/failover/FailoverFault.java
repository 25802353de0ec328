package org.keelfs.it.sim.failover;

/** The kinds of fault in a run. The server is most often the leader. */
public enum FailoverFault {
    KILL_SERVER(false),
    KILL_ALL_SERVERS(false),
    STOP_SERVER(false),
    /** Mounts and nodes still reach the server. */
    CUT_SERVER_FROM_PEERS(false),
    CUT_SERVER_FROM_ALL(false),
    /** Another server leads at once, as after a hand-over. */
    ELECTION(false),
    /** No entry is committed. */
    SLOW_DISK(false),
    /** Each sync of one server takes up to 1.5 s. */
    SLOW_LEADER_DISK(false),
    /** No sync of one server ends. It may be deposed meanwhile. */
    HUNG_LEADER_DISK(false),
    KILL_MOUNT(true),
    STOP_MOUNT(true),
    /** A mount reaches no server, and so misses an election. */
    CUT_MOUNT(true),
    /** A server and a mount reach only each other. The server may be stopped for a while. */
    SPLIT(true),
    /** The messages of a server reach one mount only after an election. */
    LATE_MESSAGES(true);

    /** Whether a mount may lose its session by this fault. */
    final boolean hitsMount;

    FailoverFault(boolean hitsMount) {
        this.hitsMount = hitsMount;
    }
}
