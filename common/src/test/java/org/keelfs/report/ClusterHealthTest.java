package org.keelfs.report;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.MountStatus;
import org.keelfs.wire.proto.MetadataProto.NodeState;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.ShortChunks;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

final class ClusterHealthTest {
    private final StatusReply.Builder status =
            StatusReply.newBuilder().setCounted(true).setChunks(90_000);

    private ClusterHealth health() {
        return new ClusterHealth(status.build());
    }

    private void miss(int left, int of, long chunks) {
        status.addShortChunks(ShortChunks.newBuilder().setLeft(left).setOf(of).setChunks(chunks));
    }

    @Test
    void isHealthyWhenAllChunksAreCountedAndNoneMissesAReplica() {
        assertEquals("healthy: all 90,000 chunks have all of their replicas", health().summary());
        assertTrue(health().isHealthy());
        status.setCounted(false);
        assertFalse(health().isHealthy(), "nobody knows yet");
    }

    /** Administrators restart the next node when the cluster is healthy again. */
    @Test
    void isNotHealthyWhileANodeThatWasAwayMayHaveOldVersions() {
        status.addNodes(NodeStatus.newBuilder().setNode(2).setName("n2").setCatchingUp(true));
        assertFalse(health().isHealthy());
        assertEquals(
                "n2 may have missed writes to some of the 90,000 chunks, and the"
                        + " replicas are being compared",
                health().summary());
        status.setChunks(0);
        assertTrue(health().isHealthy());
    }

    @Test
    void aLostRackTakesFourLinesAndHidesNoOtherProblem() {
        for (int i = 1; i <= 120; i++) {
            status.addNodesBuilder()
                    .setNode(i)
                    .setName("n" + i)
                    .setState(i <= 40 ? NodeState.SILENT : NodeState.UP)
                    .setDiskErrors(i / 120);
        }
        assertEquals(
                List.of(
                        "37 more nodes are down: see keelfs node list",
                        "n120 had 1 disk error: look at its disk"),
                health().attention().stream().skip(3).toList());
    }

    @Test
    void aLostRackIsNoLackOfSpace() {
        for (int i = 1; i <= 16; i++) {
            status.addNodesBuilder()
                    .setNode(i)
                    .setAlive(i > 8)
                    .setState(i > 8 ? NodeState.UP : NodeState.SILENT)
                    .setTotalBytes(100)
                    .setFreeBytes(30);
        }
        status.setUsedBytes(16 * 70).setFreeBytes(8 * 30);
        assertFalse(keys().contains("space:80"));
        status.setFreeBytes(8 * 15);
        assertTrue(keys().contains("space:80"));
    }

    private MemberStatus.Builder member(String name) {
        return status.addMembersBuilder().setMember(MetadataMember.newBuilder().setName(name));
    }

    @Test
    void oneMetadataServerIsTooFewForThreeHostsUnlessItWasChosen() {
        member("metadata1");
        for (int i = 1; i <= 3; i++) {
            status.addNodesBuilder().setNode(i).setHostname("host" + i).setHost("127.0.0.1");
        }
        assertEquals(List.of(), keys(), "a local cluster");
        status.getNodesBuilder(1).setHost("10.0.0.2");
        assertTrue(MembersReport.wantsServer(status.build()));
        status.getNodesBuilder(2).setHost("10.0.0.3");
        assertEquals(List.of("members-single"), keys());
        assertFalse(MembersReport.wantsServer(status.build()), "two would be worse than one");
        status.setSingleMetadata(true);
        assertEquals(List.of(), keys());
        assertEquals(1, MembersReport.lines(status.build()).size());
    }

    private List<String> keys() {
        return health().concerns().stream().map(each -> each.key()).toList();
    }

    @Test
    void warnsOfTwoMetadataServersAndOfSilentSlowAndFullOnes() {
        member("a").setLeader(true);
        assertEquals(List.of(), keys());
        var second = member("b").setSilentMs(500).setLagEntries(3);
        assertEquals(List.of("members-even"), keys());
        var third = member("c");
        assertEquals(List.of(), keys());

        second.setSilentMs(4_000).setLagEntries(9_000);
        third.setLagEntries(9_000).setDiskFull(true);

        assertEquals(List.of("member-silent:b", "member-behind:c", "member-full:c"), keys());
    }

