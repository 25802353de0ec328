package org.keelfs.metadata.raft;

import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServer;
import org.keelfs.metadata.log.replicated.SlowLeaderDetector;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a leader step down if its disk or its network holds up all commits. It feeds the {@link
 * SlowLeaderDetector} with the progress of the followers, and mutes the link to them when the
 * detector says so, so that they elect another leader. Thread-safe.
 */
final class SlowLeaderWatch {
    private static final Logger LOG = LoggerFactory.getLogger(SlowLeaderWatch.class);

    private final RaftMember.Setup setup;
    private final RaftLink link;

    /** Guarded by itself. */
    private final SlowLeaderDetector detector = new SlowLeaderDetector(System.nanoTime());

    SlowLeaderWatch(RaftMember.Setup setup, RaftLink link) {
        this.setup = setup;
        this.link = link;
    }

    /** An entry has been submitted to Raft. */
    void onSent() {
        synchronized (detector) {
            detector.onSent();
        }
    }

    /** That entry has been committed, or has failed. */
    void onEnded() {
        synchronized (detector) {
            detector.onEnded();
        }
    }

    /** Called ten times a second, on a thread that never waits for the disk. */
    void check(RaftServer.Division division, RaftPort port) throws ReflectiveOperationException {
        Collection<RaftPeer> all = division.getRaftConf().getAllPeers();
        List<RaftLink.Heard> followers =
                division.getInfo().isLeader()
                        ? all.stream()
                                .filter(peer -> !peer.getId().equals(division.getId()))
                                .map(peer -> link.heard(peer.getId()))
                                .filter(Objects::nonNull)
                                .toList()
                        : List.of();
        long waiting = followers.stream().filter(this::waitsForLeader).count();
        // Loss on the way to a majority is most likely at this end.
        boolean lossy =
                !followers.isEmpty()
                        && 2
                                        * all.stream()
                                                .filter(
                                                        peer ->
                                                                link.roundTrips(peer.getId())
                                                                        .isLossy(System.nanoTime()))
                                                .count()
                                > all.size();
        boolean unresponsive;
        synchronized (detector) {
            if (lossy) {
                detector.giveWay(System.nanoTime());
            }
            detector.onTick(2 * waiting > all.size(), port.hearsLeader(), System.nanoTime());
            unresponsive = detector.isUnresponsive();
        }
        boolean begins = unresponsive && !link.isUnresponsive();
        link.setSilent(unresponsive);
        int followersMs =
                followers.stream().mapToInt(heard -> heard.state().getSyncMs()).max().orElse(0);
        RaftSettings.allowForSyncs(division, Math.max(setup.syncMs().getAsInt(), followersMs));
        if (begins) {
            LOG.warn(
                    "{} holds up all commits, so another server is to lead",
                    lossy ? "Packet loss" : "The disk of " + setup.dataDir());
        }
    }

    private boolean waitsForLeader(RaftLink.Heard follower) {
        return follower.index() >= link.sentIndex()
                && RaftMember.isRecent(follower)
                && TimeUnit.MILLISECONDS.toNanos(follower.state().getSyncMs())
                        < SlowLeaderDetector.SLOW_NS;
    }
}
