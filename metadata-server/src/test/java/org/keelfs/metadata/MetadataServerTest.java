package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.metadata.raft.MemberFile;
import org.keelfs.model.FileSize;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.*;
import org.keelfs.wire.proto.MetadataProto.AddMemberReply;
import org.keelfs.wire.proto.MetadataProto.AddMemberRequest;
import org.keelfs.wire.proto.NodeProto;

@Timeout(60)
class MetadataServerTest {
    @TempDir Path directory;
    @AutoClose private TestServer server;
    private TestServer.Mount a;
    private final Map<String, RpcClient> clients = new HashMap<>();

    @BeforeEach
    void start() throws Exception {
        server = new TestServer(directory);
        a = server.mount("a");
    }

    private void useLongTerms() throws Exception {
        server.close();
        server = TestServer.withLongTerms(directory.resolve("long"));
        a = server.mount("a");
    }

    @Test
    void aBatchSentAgainIsAnsweredAndNotAppliedAgain() {
        SubmitRequest batch =
                a.batch(
                        TestServer.createCommand(a.root, "x"),
                        TestServer.unlinkCommand(a.root, "x"));
        SubmitReply first = a.ask(Rpcs.SUBMIT, batch, SubmitReply.parser());
        SubmitReply again = a.ask(Rpcs.SUBMIT, batch, SubmitReply.parser());
        assertEquals(0, first.getResults(1).getErrno());
        assertEquals(first.getResults(0).getInode(), again.getResults(0).getInode());
        assertEquals(0, again.getResults(0).getErrno());
        assertEquals(0, again.getResults(1).getErrno());
    }

    /**
     * It would end at the first row that it cannot read, and a group of two would have no majority.
     */
    @Test
    void aServerOfTheLastReleaseCannotJoin() throws Exception {
        var request = AddMemberRequest.newBuilder().setId(MemberFile.newId("metadata2"));
        request.getMemberBuilder()
                .setName("metadata2")
                .setHost("127.0.0.1")
                .setPort(7540)
                .setRaftPort(7543);
        AddMemberReply reply =
                server.connect("metadata2", Role.METADATA)
                        .callAndWait(Rpcs.ADD_MEMBER, request.build(), TestServer.TIMEOUT_MS);
        assertEquals(
                "its release is older than the leader's: upgrade its host", reply.getRefused());
    }

    @Test
    void theEpochOfAWriterThatLeavesIsTheReaders() throws Exception {
        useLongTerms();
        server.registerNodes(3);
        var b = server.mount("b");
        long file = a.create(a.root, "f").getInode().getInode();
        Layout created = a.layout(file, 0, true, 0);
        assertEquals(0, created.getErrno());
        assertTrue(created.getOpen());
        assertTrue(created.getWritable());
        assertEquals(created.getEpoch(), created.getCreatedEpoch());
        assertEquals(3, created.getReplicasCount());
        assertEquals(created.getEpoch(), a.layout(file, 0, true, created.getEpoch()).getEpoch());

        var reading = b.acquireAsync(file, LeaseMode.READ);
        var hint =
                NodeProto.Hint.newBuilder()
                        .setSealed(created.getEpoch())
                        .setDigest(NodeProto.DigestValue.newBuilder().setHigh(7).setLow(8))
                        .build();
        a.giveBack(
                a.recalled(),
                HandOver.newBuilder().setChunk(created.getChunk()).setHint(hint).build());
        assertEquals(LeaseMode.READ, reading.get(5, TimeUnit.SECONDS).getLease().getMode());

        Layout read = b.layout(file, 0, false, 0);
        assertEquals(created.getEpoch(), read.getEpoch());
        assertTrue(read.getOpen());
        assertFalse(read.getWritable());
        assertEquals(created.getEpoch(), a.layout(file, 0, false, 0).getEpoch());

        var writing = b.acquireAsync(file, LeaseMode.WRITE);
        a.giveBack(a.recalled());
        assertEquals(LeaseMode.WRITE, writing.get(5, TimeUnit.SECONDS).getLease().getMode());
        Layout written = b.layout(file, 0, true, 0);
        assertTrue(written.getEpoch() > created.getEpoch());
        assertFalse(written.getOpen());
        assertTrue(written.getWritable());
        assertEquals(hint, written.getHint());
        assertTrue(b.sealed(written));
        assertFalse(a.sealed(created));
    }

