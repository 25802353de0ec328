package org.keelfs.report;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/** Which nodes count as one disk. */
final class SpaceReportTest {
    private static NodeStatus.Builder node(long fileSystemId, long freeBytes) {
        return NodeStatus.newBuilder()
                .setFileSystemId(fileSystemId)
                .setTotalBytes(100)
                .setFreeBytes(freeBytes)
                .setStoredBytes(5);
    }

    private static SpaceReport report(long placeableBytes, NodeStatus.Builder... nodes) {
        var status = StatusReply.newBuilder().setFreeBytes(placeableBytes);
        for (NodeStatus.Builder node : nodes) {
            status.addNodes(node);
        }
        return SpaceReport.of(status.build());
    }

    @Test
    void aSharedFileSystemCountsOnceWithItsLatestReport() {
        assertEquals(
                new SpaceReport(100, 30, 70, 15L),
                report(60, node(1, 80).setSilentMs(60_000), node(1, 30), node(1, 30)));
    }

    @Test
    void separateDisksAddUpAndOnlyPlaceableSpaceIsFree() {
        assertEquals(
                new SpaceReport(260, 30, 230, 15L),
                report(30, node(1, 30), node(2, 30), node(3, 10)));
    }

    @Test
    void nodesThatCannotIdentifyTheirFileSystemCountAsSeparateDisks() {
        assertEquals(
                new SpaceReport(300, 90, 210, 15),
                report(90, node(0, 30), node(0, 30), node(1, 30)));
    }

    @Test
    void aNodeThatHasNotReportedDoesNotHideTheOthers() {
        assertEquals(
                new SpaceReport(100, 30, 70, 5L), report(30, NodeStatus.newBuilder(), node(1, 30)));
    }
}