    @Test
    void saysHowManyReplicasAreMissingAndWhenThatIsOver() {
        miss(2, 3, 412);
        assertTrue(health().summary().endsWith("have 2 of 3 replicas, healing has not begun"));
        status.setHealingMs(10_000).setHealedChunks(20).setHealedBytes(1_800L << 20);
        assertEquals(
                "412 of 90,000 chunks have 2 of 3 replicas, healing at 180.0 MiB/s, done in about"
                        + " 3 min",
                health().summary());
        status.setHealingNeeds("one more node on another host is needed");
        assertTrue(
                health().summary().endsWith("replicas, one more node on another host is needed"));
        status.setHealingPaused(true);
        assertTrue(health().summary().contains("replicas, healing is paused"));
        assertFalse(health().isHealthy());
    }

    @Test
    void isNotHealthyWhileSomethingNeedsAPerson() {
        var node = NodeStatus.newBuilder().setNode(4).setName("n4").setDiskErrors(12);
        status.addNodes(node.setDiskFailing(true));
        assertFalse(health().isHealthy());
        assertTrue(health().summary().startsWith("n4 has a bad disk"));
        status.setHealingPaused(true);
        assertTrue(health().summary().endsWith("(and 1 more problem)"));
    }

    @Test
    void isNotHealthyWhileADrainCannotEnd() {
        status.setHealingNeeds("one more node is needed");
        assertEquals("chunks cannot move: one more node is needed", health().summary());
    }

    @Test
    void whatIsNotHealthyIsAlerted() {
        status.addNodes(NodeStatus.newBuilder().setNode(2).setName("n2").setCatchingUp(true));
        assertEquals(List.of("replicas"), health().concerns().stream().map(Concern::key).toList());
    }

    @Test
    void namesWhatNeedsAPerson() {
        var node = NodeStatus.newBuilder().setNode(4).setName("n4").setTotalBytes(100);
        status.addNodes(node.setFreeBytes(10)).addNodes(node.setFreeBytes(9));
        status.addNodes(node.setFreeBytes(50).setDiskFailing(true).setDiskErrors(12));
        status.setSharedRackChunks(7);
        status.addNodes(
                node.setDiskFailing(false)
                        .setDiskErrors(0)
                        .setState(NodeState.SILENT)
                        .setSilentMs(200_000));
        assertEquals(
                List.of(
                        "n4 is almost full: add a node or a disk",
                        "n4 has a bad disk, which returned 12 errors: replace it when the"
                                + " node is empty",
                        "n4 has been down for 3 min: start it, or replace its disk",
                        "7 chunks have several replicas in one rack: they move when others have"
                                + " space"),
                health().attention());
    }

    @Test
    void aReplacedDiskNeedsNoReplacement() {
        status.addNodes(NodeStatus.newBuilder().setNode(4).setName("a").setState(NodeState.SILENT));
        status.addNodes(NodeStatus.newBuilder().setNode(5).setName("a").setAlive(true));
        assertTrue(health().attention().getFirst().endsWith("`keelfs node remove --id 4`"));
        assertTrue(health().summary().startsWith("a (--id 4) has been down"));
    }

    @Test
    void anHddIsNotSlowBesideSsds() {
        var node = NodeStatus.newBuilder().setAlive(true);
        for (int i = 1; i <= 4; i++) {
            status.addNodes(
                    node.setNode(i)
                            .setName("n" + i)
                            .setDiskClass(i == 3 ? "hdd" : "ssd")
                            .setSyncP99Us(i == 3 ? 90_000 : 8_000));
        }
        assertEquals(List.of(), health().attention());
    }

    @Test
    void findsTheNodeWhoseDiskIsSlowerThanTheOthers() {
        var node = NodeStatus.newBuilder().setName("n").setAlive(true);
        for (int i = 1; i <= 4; i++) {
            status.addNodes(node.setNode(i).setName("n" + i).setSyncP99Us(i == 3 ? 90_000 : 8_000));
        }
        assertEquals(
                List.of(
                        "n3 is slow: its p99 fsync latency is 90 ms, that of the other nodes 8"
                                + " ms"),
                health().attention());
    }

    @Test
    void countsOneInTheSingular() {
        assertEquals(
                "healthy: no chunks are stored",
                new ClusterHealth(status.clone().setChunks(0).build()).summary());
        status.setChunks(1);
        assertEquals("healthy: 1 chunk has all of its replicas", health().summary());
        miss(2, 3, 1);
        status.setLostSectors(1).setMissingChunks(1).setSharedRackChunks(1);
        status.addNodes(
                NodeStatus.newBuilder().setNode(1).setName("n").setAlive(true).setDiskErrors(1));
        assertEquals(
                List.of(
                        "1 chunk was not found unchanged after the restore: keelfs fsck names the files",
                        "1 sector of 4 KiB has no good copy: keelfs fsck names the files and ranges",
                        "1 chunk has 2 of 3 replicas, healing has not begun",
                        "n had 1 disk error: look at its disk",
                        "1 chunk has several replicas in one rack: they move when others have space"),
                health().attention());
        status.setChunks(2);
        assertEquals(
                "1 of 2 chunks has 2 of 3 replicas, healing has not begun", health().replicas());
    }

