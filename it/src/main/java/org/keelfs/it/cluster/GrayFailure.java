package org.keelfs.it.cluster;

/** The ways in which a server is degraded, but not dead (Huang et al., "Gray Failure", 2017). */
public enum GrayFailure {
    SYNCS_OF_200_MS(200, 0),
    SYNCS_OF_1200_MS(1_200, 0),
    HUNG_SYNCS(SlowDisks.FOR_EVER_MS, 0),
    HUNG_READS(0, SlowDisks.FOR_EVER_MS),
    /** Drops a third of the packets in each direction. Needs separate servers, and nft(8). */
    PACKET_LOSS(0, 0);

    private final int syncMs;
    private final int readMs;

    GrayFailure(int syncMs, int readMs) {
        this.syncMs = syncMs;
        this.readMs = readMs;
    }

    /** Runs the work while a part has this failure. The cluster needs {@link SlowDisks#install}. */
    public void during(Cluster cluster, String part, Runnable work) {
        set(cluster, part, true);
        try {
            work.run();
        } finally {
            set(cluster, part, false);
        }
    }

    private void set(Cluster cluster, String part, boolean on) {
        if (this == PACKET_LOSS) {
            cluster.servers().setLossy(part, on);
        } else {
            new SlowDisks(cluster).delay(part, on ? syncMs : 0, on ? readMs : 0);
        }
    }
}