    @Test
    void theLastChunkOfAllBoundsTheTrimByTheGreatestSize() throws Exception {
        useLongTerms();
        server.registerNodes(3);
        var b = server.mount("b");
        long file = a.create(a.root, "f").getInode().getInode();
        long last = (FileSize.MAX_BYTES - 1) / (1 << 20);
        Layout made = a.layout(file, last, true, 0);
        assertEquals(0, made.getErrno());
        assertEquals(last, made.getChunkIndex());
        assertEquals(Errno.EINVAL.number(), a.layout(file, last + 1, true, 0).getErrno());
        var writing = b.acquireAsync(file, LeaseMode.WRITE);
        a.giveBack(a.recalled());
        LeaseGrant grant = writing.get(5, TimeUnit.SECONDS).getLease();
        assertEquals(FileSize.MAX_BYTES, grant.getTrimBound());
        assertEquals(made.getChunk(), b.layout(file, last, false, 0).getChunk());
    }

    @Test
    void aLayoutTakesALease() throws Exception {
        server.registerNodes(3);
        var b = server.mount("b");
        long file = a.create(a.root, "f").getInode().getInode();
        assertEquals(Errno.ENOLCK.number(), b.layout(file, 0, false, 0).getErrno());
        assertTrue(a.layout(file, 3, false, 0).getAbsent());
    }

    @Test
    void withoutNodesThereIsNoChunk() {
        long file = a.create(a.root, "f").getInode().getInode();
        int errno = a.layout(file, 0, true, 0).getErrno();
        assertTrue(errno == Errno.EIO.number() || errno == Errno.EAGAIN.number(), "" + errno);
    }

    @Test
    void epochsAndSessionsAreNeverReused() throws Exception {
        server.registerNodes(3);
        long lastEpoch = 0;
        long lastSession = 0;
        for (int i = 0; i < 3; i++) {
            assertTrue(a.session > lastSession);
            lastSession = a.session;
            long file = a.create(a.root, "f" + i).getInode().getInode();
            long epoch = a.layout(file, 0, true, 0).getEpoch();
            assertTrue(epoch > lastEpoch);
            lastEpoch = epoch;
            server.restart();
            server.registerNodes(3);
            awaitReopened(a);
        }
    }

    @Test
    void anotherCertificateMayNotUseASession() throws Exception {
        var b = server.mount("b");
        b.session = a.session;
        assertEquals(RpcStatus.REFUSED, statusOf(() -> b.lookup(b.root, "f")));
    }

    @Test
    void aCertificateSpeaksForItsOwnNodeOnly() throws Exception {
        server.registerNodes(3);
        var thief =
                TestServer.call(
                        server.connect("node3", Role.NODE),
                        Rpcs.REGISTER_NODE,
                        TestServer.registration("node1", 9, 1, false).build(),
                        RegisterNodeReply.parser());
        assertTrue(thief.getRefused().contains("its certificate is for node3"));
        var node3 = server.connect("node3", Role.NODE);
        assertEquals(RpcStatus.REFUSED, statusOf(() -> heartbeat(node3, 1, 1, 0)));
        assertEquals(3, status().getNodesCount());
    }

