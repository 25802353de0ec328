package org.keelfs.it.fuzz;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.Internal;
import com.google.protobuf.Message;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.buffer.WrappedPayload;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Tags;
import org.keelfs.metadata.MetadataConfig;
import org.keelfs.metadata.RunningServer;
import org.keelfs.model.Payload;
import org.keelfs.node.RunningNode;
import org.keelfs.node.StorageNodeConfig;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.RecallRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.NodeProto;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.NodeProto.SectorOp;
import org.keelfs.wire.proto.PeopleProto;
import org.slf4j.LoggerFactory;

/**
 * Sends random calls and commands to a real metadata server and a real storage node, with good
 * certificates of each role. No call may end a server or meet a bug, and both start again
 * afterwards. Longer runs: {@code -Dkeelfs.fuzz.seed=7 -Dkeelfs.fuzz.calls=1000000}.
 */
@Timeout(3_600)
@Tag(Tags.EXTENDED)
final class ServerFuzzerTest {
    private static final long SEED = Long.getLong("keelfs.fuzz.seed", 1);
    private static final int CALLS = Integer.getInteger("keelfs.fuzz.calls", 6_000);

    /** Random calls may wait for good reasons. */
    private static final long FUZZED_MS = 200;

    private static final long HONEST_MS = 60_000;

    /** These calls build the state that the others meet. */
    private static final List<Rpc<?, ?>> FREQUENT =
            List.of(
                    Rpcs.SUBMIT,
                    Rpcs.SUBMIT,
                    Rpcs.SUBMIT,
                    Rpcs.ACQUIRE_LEASE,
                    Rpcs.LAYOUT,
                    Rpcs.LAYOUT,
                    Rpcs.LOCK,
                    Rpcs.LOCK,
                    Rpcs.SECTORS,
                    Rpcs.SECTORS,
                    Rpcs.SEALED);

    @TempDir Path directory;

    private final Random random = new Random(SEED);
    private final RandomMessages messages = new RandomMessages(random);
    private final List<Throwable> fatal = new CopyOnWriteArrayList<>();
    private final Map<Role, RpcTransport> transports = new EnumMap<>(Role.class);
    private final Map<Role, RpcClient> callers = new EnumMap<>(Role.class);
    private final Deque<AutoCloseable> running = new ArrayDeque<>();
    private final List<Long> sessions = new ArrayList<>();
    private final List<Layout> layouts = new ArrayList<>();
    private final Map<String, Integer> outcomes = new TreeMap<>();

    /** The first call for each kind of failure. */
    private final Map<String, String> bugs = new TreeMap<>();

    private final Map<Integer, RpcClient> nodes = new HashMap<>();
    private int port;

    @Test
    void noCallEndsAServerOrMeetsABug() throws Exception {
        var authority = CertificateAuthority.create(directory.resolve("pki"));
        authority.issue("metadata1", Role.METADATA, List.of());
        authority.issue("node1", Role.NODE, List.of());
        for (Role role : List.of(Role.CLIENT, Role.NODE, Role.ADMIN)) {
            var identity = authority.issue("fuzzer-" + role.ordinal(), role, List.of());
            transports.put(role, new RpcTransport(identity, RpcConfig.DEFAULT));
        }
        try {
            start();
            var volume =
                    VolumeInfo.newBuilder().setName("main").setChunkBytes(1 << 20).setReplicas(1);
            honest(Role.ADMIN, Rpcs.VOLUME, VolumeRequest.newBuilder().setCreate(volume).build());
            messages.fix("volume", "main");
            messages.fix("host", "127.0.0.1");
            for (int call = 0; call < CALLS && fatal.isEmpty(); call++) {
                // Invented nodes would take the chunks from the real one, so they come last.
                fuzz(
                        call,
                        call < CALLS * 0.8
                                ? Role.CLIENT
                                : messages.pick(List.copyOf(callers.keySet())));
            }
            LoggerFactory.getLogger(ServerFuzzerTest.class).info("seed {}: {}", SEED, outcomes);
            assertEquals(List.of(), fatal, "seed " + SEED);
            assertEquals(Map.of(), bugs, "seed " + SEED);
            assertTrue(outcomes.getOrDefault("SECTORS OK", 0) > 0, "no chunk: " + outcomes);
            stop();
            start();
            assertEquals(List.of(), fatal, "seed " + SEED);
        } finally {
            stop();
            transports.values().forEach(RpcTransport::close);
        }
    }

