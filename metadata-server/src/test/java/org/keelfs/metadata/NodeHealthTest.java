package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.Release;
import org.keelfs.report.ClusterHealth;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.ChangeNodeRequest;
import org.keelfs.wire.proto.MetadataProto.FsckReply;
import org.keelfs.wire.proto.MetadataProto.FsckRequest;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.NodeDuty;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.NodeState;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeReply;
import org.keelfs.wire.proto.MetadataProto.RemoveNodeRequest;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.UpgradeTurnReply;
import org.keelfs.wire.proto.MetadataProto.UpgradeTurnRequest;
import org.keelfs.wire.proto.NodeProto.Capability;

/**
 * The status and the orders of administrators go by what nodes answer and by what can be placed.
 */
final class NodeHealthTest {
    private static final long GIB = 1L << 30;

    @TempDir Path directory;

    private final List<IdleNode> ports = new ArrayList<>();
    private final List<RpcClient> links = new ArrayList<>();
    private TestServer server;
    private TestServer.Mount mount;
    private RpcClient admin;
    private int files;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        mount = server.mount("a");
        admin = server.connect("admin", Role.ADMIN);
    }

    @AfterEach
    void stop() throws IOException {
        server.close();
        ports.forEach(IdleNode::close);
    }

    /** Adds empty nodes with disks of these sizes. */
    private void add(long... gibs) throws IOException {
        for (long gib : gibs) {
            int number = ports.size() + 1;
            String name = "node" + number;
            ports.add(new IdleNode(server.authority().issue(name, Role.NODE, List.of())));
            links.add(server.connect(name, Role.NODE));
            var request =
                    TestServer.registration(name, number, 1, false)
                            .setPort(ports.getLast().port())
                            .setTotalBytes(gib * GIB)
                            .setFreeBytes(gib * GIB)
                            .build();
            var _ =
                    TestServer.call(
                            links.getLast(),
                            Rpcs.REGISTER_NODE,
                            request,
                            RegisterNodeReply.parser());
        }
    }

    private void report(int node, HeartbeatRequest.Builder request) {
        var _ =
                TestServer.call(
                        links.get(node - 1),
                        Rpcs.HEARTBEAT,
                        request.setNode(node).setStart(1).build(),
                        HeartbeatReply.parser());
    }

    /** What must be upgraded before this caller, to the release of the metadata server. */
    private static String waitsFor(RpcClient caller) {
        var request = UpgradeTurnRequest.newBuilder().setRelease(Release.VERSION).build();
        return TestServer.call(caller, Rpcs.UPGRADE_TURN, request, UpgradeTurnReply.parser())
                .getWaitsFor();
    }

    @Test
    void nodesAreUpgradedOneAfterAnotherAndBeforeClients() throws IOException {
        add(10, 10);
        RpcClient client = server.connect("laptop", Role.CLIENT);
        report(1, disk(GIB, GIB).setRelease("0.3.0"));
        report(2, disk(GIB, GIB).setRelease("0.3.0"));
        String line =
                "storage node %s runs release 0.3.0, and must first be upgraded to "
                        + Release.VERSION;
        assertEquals("", waitsFor(links.getFirst()));
        assertEquals(line.formatted("node1"), waitsFor(links.getLast()));

        report(1, disk(GIB, GIB).setRelease(Release.VERSION));
        assertEquals("", waitsFor(links.getLast()));
        assertEquals(line.formatted("node2"), waitsFor(client));

        report(2, disk(GIB, GIB).setRelease(Release.VERSION));
        assertEquals("", waitsFor(client));
    }

    private static HeartbeatRequest.Builder disk(long totalBytes, long freeBytes) {
        return HeartbeatRequest.newBuilder().setTotalBytes(totalBytes).setFreeBytes(freeBytes);
    }

    private Layout newChunk() {
        long file = mount.create(mount.root, "f" + files++).getInode().getInode();
        return mount.layout(file, 0, true, 0);
    }

    private StatusReply status() {
        return TestServer.call(
                admin, Rpcs.STATUS, StatusRequest.getDefaultInstance(), StatusReply.parser());
    }

    private List<String> problems() {
        return new ClusterHealth(status()).attention();
    }

    private void await(int seconds, Predicate<StatusReply> condition) {
        Awaitility.await().atMost(Duration.ofSeconds(seconds)).until(this::status, condition);
    }

    private static Predicate<StatusReply> hasProblem(String text) {
        return status -> new ClusterHealth(status).attention().toString().contains(text);
    }

    private NodeReply order(String node, NodeDuty duty) {
        var request =
                ChangeNodeRequest.newBuilder()
                        .setNode(node)
                        .setDuty(duty)
                        .setMaintenanceMs(3_600_000);
        return TestServer.call(admin, Rpcs.CHANGE_NODE, request.build(), NodeReply.parser());
    }

    private NodeReply remove(String node) {
        var request = RemoveNodeRequest.newBuilder().setNode(node).build();
        return TestServer.call(admin, Rpcs.REMOVE_NODE, request, NodeReply.parser());
    }

    private static void assertRefused(NodeReply reply, String why) {
        assertEquals(Errno.EBUSY.number(), reply.getErrno(), reply::toString);
        assertTrue(reply.getMessage().contains(why), reply.getMessage());
    }

    /** Mounts take an incomplete figure of zero for unknown, and would allocate any size. */
    @Test
    void theFreeSpaceIsKnownAfterARestartAlthoughANodeIsDead() throws IOException {
        server.registerNodes(4);
        server.restart();
        mount.reconnect();
        mount.renew(true);
        server.registerNodes(3);
        var request = StatfsRequest.newBuilder().setSession(mount.session).build();
        Awaitility.await()
                .atMost(Duration.ofSeconds(30))
                .pollInSameThread()
                .ignoreExceptions()
                .until(
                        () ->
                                !mount.ask(Rpcs.STATFS, request, StatfsReply.parser())
                                        .getIncomplete());
    }

    private long freeBytes() {
        var request = StatfsRequest.newBuilder().setSession(mount.session).build();
        return mount.ask(Rpcs.STATFS, request, StatfsReply.parser()).getFreeBytes();
    }

    @Test
    void dfCountsASharedFileSystemOnce() throws IOException {
        add(9, 9, 9);
        for (int node = 1; node <= 3; node++) {
            report(node, disk(9 * GIB, 6 * GIB).setFileSystemId(7));
        }

        var request = StatfsRequest.newBuilder().setSession(mount.session).build();
        StatfsReply space = mount.ask(Rpcs.STATFS, request, StatfsReply.parser());
        assertEquals(2 * GIB, space.getFreeBytes());
        assertEquals(3 * GIB, space.getTotalBytes());
    }

    @Test
    void aNodeIsNotUpOnceItsConnectionIsClosed() throws IOException {
        add(8, 8, 8);
        await(5, status -> new ClusterHealth(status).isHealthy());
        links.getFirst().close();
        // Its last heartbeat counts for 30 s.
        await(5, status -> status.getNodes(0).getState() == NodeState.SILENT);
        assertFalse(new ClusterHealth(status()).isHealthy());
    }

    @Test
    @Tag("extended")
    void aClosedPortIsNamedUntilItIsOpen() throws IOException {
        add(8, 8, 8);
        assertEquals(0, newChunk().getErrno());
        int port = ports.getLast().port();
        ports.getLast().closePort();
        await(15, hasProblem("node3 cannot be reached at 127.0.0.1:" + port));
        await(10, hasProblem("1 chunk has 2 of 3 replicas"));
        ports.getLast().openPort(port);
        await(10, status -> status.getNodes(2).getState() == NodeState.UP);
        assertTrue(status().getNodes(2).getCatchingUp());
    }

    @Test
    @Tag("extended")
    void aComparisonWithoutAnswersIsNotDone() throws IOException {
        add(8, 8, 8);
        assertEquals(0, newChunk().getErrno());
        // The first comparison is due after 10 s, and looks again for 5 s.
        await(25, hasProblem("3 replicas could not be compared or repaired"));
    }

    /** Each check ends the one before it, so only the comparison can come to a result. */
    @Test
    @Tag("extended")
    void aComparisonGoesOnWhileChecksBegin() throws IOException {
        add(8, 8, 8);
        assertEquals(0, newChunk().getErrno());
        Awaitility.await()
                .atMost(Duration.ofSeconds(25))
                .until(
                        () -> {
                            var _ = fsck(0);
                            return status();
                        },
                        hasProblem("3 replicas could not be compared or repaired"));
    }

    @Test
    void aDeadWriterMayHaveLeftReplicasBehind() throws IOException {
        add(8, 8, 8);
        assertEquals(0, newChunk().getErrno());
        await(5, status -> new ClusterHealth(status).isHealthy());
        mount.client.close();
        await(3, hasProblem("may have missed writes"));
    }

    @Test
    void theStatusKnowsWhatFsckHasLeft() throws IOException {
        add(8, 8, 8);
        assertEquals(0, newChunk().getErrno());
        assertEquals(1, result(fsck(0).getRun()).getLeft());
        assertTrue(hasProblem("3 replicas could not be compared").test(status()));
    }

    /** A repair beside the check draws an epoch as this writer does, and may then fail. */
    @Test
    void fsckReportsAChunkThatGetsANewEpochDuringItsQuery() throws Exception {
        add(8, 8, 8);
        Layout chunk = newChunk();
        var queries = new LinkedBlockingQueue<RpcRequest>();
        ports.getFirst().queries = queries;
        long run = fsck(0).getRun();
        RpcRequest query = Objects.requireNonNull(queries.poll(10, TimeUnit.SECONDS));
        ports.getFirst().queries = null;
        var want =
                LayoutWant.newBuilder().setInode(chunk.getInode()).setWrite(true).setNewEpoch(true);
        var request = LayoutRequest.newBuilder().setSession(mount.session).addWants(want).build();
        Layout renewed = mount.ask(Rpcs.LAYOUT, request, LayoutReply.parser()).getLayouts(0);
        assertTrue(renewed.getEpoch() > chunk.getEpoch(), renewed::toString);
        query.fail(RpcStatus.UNREACHABLE, "this node has no store");
        assertEquals(1, result(run).getLeft());
    }

    private FsckReply result(long run) {
        return Awaitility.await()
                .atMost(Duration.ofSeconds(30))
                .until(() -> fsck(run), FsckReply::getDone);
    }

    private FsckReply fsck(long run) {
        var request = FsckRequest.newBuilder().setRun(run).build();
        return TestServer.call(admin, Rpcs.FSCK, request, FsckReply.parser());
    }

    @Test
    void aDrainWithoutATargetIsRefused() throws IOException {
        add(8, 8, 8);
        assertRefused(order("node1", NodeDuty.DRAINED), "add a node");
        assertEquals(0, newChunk().getErrno());
        add(0);
        assertRefused(order("node1", NodeDuty.DRAINED), "add a node");
        assertEquals(NodeState.UP, status().getNodes(0).getState());
        report(4, disk(8 * GIB, 8 * GIB));
        assertEquals(0, order("node1", NodeDuty.DRAINED).getErrno());
        assertRefused(order("node1", NodeDuty.MAINTAINED), "is being drained");
    }

    @Test
    void aNodeUnderMaintenanceIsTheLastChoiceForNewChunks() throws IOException {
        add(8, 8, 8);
        assertEquals(0, order("node1", NodeDuty.MAINTAINED).getErrno());
        assertEquals(3, newChunk().getReplicasCount());
        add(1);
        for (int i = 0; i < 5; i++) {
            assertEquals(
                    List.of(2, 3, 4),
                    newChunk().getReplicasList().stream().map(r -> r.getNode()).sorted().toList());
        }
    }

    @Test
    void aNodeWithABadDiskIsTheLastChoiceForNewChunks() throws IOException {
        add(8, 8, 8);
        report(1, disk(8 * GIB, 8 * GIB).setDiskFailing(true).setDiskErrors(10));
        assertEquals(NodeState.DRAINING, status().getNodes(0).getState());
        assertEquals(0, newChunk().getErrno());
        add(1);
        for (int i = 0; i < 5; i++) {
            assertTrue(newChunk().getReplicasList().stream().noneMatch(r -> r.getNode() == 1));
        }
    }

    /** As after a power cut: no connection is closed, and no heartbeat is overdue yet. */
    @Test
    void noOrderTakesTheMajorityJustAfterAnotherNodeDied() throws IOException {
        add(8, 8, 8);
        assertEquals(0, newChunk().getErrno());
        add(8);
        ports.get(1).closePort();
        assertRefused(remove("node1"), ", 1 chunk could not be used");
        assertRefused(order("node1", NodeDuty.MAINTAINED), ", 1 chunk could not be used");
        assertEquals(0, order("node2", NodeDuty.MAINTAINED).getErrno());
    }

    @Test
    void twoOfThreeNodesAreNotUnderMaintenanceAtOnce() throws IOException {
        add(8, 8, 8);
        assertEquals(0, order("node1", NodeDuty.MAINTAINED).getErrno());
        assertRefused(order("node2", NodeDuty.MAINTAINED), "no new file");
        assertEquals(0, order("node1", NodeDuty.MAINTAINED).getErrno(), "it lasts longer");
    }

    @Test
    void theLastNodesThatNewFilesNeedAreNotRemoved() throws IOException {
        add(8, 8, 8);
        assertRefused(remove("node1"), "add a node");
        assertEquals(0, newChunk().getErrno());
        add(8);
        assertEquals(1, remove("node1").getChunks(), "the others are a majority");
    }

    @Test
    void aNumberIsNoName() throws IOException {
        add(8, 8, 8, 8);
        NodeReply reply = remove("1");
        assertEquals(Errno.ENOENT.number(), reply.getErrno());
        assertTrue(reply.getMessage().contains("--id 1"), reply.getMessage());
    }

    @Test
    void freeSpaceIsWhatCanBePlaced() throws IOException {
        add(1, 100, 100);
        assertEquals(GIB - (64 << 20), freeBytes());
        report(1, disk(GIB, GIB / 8));
        report(2, disk(100 * GIB, 99 * GIB));
        assertTrue(problems().toString().contains("less than 10 %"), problems()::toString);
        report(1, disk(GIB, 1 << 20));
        assertEquals(Errno.ENOSPC.number(), newChunk().getErrno());
        assertEquals(0, freeBytes());
        assertTrue(problems().toString().contains("no new file"), problems()::toString);
    }

    @Test
    void aRestartedServerReportsFreeSpaceOnlyWhenItsNodesAreBack() throws IOException {
        server.registerNodes(3);
        long before = freeBytes();
        server.restart();
        mount.reconnect();
        mount.renew(true);
        assertEquals(0, mount.create(mount.root, "f").getErrno());
        assertEquals(RpcStatus.BUSY, MetadataServerTest.statusOf(this::freeBytes));
        server.registerNodes(3);
        assertEquals(before, freeBytes());
    }

    @Test
    void tooFewNodesAreNotHealthy() throws IOException {
        add(8, 8);
        await(5, hasProblem("no new file can be written in volume main"));
    }

    /** The administrator was told that the node has no chunk, and may switch it off. */
    @Test
    void aMoveInFlightBringsNoChunkToADrainedNode() throws Exception {
        add(8, 8, 8);
        long file = newChunk().getInode();
        add(8);
        var moves = new LinkedBlockingQueue<RpcRequest>();
        ports.getLast().moves = moves;
        ports.forEach(port -> port.votes = true);
        assertEquals(0, order("node1", NodeDuty.DRAINED).getErrno());
        Objects.requireNonNull(moves.poll(10, TimeUnit.SECONDS))
                .reply(MoveChunkReply.getDefaultInstance());
        RpcRequest seal = Objects.requireNonNull(moves.poll(10, TimeUnit.SECONDS));
        add(8);
        NodeReply drained = order("node4", NodeDuty.DRAINED);
        assertEquals(0, drained.getErrno(), drained::getMessage);
        assertEquals(0, drained.getChunks());
        seal.reply(MoveChunkReply.getDefaultInstance());
        // The layout waits for the end of the change.
        assertEquals(
                List.of(1, 2, 3),
                mount.layout(file, 0, true, 0).getReplicasList().stream()
                        .map(r -> r.getNode())
                        .toList());
    }

    /** With a later epoch, a malicious node could install an empty chunk on all replicas. */
    @Test
    void aNodeThatJoinsGetsOnlyCapabilitiesOfEpochZero() throws Exception {
        add(8, 8, 8);
        long file = newChunk().getInode();
        add(8);
        var moves = new LinkedBlockingQueue<RpcRequest>();
        ports.getLast().moves = moves;
        ports.forEach(port -> port.votes = true);
        assertEquals(0, order("node1", NodeDuty.DRAINED).getErrno());
        for (String step : List.of("copy", "repair")) {
            RpcRequest order = Objects.requireNonNull(moves.poll(10, TimeUnit.SECONDS), step);
            for (var replica : order.decode(MoveChunkRequest.parser()).getReplicasList()) {
                assertEquals(
                        0,
                        Capability.parseFrom(replica.getCapability().getCapability()).getEpoch(),
                        step);
            }
            order.reply(MoveChunkReply.getDefaultInstance());
        }
        assertEquals(
                List.of(2, 3, 4),
                mount.layout(file, 0, true, 0).getReplicasList().stream()
                        .map(r -> r.getNode())
                        .sorted()
                        .toList());
    }

    /** The probe of a silent node takes seconds. Mounts write meanwhile. */
    @Test
    void aChunkThatArrivesDuringTheProbesIsCounted() throws Exception {
        add(8, 8, 8, 0);
        var probes = new LinkedBlockingQueue<RpcRequest>();
        ports.get(1).probes = probes;
        // The server begins no probes of its own while this one is open.
        Objects.requireNonNull(probes.poll(10, TimeUnit.SECONDS));
        var request = RemoveNodeRequest.newBuilder().setNode("node1").build();
        var removal = admin.call(Rpcs.REMOVE_NODE, request, List.of(), TestServer.TIMEOUT_MS);
        RpcRequest probe = Objects.requireNonNull(probes.poll(10, TimeUnit.SECONDS));
        assertEquals(0, newChunk().getErrno());
        probe.fail(RpcStatus.UNREACHABLE, "the node is gone");

        assertRefused(
                TestServer.decode(removal.join(), NodeReply.parser()),
                ", 1 chunk could not be used");
    }
}
