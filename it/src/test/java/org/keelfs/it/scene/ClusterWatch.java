package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.List;
import java.util.function.Predicate;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.report.ClusterHealth;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/** Waits for states of the cluster, as {@code keelfs status} shows them. */
record ClusterWatch(Simulation run) {
    private static final long LIMIT_NS = 180 * S;

    /** The leader hears from each follower several times in this time. */
    private static final long UNRESPONSIVE_MS = 1_000;

    /** Asks only once a second, because a new connection for each question costs much CPU time. */
    void await(String what, Predicate<StatusReply> condition) {
        long endNs = VirtualTime.now() + LIMIT_NS;
        for (StatusReply status = run.cluster().status();
                !condition.test(status);
                status = run.cluster().status()) {
            StatusReply last = status;
            assertTrue(VirtualTime.now() < endNs, () -> "waited in vain for " + what + ": " + last);
            VirtualTime.sleep(S);
        }
    }

    void awaitHealthy() {
        await("a healthy cluster", status -> new ClusterHealth(status).isHealthy());
    }

    /** Waits until all chunks have all their replicas, with the latest writes. */
    void awaitReplicated() {
        await("all replicas", status -> new ClusterHealth(status).isReplicated());
    }

    /** Waits until the leader hears all metadata servers, and none of them lags. */
    void awaitMembersCaughtUp() {
        await(
                "all members to catch up",
                status -> status.getMembersList().stream().allMatch(ClusterWatch::hasCaughtUp));
    }

    private static boolean hasCaughtUp(MemberStatus member) {
        return member.getSilentMs() < UNRESPONSIVE_MS && member.getLagEntries() == 0;
    }

    /** Waits until another metadata server than this one leads, and returns it. */
    ServerHost awaitLeaderAfter(ServerHost old) {
        assertTrue(
                VirtualTime.await(LIMIT_NS, () -> !run.cluster().leader().equals(old)),
                () -> "no leader after " + old);
        return run.cluster().leader();
    }

    /** Waits until all stores of a storage node satisfy a condition. */
    void awaitNode(ServerHost node, String what, Predicate<NodeStatus> condition) {
        await(
                node + " to be " + what,
                status ->
                        status.getNodesList().stream()
                                .filter(each -> each.getName().equals(node.toString()))
                                .allMatch(condition));
    }

    /** Fails if a call has taken longer since the last check. Waits for file locks do not count. */
    void assertLongestCall(long limitNs) {
        long longestNs = run.journal().takeLongestCallNs();
        run.journal().add("the longest call took " + longestNs / MS + " ms");
        assertTrue(longestNs <= limitNs, () -> "a call took " + longestNs / MS + " ms");
    }

    /** Fails if a mount has been suspended or evicted. */
    void assertNoSessionEnded() {
        for (String text : List.of("is suspended: ", "was suspended", "is gone: caches")) {
            assertEquals(0, run.journal().count(text), text);
        }
    }
}