    @Test
    void aNodeIsRemovedUnlessChunksLoseTheirMajorityAndDoesNotComeBack() throws Exception {
        server.registerNodes(4);
        long file = a.create(a.root, "f").getInode().getInode();
        var replicas = a.layout(file, 0, true, 0).getReplicasList();
        int first = replicas.get(0).getNode();
        int second = replicas.get(1).getNode();
        int third = replicas.get(2).getNode();
        int spare = 10 - first - second - third;
        assertEquals(0, remove(spare, false).getChunks());
        assertTrue(remove(first, false).getMessage().contains("add a node first"));
        assertEquals(1, remove(first, true).getChunks());
        assertEquals(Errno.ENOENT.number(), remove(first, false).getErrno());
        var needed = remove(second, false);
        assertEquals(Errno.EBUSY.number(), needed.getErrno());
        assertTrue(needed.getMessage().contains(", 1 chunk could"), needed.getMessage());
        assertEquals(1, remove(second, true).getChunks());
        var _ = heartbeat(third, 0);
        assertEquals(1, status().getNodesCount());
        var missing = ShortChunks.newBuilder().setLeft(1).setOf(3).setChunks(1).build();
        assertEquals(List.of(missing), status().getShortChunksList());
        assertTrue(heartbeat(first, 0).getRegisterAgain());
        String refused = server.registerNode("node" + first, first, 1, false).getRefused();
        assertTrue(refused.contains("removed"), refused);
    }

    @Test
    void anAdministratorsOrdersOutliveTheServer() throws Exception {
        server.registerNodes(2);
        var drained = ChangeNodeRequest.newBuilder().setNode("node1").setDuty(NodeDuty.DRAINED);
        assertEquals(0, change(drained.setReplacement("node2")).getErrno());
        assertEquals(Errno.ENOENT.number(), change(drained.setReplacement("9")).getErrno());
        var away = ChangeNodeRequest.newBuilder().setId(2).setDuty(NodeDuty.MAINTAINED);
        assertEquals(0, change(away.setMaintenanceMs(3_600_000)).getErrno());
        heal(HealRequest.newBuilder().setBytesPerSecond(7 << 20));
        heal(HealRequest.newBuilder().setPause(true));
        server.restart();
        assertEquals(NodeState.DRAINING, status().getNodes(0).getState());
        assertEquals(NodeState.MAINTENANCE, status().getNodes(1).getState());
        assertTrue(status().getHealingPaused());
        heal(HealRequest.newBuilder().setResume(true));
        assertEquals(7 << 20, status().getHealingBytesPerSecond());
    }

    @Test
    @Tag("extended")
    void theStateOfANodeIsTheOneAfterTheLastOrder() throws Exception {
        server.registerNodes(1);
        server.restart();
        var drained = ChangeNodeRequest.newBuilder().setNode("node1").setDuty(NodeDuty.DRAINED);
        var serves = ChangeNodeRequest.newBuilder().setNode("node1").setDuty(NodeDuty.SERVES);
        // A server that has just started takes no order while it waits for its nodes.
        Awaitility.await()
                .atMost(30, TimeUnit.SECONDS)
                .ignoreExceptions()
                .until(() -> change(serves) != null);
        for (int round = 0; round < 5; round++) {
            assertEquals("node1", change(drained).getName());
            assertEquals(NodeState.DRAINING, status().getNodes(0).getState());
            assertEquals("node1", change(serves).getName());
            assertEquals(NodeState.SILENT, status().getNodes(0).getState(), "round " + round);
        }
    }

    @Test
    void whoWaitsForADrainedNodeDoesNotDrainItAgain() throws Exception {
        server.registerNodes(2);
        var drained = ChangeNodeRequest.newBuilder().setNode("node1").setDuty(NodeDuty.DRAINED);
        assertEquals(Errno.EINVAL.number(), change(drained.setReplacement("node1")).getErrno());
        assertEquals(0, change(drained.setReplacement("node2")).getErrno());
        assertEquals(0, change(drained.setWaits(true)).getErrno());
        assertEquals(0, change(ChangeNodeRequest.newBuilder().setNode("node1")).getErrno());
        assertEquals(Errno.ECANCELED.number(), change(drained).getErrno());
        assertNotEquals(NodeState.DRAINING, status().getNodes(0).getState());
    }

    private NodeReply change(ChangeNodeRequest.Builder request) throws Exception {
        return TestServer.call(
                connected("admin", Role.ADMIN),
                Rpcs.CHANGE_NODE,
                request.build(),
                NodeReply.parser());
    }

    private void heal(HealRequest.Builder request) throws Exception {
        var _ =
                TestServer.call(
                        connected("admin", Role.ADMIN),
                        Rpcs.HEAL,
                        request.build(),
                        HealReply.parser());
    }

