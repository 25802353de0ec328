package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.RemoveNodeRequest;
import org.keelfs.wire.proto.MetadataProto.RenameCommandValue;

/** A file whose writer has died, and most of whose nodes are lost for good. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class LostFileTest {
    @TempDir Path directory;

    /** A mount writes the file "f" and dies. The other mount gets its lease. */
    private static void writeAndDie(TestServer server, TestServer.Mount other) throws Exception {
        var writer = server.mount("a");
        long file = writer.create(writer.root, "f").getInode().getInode();
        assertEquals(0, writer.layout(file, 0, true, 0).getErrno());
        other.acquireAsync(file, LeaseMode.WRITE).get(8, TimeUnit.SECONDS);
    }

    /** Nothing is dropped before a fence, but the names change at once. */
    @Test
    void canBeRenamedAndRemovedWhileItsNodesAreSilent() throws Exception {
        try (var server = new TestServer(directory)) {
            server.registerNodes(3);
            var other = server.mount("b");
            writeAndDie(server, other);
            var rename =
                    Command.newBuilder()
                            .setTimeNs(2)
                            .setRename(
                                    RenameCommandValue.newBuilder()
                                            .setOldParent(other.root)
                                            .setOldName(ByteString.copyFromUtf8("f"))
                                            .setNewParent(other.root)
                                            .setNewName(ByteString.copyFromUtf8("g")));
            assertEquals(0, other.submit(rename).getResults(0).getErrno());
            var unlink = TestServer.unlinkCommand(other.root, "g");
            assertEquals(0, other.submit(unlink).getResults(0).getErrno());
            var heartbeat =
                    HeartbeatRequest.newBuilder().setNode(1).setStart(1).setFreeBytes(1L << 39);
            var drops =
                    TestServer.call(
                            server.connect("node1", Role.NODE),
                            Rpcs.HEARTBEAT,
                            heartbeat.build(),
                            HeartbeatReply.parser());
            assertEquals(0, drops.getDropsCount(), "not before the fence");
        }
    }

    /** A mount answers rm(1) itself. If the server never did, it would take no later command. */
    @Test
    void canBeRemoved() throws Exception {
        try (var server = new TestServer(directory)) {
            server.registerNodes(3);
            var other = server.mount("b");
            writeAndDie(server, other);
            var admin = server.connect("admin", Role.ADMIN);
            for (String node : List.of("node1", "node2")) {
                var remove = RemoveNodeRequest.newBuilder().setNode(node).setForce(true).build();
                var removed = TestServer.call(admin, Rpcs.REMOVE_NODE, remove, NodeReply.parser());
                assertEquals(0, removed.getErrno(), removed.getMessage());
            }
            var unlink = TestServer.unlinkCommand(other.root, "f");
            assertEquals(0, other.submit(unlink).getResults(0).getErrno());
        }
    }
}
