package org.keelfs.it.history;

import java.time.Duration;
import java.util.SplittableRandom;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.MetadataServers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Faults of the leading metadata server, one at a time. */
final class LeaderFaults {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderFaults.class);

    static final int KINDS = 3;

    private final Cluster cluster;
    private final SplittableRandom random;
    private final HistoryRun run;

    LeaderFaults(Cluster cluster, long seed, HistoryRun run) {
        this.cluster = cluster;
        this.random = new SplittableRandom(seed);
        this.run = run;
    }

    /**
     * Kills, stops and cuts off the leader in turn, until the programs have ended. Each fault lasts
     * until another server leads, and then a little longer.
     *
     * @return the number of failovers
     */
    int untilTheEnd() throws InterruptedException {
        MetadataServers servers = cluster.servers();
        int first = random.nextInt(KINDS);
        int failovers = 0;
        while (!run.awaitEnd(Duration.ofMillis(500 + random.nextInt(2500)))) {
            String leader = servers.leader();
            switch ((first + failovers) % KINDS) {
                case 0 -> {
                    cluster.kill9(leader);
                    awaitFailover(leader, "killed");
                    servers.start(leader);
                }
                case 1 -> {
                    cluster.pause(leader);
                    awaitFailover(leader, "stopped");
                    cluster.resume(leader);
                }
                default -> {
                    servers.setCutOff(leader, true);
                    awaitFailover(leader, "cut off");
                    servers.setCutOff(leader, false);
                }
            }
            failovers++;
            servers.awaitCaughtUp();
        }
        return failovers;
    }

    private void awaitFailover(String old, String how) throws InterruptedException {
        LOG.info("{} is {}", old, how);
        LOG.info("{} leads", cluster.servers().leaderAfter(old));
        boolean _ = run.awaitEnd(Duration.ofMillis(random.nextInt(3000)));
    }
}
