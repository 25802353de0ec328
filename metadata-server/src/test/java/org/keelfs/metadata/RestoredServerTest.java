package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.ChunkReportReply;
import org.keelfs.wire.proto.MetadataProto.ChunkReportRequest;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LogMark;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeReply;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;
import org.keelfs.wire.proto.MetadataProto.RemoveNodeRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.Revocation;
import org.keelfs.wire.proto.MetadataProto.RevokeReply;
import org.keelfs.wire.proto.MetadataProto.RevokeRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;

/** A server on an older copy of its directory, and nodes that show their marks, or lie. */
class RestoredServerTest {
    @TempDir Path directory;

    private TestServer server;
    private final Map<Integer, RpcClient> clients = new HashMap<>();

    /** What each node has stored. */
    private final Map<Integer, RegisterNodeRequest.Builder> stores = new HashMap<>();

    private final Map<Integer, Integer> numbers = new HashMap<>();

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        register(1, 2, 3);
    }

    @AfterEach
    void stop() throws IOException {
        server.close();
    }

    private RegisterNodeRequest.Builder store(int node) {
        return stores.computeIfAbsent(
                node, _ -> TestServer.registration("node" + node, node, 1, false));
    }

    private RegisterNodeReply show(int node, RegisterNodeRequest.Builder request)
            throws IOException {
        if (!clients.containsKey(node)) {
            clients.put(node, server.connect("node" + node, Role.NODE));
        }
        return TestServer.call(
                clients.get(node), Rpcs.REGISTER_NODE, request.build(), RegisterNodeReply.parser());
    }

    private void register(int... nodes) throws IOException {
        for (int node : nodes) {
            var reply = show(node, store(node));
            assertEquals("", reply.getRefused());
            numbers.put(node, reply.getNode());
            store(node).setMark(reply.getMark()).setRegistration(reply.getRegistration());
        }
    }

    private void heartbeat(int... nodes) {
        for (int node : nodes) {
            var request =
                    HeartbeatRequest.newBuilder()
                            .setNode(numbers.get(node))
                            .setStart(1)
                            .setTotalBytes(1L << 40)
                            .setFreeBytes(1L << 39);
            var reply =
                    TestServer.call(
                            clients.get(node),
                            Rpcs.HEARTBEAT,
                            request.build(),
                            HeartbeatReply.parser());
            store(node)
                    .setMark(reply.getMark())
                    .clearRevocations()
                    .addAllRevocations(reply.getRevocationsList());
        }
    }

    private void bash(String script) throws Exception {
        var process =
                new ProcessBuilder("bash", "-ec", script).directory(directory.toFile()).start();
        assertEquals(0, process.waitFor());
    }

    private void restart(String between) throws Exception {
        server.stop();
        bash(between);
        server.start();
        clients.clear();
    }

    private void restore() throws Exception {
        restart("rm -r data; cp -a copy data");
    }

    private boolean isRestored() throws IOException {
        return TestServer.call(
                        server.connect("admin", Role.ADMIN),
                        Rpcs.STATUS,
                        StatusRequest.getDefaultInstance(),
                        StatusReply.parser())
                .getRestored();
    }

    /** Makes a file with a chunk. Returns session, inode, chunk and epoch. */
    private List<Long> draw(String name) throws IOException {
        var mount = server.mount(name);
        long file = mount.create(mount.root, name).getInode().getInode();
        Layout layout = mount.layout(file, 0, true, 0);
        assertEquals(0, layout.getErrno());
        var close = CloseSessionRequest.newBuilder().setSession(mount.session).build();
        mount.ask(Rpcs.CLOSE_SESSION, close, CloseSessionReply.parser());
        return List.of(mount.session, file, layout.getChunk(), layout.getEpoch());
    }

    private static void assertAbove(List<Long> earlier, List<Long> later) {
        for (int i = 0; i < earlier.size(); i++) {
            assertTrue(later.get(i) > earlier.get(i), earlier + ", then " + later);
        }
    }

    private static void assertFails(RpcStatus status, Executable call) {
        var failure = assertThrows(CompletionException.class, call);
        assertEquals(status, ((RpcException) failure.getCause()).status());
    }

    @Test
    void aCopyOfARunningServerGivesOutNoNumberAgainAndDeletesNothing() throws Exception {
        var early = server.mount("early");
        bash("cp -a data copy");
        List<Long> lost = draw("lost");
        heartbeat(1, 2, 3);
        restore();
        assertFails(RpcStatus.BUSY, () -> server.mount("hasty"));
        var order = RemoveNodeRequest.newBuilder().setNode("node2").setForce(true).build();
        RpcClient unchecked = server.connect("admin", Role.ADMIN);
        assertFails(
                RpcStatus.BUSY,
                () -> TestServer.call(unchecked, Rpcs.REMOVE_NODE, order, NodeReply.parser()));

        register(1, 2, 3);

        assertTrue(isRestored());
        assertAbove(lost, draw("new"));
        var renewal = RenewRequest.newBuilder().setSession(early.session).build();
        RpcClient again = server.connect("early", Role.CLIENT);
        assertFails(
                RpcStatus.SESSION_GONE,
                () -> TestServer.call(again, Rpcs.RENEW, renewal, RenewReply.parser()));
        restart("true");
        register(1);
        var report = ChunkReportRequest.newBuilder().setNode(1).addChunks(lost.get(2)).build();
        assertEquals(
                0,
                TestServer.call(
                                clients.get(1),
                                Rpcs.CHUNK_REPORT,
                                report,
                                ChunkReportReply.parser())
                        .getDropsCount());
    }

    /** The node that registers first has missed all of the first restore. */
    @Test
    void oneCopyIsRestoredTwice() throws Exception {
        restart("cp -a data copy");
        register(1, 2, 3);
        restore();
        register(1, 2);
        List<Long> first = draw("first");
        heartbeat(1, 2);
        restore();

        register(3);
        assertFails(RpcStatus.BUSY, () -> server.mount("hasty"));
        register(1, 2);

        assertAbove(first, draw("second"));
    }

    @Test
    void aLogThatHasGrownBeyondTheMarkIsStillACopy() throws Exception {
        bash("cp -a data copy");
        assertEquals(0, server.createVolume("lost").getErrno());
        heartbeat(3);
        restore();
        register(1, 2);
        for (int i = 0; i < 3; i++) {
            assertEquals(0, server.createVolume("v" + i).getErrno());
        }
        assertFalse(isRestored());

        register(3);

        assertTrue(isRestored());
    }

    private TlsIdentity revokedAdministrator() throws IOException {
        TlsIdentity thief = server.authority().issue("thief", Role.ADMIN, List.of());
        var revoke = RevokeRequest.newBuilder().setName("thief").build();
        RpcClient admin = server.connect("admin", Role.ADMIN);
        assertEquals(
                0, TestServer.call(admin, Rpcs.REVOKE, revoke, RevokeReply.parser()).getErrno());
        return thief;
    }

    private void assertRefused(TlsIdentity thief) throws IOException {
        RpcClient stolen = server.connect(thief, RpcRequest::isCancelled);
        var request = StatusRequest.getDefaultInstance();
        assertThrows(
                CompletionException.class,
                () -> TestServer.call(stolen, Rpcs.STATUS, request, StatusReply.parser()));
    }

    @Test
    void aRevocationHoldsBeforeAnyNodeIsHeard() throws Exception {
        bash("cp -a data copy");
        TlsIdentity thief = revokedAdministrator();
        restore();
        assertRefused(thief);
    }

    @Test
    void revocationsAndLaterNodesComeBackOnAnotherHost() throws Exception {
        bash("cp -a data copy");
        TlsIdentity thief = revokedAdministrator();
        register(4);
        heartbeat(1);
        store(4).setChunks(7);
        restart("rm -r data pki/metadata1.started; cp -a copy data");
        register(1, 5, 4);
        assertEquals(4, numbers.get(4));
        assertTrue(numbers.get(5) > 4);
        assertRefused(thief);
    }

    @Test
    void aNodeThatLiesChangesNothing() throws Exception {
        LogMark old = store(1).getMark();
        List<Long> before = draw("before");
        heartbeat(1, 2, 3);
        restart("true");
        LogMark mark = store(1).getMark();
        var invented =
                Revocation.newBuilder()
                        .setName("victim")
                        .setUntilMs(Long.MAX_VALUE)
                        .setMac(mark.getMac());

        for (LogMark lie :
                List.of(
                        old,
                        mark.toBuilder().setPosition(Long.MAX_VALUE).build(),
                        mark.toBuilder().setStart(7).build(),
                        mark.toBuilder().setCounters(0, Long.MAX_VALUE - 1).build(),
                        mark.toBuilder().clearCounters().build(),
                        mark.toBuilder().setNode(9).build())) {
            assertEquals(
                    1, show(1, store(1).clone().setMark(lie).addRevocations(invented)).getNode());
        }
        var foreign = store(6).setChunks(7).setMark(mark.toBuilder().setNode(6));
        assertTrue(show(6, foreign).getRefused().contains("does not know it"));

        register(2, 3);
        assertFalse(isRestored());
        assertEquals(before.getFirst() + 1, draw("victim").getFirst());
    }
}
