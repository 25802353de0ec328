package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.LockStatus;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeReply;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SetXattrCommandValue;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/** Peers with a good certificate that make the server keep more and more. */
@Timeout(120)
class GreedyPeerTest {
    @TempDir Path directory;

    @Test
    void oneCertificateGetsHalfOfTheSessionsAlsoAfterARestart() throws Exception {
        try (var server = new TestServer(directory)) {
            TestServer.Mount greedy = server.mount("greedy");
            var request = OpenSessionRequest.newBuilder().setVolume("main").build();
            var replies =
                    Stream.generate(
                                    () ->
                                            greedy.askAsync(
                                                    Rpcs.OPEN_SESSION,
                                                    request,
                                                    OpenSessionReply.parser()))
                            .limit(1_100)
                            .toList();
            assertEquals(
                    1_023, replies.stream().filter(reply -> reply.join().getErrno() == 0).count());
            // A mount that starts again takes the place of its old session.
            assertEquals(0, greedy.tryOpen().getErrno());
            assertEquals(0, server.mount("other").tryOpen().getErrno());

            server.restart();
            OpenSessionReply refused =
                    TestServer.call(
                            server.connect("greedy", Role.CLIENT),
                            Rpcs.OPEN_SESSION,
                            request,
                            OpenSessionReply.parser());
            assertEquals(Errno.EBUSY.number(), refused.getErrno());
        }
    }

    @Test
    void oneCertificateCannotFillTheTableOfNodes() throws Exception {
        try (var server = new TestServer(directory)) {
            RpcClient node = server.connect("node1", Role.NODE);
            String refused = "";
            int stores = 0;
            for (; stores < 100 && refused.isEmpty(); stores++) {
                var request =
                        TestServer.registration("node1", stores + 1, 1, false).setNewStore(stores);
                refused =
                        TestServer.call(
                                        node,
                                        Rpcs.REGISTER_NODE,
                                        request.build(),
                                        RegisterNodeReply.parser())
                                .getRefused();
            }
            assertTrue(refused.contains("has 16 stores already"), stores + ": " + refused);
        }
    }

    @Test
    void aLockOnTheOwnDelegationDoesNotEndTheServer() throws Exception {
        try (var server = new TestServer(directory)) {
            TestServer.Mount mount = server.mount("a");
            long file = mount.create(mount.root, "f").getInode().getInode();
            assertEquals(LockStatus.LOCK_DONE, mount.lock(file, false));
            assertEquals(LockStatus.LOCK_TOO_MANY, mount.lock(file, false));
        }
    }

    /** Each new file inherits 64 kB, so the rows of the batch have a thousand times its bytes. */
    @Test
    void aBatchWithLongRowsIsWrittenInSeveralRecords() throws Exception {
        try (var server = new TestServer(directory)) {
            TestServer.Mount mount = server.mount("a");
            int users = 8_000;
            var acl =
                    ByteBuffer.allocate(4 + 8 * (users + 4))
                            .order(ByteOrder.LITTLE_ENDIAN)
                            .putInt(2);
            acl.putInt(0x70001).putInt(-1);
            for (int user = 1; user <= users; user++) {
                acl.putInt(0x70002).putInt(user);
            }
            acl.putInt(0x70004).putInt(-1).putInt(0x70010).putInt(-1).putInt(0x70020).putInt(-1);
            var set =
                    SetXattrCommandValue.newBuilder()
                            .setInode(mount.root)
                            .setName(ByteString.copyFromUtf8("system.posix_acl_default"))
                            .setValue(ByteString.copyFrom(acl.array()));
            assertEquals(
                    0,
                    mount.submit(Command.newBuilder().setSetXattr(set)).getResults(0).getErrno());
            SubmitRequest batch =
                    mount.batch(
                            IntStream.range(0, 200)
                                    .mapToObj(i -> TestServer.createCommand(mount.root, "f" + i))
                                    .toArray(Command.Builder[]::new));

            for (int attempt = 0; attempt < 2; attempt++) {
                SubmitReply reply = mount.ask(Rpcs.SUBMIT, batch, SubmitReply.parser());
                assertEquals(
                        200,
                        reply.getResultsList().stream()
                                .filter(result -> result.getErrno() == 0)
                                .count());
                assertEquals(
                        reply.getResults(199).getInode(),
                        mount.lookup(mount.root, "f199").getInode());
            }
        }
    }

    @Test
    void textsOfPeersReachNoTerminal() throws Exception {
        try (var server = new TestServer(directory)) {
            TestServer.Mount mount = server.mount("a");
            var report = MountReport.newBuilder().setHost("h\033[2J").setDirectory("/m\nhealthy");
            var renewal = RenewRequest.newBuilder().setSession(mount.session).setReport(report);
            var _ = mount.ask(Rpcs.RENEW, renewal.build(), RenewReply.parser());
            var node = TestServer.registration("node1", 1, 1, false).setRack("r\033]0;x\007");
            var _ =
                    TestServer.call(
                            server.connect("node1", Role.NODE),
                            Rpcs.REGISTER_NODE,
                            node.build(),
                            RegisterNodeReply.parser());

            StatusReply status =
                    TestServer.call(
                            server.connect("admin", Role.ADMIN),
                            Rpcs.STATUS,
                            StatusRequest.getDefaultInstance(),
                            StatusReply.parser());

            assertEquals("h?[2J", status.getMounts(0).getHost());
            assertEquals("/m?healthy", status.getMounts(0).getDirectory());
            assertEquals("r?]0;x?", status.getNodes(0).getRack());
        }
    }
}