    private Map<String, String> settings(String name) {
        Path pki = directory.resolve("pki");
        return new HashMap<>(
                Map.of(
                        "name", name,
                        "data-dir", directory.resolve(name).toString(),
                        "ca", pki.resolve("ca.crt").toString(),
                        "cert", pki.resolve(name + ".crt").toString(),
                        "key", pki.resolve(name + ".key").toString()));
    }

    private void start() throws IOException {
        Map<String, String> metadata = settings("metadata1");
        metadata.put("port", Integer.toString(port));
        metadata.put("authority", directory.resolve("pki").toString());
        var server =
                new RunningServer(
                        ConfigFile.conclude(MetadataConfig.class, metadata, Map.of(), "test"),
                        fatal::add);
        running.push(server);
        port = server.address().getPort();
        Map<String, String> node = settings("node1");
        node.put("metadata-port", Integer.toString(port));
        node.put("metrics-port", "-1");
        running.push(
                new RunningNode(
                        ConfigFile.conclude(StorageNodeConfig.class, node, Map.of(), "test"),
                        fatal::add));
        transports.forEach(
                (role, transport) ->
                        callers.put(
                                role,
                                transport.connect(
                                        "127.0.0.1", port, Role.METADATA, 1, this::onCall)));
        await().pollInSameThread().atMost(Duration.ofMillis(HONEST_MS)).until(this::isNodeUp);
    }

    private boolean isNodeUp() {
        var status =
                (StatusReply) honest(Role.ADMIN, Rpcs.STATUS, StatusRequest.getDefaultInstance());
        return status.getNodesList().stream()
                .anyMatch(node -> node.getName().equals("node1") && node.getAlive());
    }

    private void stop() throws Exception {
        callers.values().forEach(RpcClient::close);
        while (!running.isEmpty()) {
            running.pop().close();
        }
    }

    /** Returns recalled leases, so that few calls wait. */
    private void onCall(RpcRequest call) {
        if (call.method() == Rpcs.RECALL) {
            RecallRequest recalls = call.decode(RecallRequest.parser());
            for (Recall recall : recalls.getRecallsList()) {
                var back =
                        ReturnLeaseRequest.newBuilder()
                                .setSession(recalls.getSession())
                                .setInode(recall.getInode())
                                .setGeneration(recall.getGeneration());
                call.peer().tell(Rpcs.RETURN_LEASE, back.build());
            }
        }
        call.fail(RpcStatus.REFUSED, "a fuzzer");
    }

    /** The message for a call, by its name. So new calls are fuzzed without a change here. */
    private static Message kind(Rpc<?, ?> method, String suffix) {
        String name = method == Rpcs.SECTORS ? "SectorBatch" : method.name().replace("_", "");
        return Stream.of(MetadataProto.class, PeopleProto.class, NodeProto.class)
                .flatMap(file -> Stream.of(file.getClasses()))
                .filter(type -> type.getSimpleName().equalsIgnoreCase(name + suffix))
                .<Message>map(type -> Internal.getDefaultInstance(type.asSubclass(Message.class)))
                .findAny()
                .orElse(NodeProto.Empty.getDefaultInstance());
    }

    private Message call(
            RpcClient to,
            Rpc<?, ?> method,
            Message request,
            List<PayloadBuffer> payload,
            long timeoutMs) {
        RpcReply reply = to.call(method, request, payload, timeoutMs).join();
        try {
            Message answer = reply.decode(kind(method, "Reply").getParserForType());
            messages.learn(answer);
            return answer;
        } finally {
            reply.release();
        }
    }

    private Message honest(Role role, Rpc<?, ?> method, Message request) {
        return call(callers.get(role), method, request, List.of(), HONEST_MS);
    }