    @Test
    void theOlderOfTwoStartsIsToldToStop() throws Exception {
        server.registerNodes(1);
        var node1 = server.connect("node1", Role.NODE);
        assertEquals("", heartbeat(node1, 1, 1, 0).getRefused());
        assertTrue(heartbeat(node1, 1, 7, 0).getRefused().startsWith("another process"));
    }

    /** All nodes are alive then. */
    private NodeReply remove(int node, boolean force) throws Exception {
        for (int each = 1; each <= 4; each++) {
            var _ = heartbeat(each, 0);
        }
        return TestServer.call(
                server.connect("admin", Role.ADMIN),
                Rpcs.REMOVE_NODE,
                RemoveNodeRequest.newBuilder().setId(node).setForce(force).build(),
                NodeReply.parser());
    }

    @Test
    void deletedChunksAreDroppedUntilTheNodesHaveForgottenThem() throws Exception {
        server.registerNodes(3);
        long file = a.create(a.root, "f").getInode().getInode();
        long chunk = a.layout(file, 0, true, 0).getChunk();
        assertEquals(0, a.submit(TestServer.unlinkCommand(a.root, "f")).getResults(0).getErrno());
        for (int node = 1; node <= 3; node++) {
            assertEquals(chunk, heartbeat(node, 0).getDrops(0).getChunk());
            heartbeat(node, chunk);
            assertEquals(0, heartbeat(node, 0).getDropsCount());
        }
        assertEquals(0, status().getGarbageChunks());
        assertEquals(0, status().getChunks());
    }

    @Test
    void theStatusDoesNotCountAChunkThatWasDeletedAfterTheLastCount() throws Exception {
        server.registerNodes(4);
        long file = a.create(a.root, "f").getInode().getInode();
        var layout = a.layout(file, 0, true, 0);
        // 1 + 2 + 3 + 4. The removal of a node waits for a count.
        int spare = 10 - layout.getReplicasList().stream().mapToInt(Replica::getNode).sum();
        assertEquals(0, remove(spare, false).getChunks());
        assertEquals(1, status().getChunks());
        assertEquals(0, a.submit(TestServer.unlinkCommand(a.root, "f")).getResults(0).getErrno());
        assertEquals(0, status().getChunks());
    }

    @Test
    void anOrphanIsDroppedWithAFloor() throws Exception {
        server.registerNodes(3);
        for (int node = 1; node <= 3; node++) {
            assertEquals(0, heartbeat(node, 0).getDropsCount());
        }
        for (String name : List.of("f", "g", "h")) {
            long file = a.create(a.root, name).getInode().getInode();
            Layout layout = a.layout(file, 0, true, 0);
            a.submit(TestServer.unlinkCommand(a.root, name));
            assertEquals(layout.getChunk(), heartbeat(1, 0).getDrops(0).getChunk());

            for (int node = 1; node <= 3; node++) {
                heartbeat(node, layout.getChunk());
            }
            DropChunk orphan = report(1, layout.getChunk()).getDrops(0);

            assertTrue(orphan.getFencedEpoch() >= layout.getEpoch(), "no floor: " + orphan);
        }
    }

    private StatusReply status() throws Exception {
        return TestServer.call(
                connected("admin", Role.ADMIN),
                Rpcs.STATUS,
                StatusRequest.getDefaultInstance(),
                StatusReply.parser());
    }

    /** One connection for all calls. */
    private RpcClient connected(String name, Role role) throws Exception {
        RpcClient known = clients.get(name);
        if (known == null) {
            known = server.connect(name, role);
            clients.put(name, known);
        }
        return known;
    }

    private ChunkReportReply report(int node, long chunk) throws Exception {
        return TestServer.call(
                connected("node" + node, Role.NODE),
                Rpcs.CHUNK_REPORT,
                ChunkReportRequest.newBuilder().setNode(node).addChunks(chunk).build(),
                ChunkReportReply.parser());
    }