    @Test
    void alarmsBeforeEverythingIsFull() {
        var node = NodeStatus.newBuilder().setNode(1).setName("n").setTotalBytes(1_000);
        status.addNodes(node.setFreeBytes(200)).setUsedBytes(800).setFreeBytes(200);
        assertEquals(List.of(), health().attention());
        status.setNodes(0, node.setFreeBytes(190)).setUsedBytes(810).setFreeBytes(190);
        assertEquals(1, health().attention().size());
        status.setNodes(0, node.setFreeBytes(90)).setUsedBytes(910).setFreeBytes(90);
        assertEquals(
                List.of("full:1", "space:80", "space:90"),
                health().concerns().stream().map(Concern::key).toList());
    }

    @Test
    void seesWrongClocksAndOldCertificates() {
        long now = System.currentTimeMillis();
        status.addMounts(
                MountStatus.newBuilder()
                        .setHost("db1")
                        .setDirectory("/mnt")
                        .setClockAheadMs(-3_000)
                        .setCertificateUntilMs(now + 5 * 86_400_000L + 1_000));
        assertEquals(
                List.of(
                        "the clock of mount db1:/mnt is 3.0 s behind that of the metadata server:"
                                + " synchronize them",
                        "the certificate of mount db1:/mnt expires in 5 days: it was not renewed, see"
                                + " its log"),
                health().attention());
    }

    private NodeStatus.Builder node(int id) {
        return status.addNodesBuilder().setNode(id).setName("node" + id);
    }

    @Test
    void aDeadNodeIsOneProblemAndHidesNoOther() {
        node(1).setState(NodeState.SILENT).setSilentMs(4_000);
        miss(2, 3, 1);
        status.setChunks(1);
        String dead =
                "node1 has been down for 4 s: start it, or replace its disk. Meanwhile 1 chunk has 2 of 3 replicas, healing has not begun";
        assertEquals(dead, health().summary());
        assertEquals(List.of("replicas", "silent:1"), keys());
        assertFalse(health().isHealthy());

        node(2).setDiskErrors(1);
        node(3).setState(NodeState.SILENT);
        assertEquals(dead + " (and 2 more problems)", health().summary());
        status.setLostSectors(1);
        assertTrue(health().summary().startsWith("1 sector of 4 KiB has no good copy"));
    }

    @Test
    void aFullClusterIsOneProblemAndHidesNoOther() {
        for (int id = 1; id <= 3; id++) {
            node(id).setTotalBytes(100).setFreeBytes(1);
        }
        status.setUsedBytes(297).setUnwritable("no new file can be written");
        String full =
                "the cluster is full (short of space: node1, node2, node3): add nodes or delete files. Meanwhile no new file can be written";
        assertEquals(full, health().summary());
        assertFalse(health().isHealthy());

        node(4).setState(NodeState.SILENT);
        status.setMetadataTotalBytes(100);
        assertEquals(3, health().attention().size());
        assertEquals(full, health().attention().get(1));
    }

    @Test
    void theWritesThatAFullNodeHasMissedAreNoSecondProblem() {
        node(1).setTotalBytes(100).setAlive(true).setCatchingUp(true);
        status.setChunks(1).setUsedBytes(100).setUnwritable("no new file can be written");
        assertEquals(1, health().attention().size());
        assertTrue(health().summary().matches("the cluster is full .*missed writes.*"));
    }

    @Test
    void littleSpaceDoesNotExplainTooFewNodes() {
        status.setUsedBytes(95).setFreeBytes(5).setUnwritable("too few nodes");
        assertEquals(
                List.of(
                        "too few nodes",
                        "less than 10 % of all space is free: add nodes or delete files"),
                health().attention());
    }

    @Test
    void aMountThatRefusesAnOlderNodeDoesNotOnlyBlameTheFirewall() {
        var status = StatusReply.newBuilder();
        status.addNodesBuilder()
                .setName("node1")
                .setAlive(true)
                .setCutOffMounts(1)
                .setRelease("0.3.0");

        String problems = new ClusterHealth(status.build()).attention().toString();

        assertTrue(problems.contains("from a mount: upgrade the node"), problems);
    }
}
