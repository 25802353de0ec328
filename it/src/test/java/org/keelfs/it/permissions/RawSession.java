package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.awaitility.Awaitility;
import org.keelfs.base.Errno;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.config.TlsFiles;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.CallerValue;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.HandOver;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.RecallReply;
import org.keelfs.wire.proto.MetadataProto.RecallRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;

/** A session of a malicious client. It sends what the test says, and gives leases back at once. */
final class RawSession implements AutoCloseable {
    static final int UID = 1234;
    private static final long TIMEOUT_MS = 30_000;
    private final RpcTransport transport;
    private final RpcClient server;
    private final OpenSessionReply opened;
    private final ScheduledExecutorService renewals = Executors.newSingleThreadScheduledExecutor();
    private long sequence;

    /** What the next returned lease hands over. */
    volatile List<HandOver> handOvers = List.of();

    /** Whether it ignores recalls. Each renewal claims progress. */
    volatile boolean keepsLeases;

    RawSession(Cluster cluster, String host) throws IOException {
        Path pki = cluster.directory().resolve("pki");
        transport =
                new RpcTransport(
                        TlsFiles.load(
                                pki.resolve("ca.crt"),
                                pki.resolve(host + ".crt"),
                                pki.resolve(host + ".key"),
                                Role.CLIENT),
                        RpcConfig.DEFAULT);
        int port =
                Integer.parseInt(
                        ConfigFiles.setting(cluster.config(cluster.servers().leader()), "port"));
        server = transport.connect("127.0.0.1", port, Role.METADATA, 1, this::onRecall);
        opened =
                ask(
                        Rpcs.OPEN_SESSION,
                        OpenSessionRequest.newBuilder().setVolume("main").build(),
                        OpenSessionReply.parser());
        assertEquals("", opened.getMessage());
        var renew = RenewRequest.newBuilder().setSession(id());
        var _ =
                renewals.scheduleAtFixedRate(
                        () -> {
                            var _ =
                                    start(
                                            Rpcs.RENEW,
                                            renew.setProgress(renew.getProgress() + 1).build());
                        },
                        1,
                        1,
                        TimeUnit.SECONDS);
    }

    long id() {
        return opened.getSession();
    }

    private void onRecall(RpcRequest call) {
        for (Recall recall : call.decode(RecallRequest.parser()).getRecallsList()) {
            if (keepsLeases) {
                break;
            }
            call.peer()
                    .tell(
                            Rpcs.RETURN_LEASE,
                            ReturnLeaseRequest.newBuilder()
                                    .setSession(id())
                                    .setInode(recall.getInode())
                                    .setGeneration(recall.getGeneration())
                                    .addAllHandOvers(handOvers)
                                    .build());
        }
        call.reply(RecallReply.getDefaultInstance());
    }

    <M extends MessageLite> M ask(Rpc<?, ?> method, MessageLite request, Parser<M> parser) {
        RpcReply reply = server.call(method, request, List.of(), TIMEOUT_MS).join();
        try {
            return reply.decode(parser);
        } finally {
            reply.release();
        }
    }

    /** Makes a call, and does not wait. */
    CompletableFuture<Void> start(Rpc<?, ?> method, MessageLite request) {
        return server.call(method, request, List.of(), TIMEOUT_MS).thenAccept(RpcReply::release);
    }

    OpenSessionReply opened() {
        return opened;
    }

    /** Claims to have held a READ lease before the server restarted, and ends its reclaims. */
    void reclaimRead(long inode) {
        var renew = RenewRequest.newBuilder().setSession(id());
        long incarnation =
                Awaitility.await()
                        .ignoreExceptions()
                        .until(
                                () ->
                                        ask(Rpcs.RENEW, renew.build(), RenewReply.parser())
                                                .getServerIncarnation(),
                                known -> known != opened.getServerIncarnation());
        var claim =
                ReclaimLeasesRequest.newBuilder()
                        .setSession(id())
                        .setServerIncarnation(incarnation);
        claim.addLeasesBuilder().setInode(inode);
        var reply = ask(Rpcs.RECLAIM_LEASES, claim.build(), ReclaimLeasesReply.parser());
        assertNotEquals(0, reply.getGenerations(0), "the false claim is refused");
        var _ =
                ask(
                        Rpcs.RENEW,
                        renew.setReclaimedIncarnation(incarnation).build(),
                        RenewReply.parser());
    }