    private void fuzz(int number, Role role) {
        while (sessions.size() < 2) {
            var open = OpenSessionRequest.newBuilder().setVolume("main").build();
            var opened = (OpenSessionReply) honest(Role.CLIENT, Rpcs.OPEN_SESSION, open);
            sessions.add(opened.getSession());
            messages.fix("server_incarnation", opened.getServerIncarnation());
        }
        Long session = sessions.get(random.nextInt(5) == 0 ? 1 : 0);
        messages.fix("session", session);
        messages.fix("sequence", 32L * number + 1);
        messages.fix("first_sequence", 32L * number + 1);
        messages.fix(
                "store_identity", ByteString.copyFromUtf8("store number 00" + random.nextInt(3)));
        messages.fix("name", role == Role.NODE ? "fuzzer-" + role.ordinal() : 0);
        Rpc<?, ?> method = method(role);
        Message request =
                method == Rpcs.SECTORS
                        ? null
                        : messages.like(
                                kind(random.nextInt(100) == 0 ? method(role) : method, "Request"));
        if (request != null && endsARealProcess(method, request)) {
            return;
        }
        RpcStatus status = RpcStatus.OK;
        try {
            if (request == null) {
                sectors();
            } else if (call(callers.get(role), method, request, List.of(), FUZZED_MS)
                    instanceof LayoutReply reply) {
                reply.getLayoutsList().stream()
                        .filter(
                                layout ->
                                        layout.getReplicasCount() > 0
                                                && layout.getReplicas(0).getNode() == 1)
                        .forEach(layouts::addFirst);
            }
        } catch (CompletionException e) {
            status = ((RpcException) e.getCause()).status();
            if (status == RpcStatus.FAILED) {
                bugs.putIfAbsent(method + ": " + e.getCause().getMessage(), "call " + number);
            } else if (status == RpcStatus.SESSION_GONE
                    && request != null
                    && isOf(request, session)) {
                sessions.remove(session);
            }
        }
        outcomes.merge(method + " " + status, 1, Integer::sum);
    }

    /** An administrator may remove a node or revoke a name. The test needs its own ones. */
    private static boolean endsARealProcess(Rpc<?, ?> method, Message request) {
        return Set.of(Rpcs.REMOVE_NODE, Rpcs.CHANGE_NODE, Rpcs.REVOKE, Rpcs.CHANGE_PEOPLE)
                        .contains(method)
                && request.getAllFields().values().stream()
                        .anyMatch(value -> value.toString().matches("1|node1|metadata1|fuzzer-.*"));
    }

    private static boolean isOf(Message request, Long session) {
        var field = request.getDescriptorForType().findFieldByName("session");
        return field != null && request.getField(field).equals(session);
    }

    private Rpc<?, ?> method(Role role) {
        if (role == Role.CLIENT && random.nextInt(4) > 0) {
            Rpc<?, ?> method = messages.pick(FREQUENT);
            return method == Rpcs.SECTORS && layouts.isEmpty() ? Rpcs.LAYOUT : method;
        }
        // The others end the state that was built, or take long.
        Set<Rpc<?, ?>> rare =
                Set.of(Rpcs.OPEN_SESSION, Rpcs.CLOSE_SESSION, Rpcs.DIAGNOSE, Rpcs.FSCK);
        boolean all = random.nextInt(5) == 0;
        return messages.pick(
                Rpcs.all().stream()
                        .filter(method -> RpcAccessPolicy.METADATA_SERVER.allows(role, method))
                        .filter(method -> all || !rare.contains(method))
                        .toList());
    }

    /** Operations under a real capability, with as many good sectors as they name. */
    private void sectors() {
        Layout layout = layouts.get(random.nextInt(Math.min(4, layouts.size())));
        Replica replica = layout.getReplicas(0);
        var batch = SectorBatchRequest.newBuilder().addCapabilities(replica.getCapability());
        var payload = new ArrayList<PayloadBuffer>();
        for (int left = 1 + random.nextInt(2); left > 0; left--) {
            var op = ((SectorOp) messages.like(SectorOp.getDefaultInstance())).toBuilder();
            if (random.nextInt(10) > 0) {
                op.setCapability(0).setChunk(layout.getChunk()).setEpoch(layout.getEpoch());
            }
            batch.addOps(op);
            Stream.concat(
                            op.getStage().getFixesList().stream(),
                            op.getInstall().getFixesList().stream())
                    .forEach(fix -> addSectors(payload, fix.getHole() ? 0 : fix.getCount()));
            addSectors(payload, op.getWrite().getHole() ? 0 : op.getWrite().getCount());
        }
        RpcClient node =
                nodes.computeIfAbsent(
                        replica.getPort(),
                        at -> transports.get(Role.CLIENT).connect("127.0.0.1", at, Role.NODE, 1));
        call(node, Rpcs.SECTORS, batch.build(), payload, HONEST_MS);
    }

    private static void addSectors(List<PayloadBuffer> payload, int count) {
        for (int i = 0; count < 10 && i < count; i++) {
            var sector =
                    ByteBuffer.allocateDirect(Payload.STORED_SECTOR_BYTES)
                            .order(ByteOrder.LITTLE_ENDIAN);
            // The checksum covers everything but itself.
            var checksum = new CRC32C();
            checksum.update(new byte[Payload.STORED_SECTOR_BYTES - Integer.BYTES]);
            sector.putInt(Payload.CRC_AT, (int) checksum.getValue());
            payload.add(WrappedPayload.of(sector, () -> {}));
        }
    }
}
