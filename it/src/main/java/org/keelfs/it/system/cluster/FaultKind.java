package org.keelfs.it.system.cluster;

/** The faults that {@link FaultInjector} can inject into a host. */
public enum FaultKind {
    /** SIGKILL for the daemon, which is restarted at the end of the fault. */
    KILL,

    /** The host loses unsynced writes, and tells its peers nothing until it has booted again. */
    POWER_CUT,

    /** SIGSTOP for the daemon. */
    PAUSE,

    /** No packet reaches or leaves the host. */
    ISOLATE,

    /** No packet reaches the host, or none leaves it. */
    ONE_WAY,

    /** The host cannot talk to any metadata server, but to all other hosts. */
    CUT_FROM_SERVERS,

    /** A mount cannot talk to any storage node, or a node to any mount. */
    CUT_DATA_PATH,

    /** A mount and the leader can talk only to each other. */
    SPLIT,

    /** One in ten packets from and to the host is lost. */
    PACKET_LOSS,

    /** Some of the host's connections are reset. */
    RESET,

    /** Each sync takes between 20 ms and 3 s longer. */
    SLOW_DISK,

    /** No sync completes. */
    HUNG_DISK,

    /** Another application takes all or nearly all of the free space. */
    FULL_DISK,

    /** The wall clock is set forward or back by up to 10 minutes. */
    CLOCK_STEP;

    /** Whether the host may become unresponsive to its peers. */
    boolean silences() {
        return compareTo(SPLIT) <= 0;
    }

    /** Whether the daemon keeps running, but cannot reach some of its peers. */
    boolean partitions() {
        return silences() && compareTo(ISOLATE) >= 0;
    }

    boolean hitsDisk() {
        return this == SLOW_DISK || this == HUNG_DISK || this == FULL_DISK;
    }

    boolean kills() {
        return this == KILL || this == POWER_CUT;
    }
}