    @Test
    void whatAnEvictedMountCouldStillWriteIsFencedBeforeItIsDropped() throws Exception {
        var nodes = new PromisingNode[3];
        for (int i = 0; i < 3; i++) {
            nodes[i] = new PromisingNode(server, "node" + (i + 1), i + 1);
        }
        var b = server.mount("b");
        long file = a.create(a.root, "f").getInode().getInode();
        Layout layout = a.layout(file, 0, true, 0);
        // A falls silent, B takes the file over and empties it without ever opening its chunk.
        b.acquireAsync(file, LeaseMode.WRITE).get(8, TimeUnit.SECONDS);
        SubmitReply emptied = b.submit(TestServer.truncateCommand(file));
        assertEquals(0, emptied.getResults(0).getErrno());
        long promised = Stream.of(nodes).filter(n -> !n.promised.isEmpty()).count();
        assertTrue(promised >= 2, "promised by " + promised);
        long fence = Stream.of(nodes).flatMap(n -> n.promised.stream()).findAny().orElseThrow();
        assertTrue(fence > layout.getEpoch());
        DropChunk drop = heartbeat(1, 0).getDrops(0);
        assertEquals(layout.getChunk(), drop.getChunk());
        assertEquals(fence, drop.getFencedEpoch());
    }

    @Test
    void withoutAMajorityForTheFenceTheCommandWaits() throws Exception {
        server.registerNodes(3);
        var b = server.mount("b");
        long file = a.create(a.root, "f").getInode().getInode();
        assertEquals(0, a.layout(file, 0, true, 0).getErrno());
        b.acquireAsync(file, LeaseMode.WRITE).get(8, TimeUnit.SECONDS);
        assertEquals(RpcStatus.BUSY, statusOf(() -> b.submit(TestServer.truncateCommand(file))));
        // The trim bound keeps a mount from deciding this truncation itself.
        assertTrue(b.acquire(file, LeaseMode.WRITE).getLease().getTrimBound() > 0);
        var decided = TestServer.truncateCommand(file);
        decided.getSetAttributesBuilder().setDecided(true);
        assertEquals(0, b.submit(decided).getResults(0).getErrno(), "a queue waits for no node");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "..", ".", "a/b", "a\nb", "a b", "-o"})
    void aVolumeHasANameThatFstabCanHold(String name) throws Exception {
        assertEquals(Errno.EINVAL.number(), server.createVolume(name).getErrno());
    }

    @Test
    void aClientMakesNoVolume() throws Exception {
        var client = server.connect("c", Role.CLIENT);
        var create =
                VolumeRequest.newBuilder().setCreate(VolumeInfo.newBuilder().setName("v")).build();
        assertEquals(
                RpcStatus.REFUSED,
                statusOf(() -> TestServer.call(client, Rpcs.VOLUME, create, VolumeReply.parser())));
    }

    private HeartbeatReply heartbeat(int node, long dropped) throws Exception {
        return heartbeat(connected("node" + node, Role.NODE), node, 1, dropped);
    }

    private static HeartbeatReply heartbeat(RpcClient client, int node, long start, long dropped) {
        var request =
                HeartbeatRequest.newBuilder()
                        .setNode(node)
                        .setStart(start)
                        .setTotalBytes(1L << 40)
                        .setFreeBytes(1L << 39);
        if (dropped != 0) {
            request.addDropped(dropped);
        }
        return TestServer.call(client, Rpcs.HEARTBEAT, request.build(), HeartbeatReply.parser());
    }

    private static void awaitReopened(TestServer.Mount mount) {
        await("a new session").until(() -> mount.open().getSession() != 0);
    }

    static RpcStatus statusOf(Runnable call) {
        return await("an answer")
                .until(
                        () -> {
                            var failure = assertThrows(CompletionException.class, call::run);
                            return ((RpcException) failure.getCause()).status();
                        },
                        status -> status != RpcStatus.UNREACHABLE);
    }

    private static ConditionFactory await(String what) {
        return Awaitility.await(what)
                .pollInterval(Duration.ofMillis(20))
                .atMost(Duration.ofSeconds(10))
                .ignoreExceptionsInstanceOf(CompletionException.class);
    }
}
