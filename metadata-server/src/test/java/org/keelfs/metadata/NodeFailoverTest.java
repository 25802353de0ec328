package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.report.ClusterHealth;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.FsckReply;
import org.keelfs.wire.proto.MetadataProto.FsckRequest;
import org.keelfs.wire.proto.MetadataProto.HealReply;
import org.keelfs.wire.proto.MetadataProto.HealRequest;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeReply;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;

/** What a new term knows of the storage nodes. A restart begins a term, as an election does. */
final class NodeFailoverTest {
    @TempDir Path directory;

    private TestServer server;
    private final List<IdleNode> ports = new ArrayList<>();

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        for (int node = 1; node <= 3; node++) {
            ports.add(new IdleNode(server.authority().issue("node" + node, Role.NODE, List.of())));
            assertFalse(register(node, 1).getResumed());
        }
    }

    @AfterEach
    void stop() throws IOException {
        server.close();
        ports.forEach(IdleNode::close);
    }

    @Test
    void onlyANodeThatHasRestartedIsCompared() throws IOException {
        server.restart();
        assertTrue(register(1, 1).getResumed());
        assertFalse(register(2, 2).getResumed());
        assertTrue(register(3, 1).getResumed());
        assertEquals(List.of(2), catchingUp());

        server.restart();
        assertTrue(register(1, 1).getResumed());
        assertTrue(register(2, 2).getResumed());
        assertTrue(register(3, 1).getResumed());
        assertEquals(List.of(2), catchingUp(), "the comparison has not run yet");
    }

    @Test
    void aNodeIsNoCopyOfItselfWhileItsOldConnectionIsOpen() throws IOException {
        assertTrue(register(1, 1).getResumed());
        assertEquals(List.of(), catchingUp());
        assertTrue(register(1, 2).getRefused().startsWith("a copy of this store runs"));
    }

    @Test
    void aReportedMissedWriteIsNotForgotten() throws IOException {
        pauseHealing();
        server.changed.put("lease-term", "60s");
        server.restart();
        registerAll();
        var mount = server.mount("a");
        var renewal = RenewRequest.newBuilder().setSession(mount.session);
        renewal.getReportBuilder().addMissedBuilder().setNode(3).setChunk(7);
        var _ = mount.ask(Rpcs.RENEW, renewal.build(), RenewReply.parser());
        server.restart();
        registerAll();
        assertEquals(List.of(3), catchingUp());
    }

    @Test
    void allNodesAreComparedWhenAMountHasDiedWithTheLeader() throws IOException {
        pauseHealing();
        var _ = server.mount("a");
        server.restart();
        registerAll();
        Awaitility.await().atMost(Duration.ofSeconds(10)).until(() -> catchingUp().size() == 3);
    }

    @Test
    void theStatusOfANewTermWaitsForTheNodes() throws IOException {
        server.restart();
        List<RpcClient> links = List.of(link(1), link(2), link(3));
        RpcClient admin = admin();
        var _ =
                TestServer.call(
                        admin,
                        Rpcs.HEAL,
                        HealRequest.newBuilder().setResume(true).build(),
                        HealReply.parser());
        var early = admin.call(Rpcs.STATUS, StatusRequest.getDefaultInstance(), List.of(), 10_000);
        for (int node = 1; node <= 3; node++) {
            var _ = register(links.get(node - 1), node, 1);
        }
        StatusReply status = TestServer.decode(early.join(), StatusReply.parser());
        assertEquals(
                List.of("up", "up", "up"),
                status.getNodesList().stream().map(ClusterHealth::state).toList());
    }

    @Test
    void aDeadNodeDelaysANewTermOnlyForAMoment() throws IOException {
        server.restart();
        var _ = register(1, 1);
        var _ = register(2, 1);
        assertEquals(
                List.of(true, true, false),
                status().getNodesList().stream().map(NodeStatus::getAlive).toList());
    }

    @Test
    void aCheckOfAnEarlierTermHasToBeginAgain() throws IOException {
        var request = FsckRequest.newBuilder();
        request.setRun(
                TestServer.call(admin(), Rpcs.FSCK, request.build(), FsckReply.parser()).getRun());
        server.restart();
        registerAll();
        assertTrue(
                TestServer.call(admin(), Rpcs.FSCK, request.build(), FsckReply.parser())
                        .getBeginAgain());
    }

    private void pauseHealing() throws IOException {
        var pause = HealRequest.newBuilder().setPause(true).build();
        var _ = TestServer.call(admin(), Rpcs.HEAL, pause, HealReply.parser());
    }

    private void registerAll() throws IOException {
        for (int node = 1; node <= 3; node++) {
            assertTrue(register(node, 1).getResumed());
        }
    }

    private RpcClient link(int node) throws IOException {
        return server.connect("node" + node, Role.NODE);
    }

    private RegisterNodeReply register(int node, long start) throws IOException {
        return register(link(node), node, start);
    }

    /** The store continues its start 1. */
    private RegisterNodeReply register(RpcClient link, int node, long start) {
        var request =
                TestServer.registration("node" + node, node, 1, false)
                        .setPort(ports.get(node - 1).port());
        request.addStarts(start);
        return TestServer.call(
                link, Rpcs.REGISTER_NODE, request.build(), RegisterNodeReply.parser());
    }

    private RpcClient admin() throws IOException {
        return server.connect("admin", Role.ADMIN);
    }

    private StatusReply status() throws IOException {
        return TestServer.call(
                admin(), Rpcs.STATUS, StatusRequest.getDefaultInstance(), StatusReply.parser());
    }

    private List<Integer> catchingUp() throws IOException {
        return status().getNodesList().stream()
                .filter(NodeStatus::getCatchingUp)
                .map(NodeStatus::getNode)
                .toList();
    }
}