    /** The next batch. It acknowledges no answer. */
    SubmitRequest batch(List<MetadataProto.Command.Builder> commands) {
        var batch =
                SubmitRequest.newBuilder()
                        .setSession(id())
                        .setServerIncarnation(opened.getServerIncarnation())
                        .setFirstSequence(sequence + 1);
        commands.forEach(
                command ->
                        batch.addCommands(
                                command.setCaller(
                                        CallerValue.newBuilder().setUid(UID).setGid(UID))));
        sequence += commands.size();
        return batch.build();
    }

    CommandResult submit(MetadataProto.Command.Builder command) {
        return ask(Rpcs.SUBMIT, batch(List.of(command)), SubmitReply.parser()).getResults(0);
    }

    /** Sends frames with many copies of a request to all replicas, and waits for no answer. */
    void flood(Layout layout, RegisterRequest request, int operations, int frames) {
        for (var replica : layout.getReplicasList()) {
            RpcClient node =
                    transport.connectToNode(
                            replica.getName(), replica.getHost(), replica.getPort(), 1);
            var frame =
                    RegisterCodec.encodeRequests(
                            List.of(replica.getCapability()),
                            Collections.nCopies(
                                    operations, new RegisterCodec.Operation(0, request)));
            for (int i = 0; i < frames; i++) {
                var _ =
                        node.call(Rpcs.SECTORS, frame.message(), List.of(), TIMEOUT_MS)
                                .thenAccept(RpcReply::release);
            }
        }
    }

    /** Leaves the session open, as a killed process does. */
    void disconnect() {
        renewals.close();
        transport.close();
    }

    /** Takes a lease on a file, and returns the layout of its first chunk. */
    Layout layout(long inode, boolean writeLease, UnaryOperator<LayoutWant.Builder> change) {
        var lease =
                AcquireLeaseRequest.newBuilder()
                        .setSession(id())
                        .setInode(inode)
                        .setMode(
                                writeLease
                                        ? MetadataProto.LeaseMode.WRITE
                                        : MetadataProto.LeaseMode.READ);
        assertEquals(
                0, ask(Rpcs.ACQUIRE_LEASE, lease.build(), AcquireLeaseReply.parser()).getErrno());
        var request =
                LayoutRequest.newBuilder()
                        .setSession(id())
                        .addWants(change.apply(LayoutWant.newBuilder().setInode(inode)))
                        .build();
        // A seal that was given to a dead node ends with EAGAIN.
        Layout layout =
                Awaitility.await()
                        .pollDelay(Duration.ZERO)
                        .atMost(Duration.ofMillis(TIMEOUT_MS))
                        .until(
                                () -> ask(Rpcs.LAYOUT, request, LayoutReply.parser()).getLayouts(0),
                                answer -> answer.getErrno() != Errno.EAGAIN.number());
        assertEquals(0, layout.getErrno());
        return layout;
    }

    /** Sends a request to all replicas, and returns the answers of those that answer. */
    List<SectorOutcome> send(Layout layout, RegisterRequest request) throws GarbledFrameException {
        List<SectorOutcome> answers = new ArrayList<>();
        for (var replica : layout.getReplicasList()) {
            if (!ConfigFiles.isTaken(replica.getHost(), replica.getPort())) {
                continue;
            }
            var frame =
                    RegisterCodec.encodeRequests(
                            List.of(replica.getCapability()),
                            List.of(new RegisterCodec.Operation(0, request)));
            try (RpcClient node =
                    transport.connectToNode(
                            replica.getName(), replica.getHost(), replica.getPort(), 1)) {
                RpcReply reply =
                        node.call(Rpcs.SECTORS, frame.message(), frame.payload(), TIMEOUT_MS)
                                .join();
                try {
                    answers.addAll(
                            RegisterCodec.decodeReplies(
                                    reply.decode(SectorBatchReply.parser()), reply.payload(), 1));
                } finally {
                    reply.release();
                }
            }
        }
        return answers;
    }

    /** Ends the session. Its capabilities stay with the client. */
    void end() {
        renewals.close();
        var _ =
                ask(
                        Rpcs.CLOSE_SESSION,
                        CloseSessionRequest.newBuilder().setSession(id()).build(),
                        CloseSessionReply.parser());
    }

    @Override
    public void close() {
        try {
            if (!renewals.isShutdown()) {
                end();
            }
        } finally {
            transport.close();
        }
    }
}
