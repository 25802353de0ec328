package org.keelfs.cli.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.cli.output.Table;
import org.keelfs.wire.proto.MetadataProto.NodeState;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

final class StatusCommandTest {
    private static NodeStatus.Builder node(int id, String name) {
        return NodeStatus.newBuilder()
                .setNode(id)
                .setName(name)
                .setHost("10.0.0." + id)
                .setPort(7460)
                .setState(NodeState.UP);
    }

    @Test
    void columnsAreAsWideAsTheirWidestCell() {
        var status =
                StatusReply.newBuilder()
                        .addNodes(node(1, "n").setRack("r\n1").setChunks(123_456_789))
                        .addNodes(node(12, "storage-frankfurt-07-node1").setTotalBytes(1 << 30));
        Table table = StatusCommand.nodes(status.build());
        assertEquals(
                "ID  NODE                        ADDRESS         RACK    STATE  FREE    TOTAL     CHUNKS  THROUGHPUT",
                table.header());
        assertEquals(
                List.of(
                        "1   n                           10.0.0.1:7460   r\\x0a1  up      0 B      0 B  123456789       0 B/s",
                        "12  storage-frankfurt-07-node1  10.0.0.12:7460  -       up      0 B  1.0 GiB          0       0 B/s"),
                table.rows());
    }
}
