package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.nodes.NodeAdmission.Answer;
import org.keelfs.metadata.nodes.NodeAdmission.Known;
import org.keelfs.metadata.nodes.NodeAdmission.LastStart;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.register.NonVoting;
import org.keelfs.schema.NodeRow;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;

/** Each case of a registration; {@link NodeAdmissionModelTest} mixes them. */
class NodeAdmissionTest {
    private static final long FRESH = 99;
    private static final long START = 1001;

    private final List<Known> all = new ArrayList<>();

    /** Store 17 of node1: its start 1000 registered last, its log ended at 500. */
    NodeAdmissionTest() {
        know(row(3, 3, "node3", false), LastStart.ANSWERS);
        know(row(17, 1, "node1", false), LastStart.SILENT);
    }

    private static NodeRow row(int number, int store, String name, boolean gone) {
        return new NodeRow(
                new NodeId(number),
                identity(store).toByteArray(),
                name,
                "10.0.0." + number,
                70,
                "r",
                gone,
                1000,
                50,
                500,
                NonVoting.since(7),
                List.of(),
                false,
                "m",
                0,
                0,
                NodeRow.Comparison.NONE,
                DiskClass.NONE);
    }

    private void know(NodeRow row, LastStart lastStart) {
        all.removeIf(known -> known.row().id().equals(row.id()));
        all.add(new Known(row, lastStart, 90_112));
    }

    private static ByteString identity(int store) {
        return ByteString.copyFrom(new byte[] {(byte) store});
    }

    /** The store of node1, started again. */
    private static RegisterNodeRequest.Builder node1() {
        return RegisterNodeRequest.newBuilder()
                .setName("node1")
                .setHost("10.0.0.1")
                .setPort(71)
                .setStoreIdentity(identity(1))
                .addStarts(1000)
                .addStarts(START)
                .setLogEnd(500)
                .setChunks(90_112);
    }

    private static RegisterNodeRequest.Builder empty() {
        return node1().clearStarts().addStarts(START).setStoreIdentity(identity(9)).clearChunks();
    }

    private Answer decide(RegisterNodeRequest.Builder request) {
        return NodeAdmission.decide(all, "node1", request.build(), FRESH, 0);
    }

    private void assertRefused(String reason, boolean busy, RegisterNodeRequest.Builder request) {
        assertEquals(new Answer.Refused(reason, busy), decide(request));
    }

    private NodeRow assertAdmitted(
            int number, long nonVotingEpoch, RegisterNodeRequest.Builder asked) {
        var row = assertInstanceOf(Answer.Admitted.class, decide(asked)).row();
        assertEquals(number, row.id().value());
        assertEquals(nonVotingEpoch, row.nonVoting().before());
        assertEquals(START, row.lastStart());
        assertEquals(asked.getLogEnd(), row.logEnd());
        assertArrayEquals(asked.getStoreIdentity().toByteArray(), row.storeIdentity());
        return row;
    }

    @Test
    void aStoreThatGoesOnKeepsItsNumberAndVotesWhereverItIs() {
        assertEquals(71, assertAdmitted(17, 7, node1()).port());
        assertAdmitted(17, 7, node1().setLogEnd(501));
        know(row(17, 1, "node1", false), LastStart.HEARD);
        assertAdmitted(17, 7, node1());
    }

    @Test
    void aNameKeepsItsRackAndHostAlsoForANewStore() {
        var first = new NodeRow.Location("r", "m");
        assertEquals(
                first, assertAdmitted(17, 7, node1().setRack("x").setHostname("y")).location());
        assertEquals(first, assertAdmitted(18, 0, empty().setNewStore(17).setRack("x")).location());
        know(row(17, 1, "node1", true), LastStart.SILENT);
        assertEquals(first, assertAdmitted(18, 0, empty().setRack("x")).location());
    }

    @Test
    void aRegistrationWhoseAnswerWasLostIsAskedForAgain() {
        know(assertAdmitted(17, FRESH, node1().setLogEnd(400)), LastStart.HEARD);
        assertAdmitted(17, FRESH, node1().setLogEnd(400));
        var first = assertAdmitted(18, 0, empty().setNewStore(17));
        know(first, LastStart.HEARD);
        assertAdmitted(18, 0, empty().setNewStore(17));
    }

    @Test
    void anOlderCopyOfTheServersOwnStoreTakesNoVotesAway() {
        var newer = node1().clearStarts().addStarts(999).addStarts(START).setLogEnd(900);
        assertAdmitted(17, 7, newer.setRegistration(51));
        assertAdmitted(17, FRESH, newer.setRegistration(50));
    }

    @Test
    void anOlderCopyOrADamagedLogIsNonVoting() {
        assertAdmitted(17, FRESH, node1().clearStarts().addStarts(999).addStarts(START));
        assertAdmitted(17, FRESH, node1().setLogEnd(499));
        assertAdmitted(17, FRESH, node1().setLogDamaged(true));
    }

    @Test
    void theNewerStoreIsNonVotingOnlyForTheTimeInWhichAnOlderCopyServed() {
        var older = node1().setStarts(1, 2_001).setLogEnd(400).build();
        var row =
                assertInstanceOf(
                                Answer.Admitted.class,
                                NodeAdmission.decide(all, "node1", older, 60, 0))
                        .row();
        know(row, LastStart.SILENT);
        assertEquals(new NonVoting(7, 60, FRESH), assertAdmitted(17, 7, node1()).nonVoting());
        assertAdmitted(17, FRESH, node1().setLogEnd(499));
    }

    @Test
    void aCopyBesideTheRunningStoreIsRefused() {
        String runs = "a copy of this store runs at 10.0.0.17:70";
        know(row(17, 1, "node1", false), LastStart.ANSWERS);
        assertRefused(runs, true, node1());
        know(row(17, 1, "node1", false), LastStart.HEARD);
        assertRefused(runs, true, node1().setLogEnd(499));
    }

    @Test
    void certificateConfigurationAndStoreNameTheSameNode() {
        assertRefused(
                "its configuration says name: node3, but its certificate is for node1",
                false,
                node1().setName("node3"));
        assertRefused("this store belongs to node3", false, node1().setStoreIdentity(identity(3)));
    }

    @Test
    void anEmptyDirectoryIsNoNewStoreUnlessSomebodySaysSo() {
        String mounted =
                "node1 had store 17 with 90,112 chunks, but this directory is empty. Is the disk"
                        + " mounted? To begin another store, write new-store: 17 into the"
                        + " configuration";
        assertRefused(mounted, false, empty());
        assertRefused(mounted, false, empty().setNewStore(3));
        var second = assertAdmitted(18, 0, empty().setNewStore(17));
        know(second, LastStart.SILENT);
        // The line counts once: the second store may be lost in the same way.
        var third = decide(empty().setStoreIdentity(identity(10)).setNewStore(17));
        assertTrue(assertInstanceOf(Answer.Refused.class, third).reason().contains("store 18"));
    }

    @Test
    void aRemovedStoreMakesRoomAndDoesNotComeBack() {
        know(row(17, 1, "node1", true), LastStart.SILENT);
        assertAdmitted(18, 0, empty());
        assertRefused(
                "its store was node 17, which was removed: move the directory away to begin another",
                false,
                node1());
    }

    @Test
    void aStoreOfAnotherClusterIsRefused() {
        assertRefused(
                "its store holds 12 chunks of node 4, and this cluster does not know it",
                false,
                empty().setChunks(12).setLastNode(4));
    }

    @Test
    void aRequestWithoutAStartIsRefused() {
        assertRefused("its request names no start", false, node1().clearStarts());
    }
}
