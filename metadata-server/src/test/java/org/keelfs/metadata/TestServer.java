package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.TlsFiles;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.model.SessionId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.rpc.TransportKind;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.proto.MetadataProto.*;
import org.keelfs.wire.proto.MetadataProto.LockProof;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.SnapshotProto.YieldReply;

/** A metadata server in this process, and callers of it over real connections. */
final class TestServer implements AutoCloseable {
    /** Terms of a second; a session that is gone stays for what it still holds. */
    private static final Map<String, String> SETTINGS =
            Map.of(
                    "lease-term", "1s",
                    "lease-margin", "200ms",
                    "renew", "300ms",
                    "abandon", "600s",
                    "heartbeat", "10s");

    static final long TIMEOUT_MS = 10_000;

    private final CertificateAuthority authority;
    private final Path directory;
    private final AtomicReference<Throwable> fatal = new AtomicReference<>();

    /** Closed with the server. */
    final List<AutoCloseable> opened = new ArrayList<>();

    /** Other settings for the next start. */
    final Map<String, String> changed = new HashMap<>();

    /** Of the connections made from now on. */
    TransportKind kind = TransportKind.TCP;

    private RunningServer server;

    /** With short terms, and nobody who is abandoned; its volume is "main". */
    TestServer(Path directory) throws IOException {
        this(directory, Map.of());
    }

    /**
     * For tests that return or reclaim leases. A {@link Mount} does not renew by itself, so a slow
     * test would lose its session after a short term.
     */
    static TestServer withLongTerms(Path directory) throws IOException {
        return new TestServer(directory, Map.of("lease-term", "120s"));
    }

    private TestServer(Path directory, Map<String, String> settings) throws IOException {
        changed.putAll(settings);
        this.directory = directory;
        authority = CertificateAuthority.create(directory.resolve("pki"));
        authority.issue("metadata1", Role.METADATA, List.of());
        start(TestPorts.next());
        assertEquals(0, createVolume("main").getErrno());
    }

    private void start(int port) throws IOException {
        server = new RunningServer(config(port), fatal::set);
    }

    private MetadataConfig config(int port) throws IOException {
        Path pki = directory.resolve("pki");
        var given = new java.util.TreeMap<String, String>(SETTINGS);
        given.putAll(changed);
        given.put("quic", "true");
        given.put("port", Integer.toString(port));
        given.put("data-dir", directory.resolve("data").toString());
        given.put("authority", pki.toString());
        given.put("ca", pki.resolve("ca.crt").toString());
        given.put("cert", pki.resolve("metadata1.crt").toString());
        given.put("key", pki.resolve("metadata1.key").toString());
        return ConfigFile.conclude(MetadataConfig.class, given, Map.of(), "test");
    }

    /** Restarts the services on a log whose syncs the test can hold back. */
    HeldLog restartWithHeldLog() throws IOException {
        stop();
        MetadataConfig config = config(server.address().getPort());
        var parts = new Closer();
        opened.add(parts);
        var held =
                new HeldLog(
                        parts.add(
                                LocalLog.open(
                                        StartNote.database(config),
                                        config.storeBudget(),
                                        Thread.ofPlatform().factory(),
                                        fatal::set)));
        TlsIdentity identity =
                TlsFiles.load(config.ca(), config.cert(), config.key(), Role.METADATA);
        var transport = parts.add(new RpcTransport(identity, RpcConfig.DEFAULT.withEventLoops(1)));
        var process =
                new ServerParts(
                        config,
                        () -> identity,
                        transport,
                        parts.add(new ServerMonitoring(config, () -> identity, transport)),
                        new ServerDisk(config.dataDir(), 0),
                        new AuthorityParts(config, transport),
                        fatal::set);
        var term = parts.add(new ServerTerm(process, held.log(), HeldLog.NO_GROUP));
        parts.add(transport.listen(server.address(), RpcAccessPolicy.METADATA_SERVER, term));
        return held;
    }

    /** The same store under the same port. */
    void restart() throws IOException {
        stop();
        start();
    }

    void stop() {
        server.close();
    }

    /** Starts a stopped server again, under the same port. */
    void start() throws IOException {
        start(server.address().getPort());
    }

    RpcClient connect(String name, Role role, org.keelfs.rpc.RpcHandler incoming)
            throws IOException {
        return connect(authority.issue(name, role, List.of()), incoming);
    }

    CertificateAuthority authority() {
        return authority;
    }

    RpcClient connect(TlsIdentity identity, org.keelfs.rpc.RpcHandler incoming) throws IOException {
        var transport =
                new RpcTransport(identity, RpcConfig.DEFAULT.withEventLoops(1).withKind(kind));
        opened.add(transport);
        return transport.connect(
                "127.0.0.1", server.address().getPort(), Role.METADATA, 1, incoming);
    }

    RpcClient connect(String name, Role role) throws IOException {
        return connect(name, role, RpcRequest::isCancelled);
    }

    static <M extends MessageLite> M call(
            RpcClient client, Rpc<?, ?> method, MessageLite body, Parser<M> parser) {
        return decode(client.call(method, body, List.of(), 3 * TIMEOUT_MS).join(), parser);
    }

    static <M extends MessageLite> M decode(RpcReply reply, Parser<M> parser) {
        try {
            return reply.decode(parser);
        } finally {
            reply.release();
        }
    }

    /** A storage node that says it is there. */
    RegisterNodeReply registerNode(String name, int identity, long start, boolean damaged)
            throws IOException {
        var node = new IdleNode(authority.issue(name, Role.NODE, List.of()));
        opened.add(node);
        return call(
                connect(name, Role.NODE),
                Rpcs.REGISTER_NODE,
                registration(name, identity, start, damaged).setPort(node.port()).build(),
                RegisterNodeReply.parser());
    }

    static RegisterNodeRequest.Builder registration(
            String name, int identity, long start, boolean damaged) {
        return RegisterNodeRequest.newBuilder()
                .setName(name)
                .setHost("127.0.0.1")
                .setPort(1000 + identity)
                .setRack("rack-" + name)
                .setStoreIdentity(storeIdentity(identity))
                .addStarts(start)
                .setLogDamaged(damaged)
                .setTotalBytes(1L << 40)
                .setFreeBytes(1L << 39);
    }

    static ByteString storeIdentity(int number) {
        byte[] identity = new byte[16];
        identity[0] = (byte) number;
        return ByteString.copyFrom(identity);
    }

    void registerNodes(int count) throws IOException {
        for (int i = 1; i <= count; i++) {
            assertEquals("", registerNode("node" + i, i, 1, false).getRefused());
        }
    }

    VolumeReply createVolume(String name) throws IOException {
        return call(
                connect("admin", Role.ADMIN),
                Rpcs.VOLUME,
                VolumeRequest.newBuilder()
                        .setCreate(
                                VolumeInfo.newBuilder()
                                        .setName(name)
                                        .setChunkBytes(1 << 20)
                                        .setReplicas(3))
                        .build(),
                VolumeReply.parser());
    }

    Mount mount(String name) throws IOException {
        return new Mount(name, "main");
    }

    Mount mount(String name, String volume) throws IOException {
        return new Mount(name, volume);
    }

    Throwable fatal() {
        return fatal.get();
    }

    /** Fails if the server has met a fatal error. */
    @Override
    public void close() throws IOException {
        assertNull(fatal());
        try {
            for (AutoCloseable each : opened) {
                each.close();
            }
            server.close();
        } catch (IOException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException(e);
        }
    }

    /** A client that answers nothing by itself. */
    final class Mount {
        final RpcClient client;
        final BlockingQueue<Recall> recalls = new LinkedBlockingQueue<>();
        final BlockingQueue<LockNoticeRequest> notices = new LinkedBlockingQueue<>();

        /** If set, it gets the next QUOTA_NOTICE, which the test then answers. */
        volatile @Nullable CompletableFuture<RpcRequest> quotaNotice;

        final byte[] mountId = new byte[16];
        LockProof lockProof = LockProof.getDefaultInstance();
        private final String volume;
        long session;
        long incarnation;
        long root;
        long sequence;
        long lockSequence;

        /** Answers SYNC_MOUNT and YIELD. Both answers may be empty. */
        volatile Consumer<RpcRequest> snapshotSteps =
                step -> step.reply(YieldReply.getDefaultInstance());

        Mount(String name, String volume) throws IOException {
            this(name, volume, authority.issue(name, Role.CLIENT, List.of()));
            open();
        }

        /** A mount without a session yet. */
        Mount(String name, String volume, TlsIdentity identity) throws IOException {
            this.volume = volume;
            byte[] bytes = name.getBytes(java.nio.charset.StandardCharsets.UTF_8);
            System.arraycopy(bytes, 0, mountId, 0, Math.min(16, bytes.length));
            client = connect(identity, this::onRequest);
        }

        private void onRequest(RpcRequest request) {
            if (request.method() == Rpcs.QUOTA_NOTICE
                    && quotaNotice instanceof CompletableFuture<RpcRequest> held
                    && held.complete(request)) {
                return;
            }
            if (request.method() == Rpcs.LOCK_NOTICE) {
                notices.add(request.decode(LockNoticeRequest.parser()));
                request.reply(LockNoticeReply.getDefaultInstance());
            } else if (request.method() == Rpcs.SYNC_MOUNT || request.method() == Rpcs.YIELD) {
                snapshotSteps.accept(request);
            } else {
                recalls.addAll(request.decode(RecallRequest.parser()).getRecallsList());
                request.reply(RecallReply.getDefaultInstance());
            }
        }

        OpenSessionReply tryOpen() {
            return ask(
                    Rpcs.OPEN_SESSION,
                    OpenSessionRequest.newBuilder()
                            .setVolume(volume)
                            .setMountId(ByteString.copyFrom(mountId))
                            .setReplacesPredecessor(true)
                            .build(),
                    OpenSessionReply.parser());
        }

        OpenSessionReply open() {
            var reply = tryOpen();
            assertEquals(0, reply.getErrno(), reply.getMessage());
            session = reply.getSession();
            incarnation = reply.getServerIncarnation();
            root = reply.getVolume().getRoot();
            sequence = 0;
            return reply;
        }

        <M extends MessageLite> M ask(Rpc<?, ?> method, MessageLite body, Parser<M> parser) {
            return call(client, method, body, parser);
        }

        <M extends MessageLite> CompletableFuture<M> askAsync(
                Rpc<?, ?> method, MessageLite body, Parser<M> parser) {
            return client.call(method, body, List.of(), TIMEOUT_MS)
                    .thenApply(reply -> decode(reply, parser));
        }

        LookupRequest lookupRequest(long parent, String name) {
            return LookupRequest.newBuilder()
                    .setSession(session)
                    .setParent(parent)
                    .setName(ByteString.copyFromUtf8(name))
                    .setCaller(CallerValue.getDefaultInstance())
                    .build();
        }

        LookupReply lookup(long parent, String name) {
            return ask(Rpcs.LOOKUP, lookupRequest(parent, name), LookupReply.parser());
        }

        SubmitRequest batch(Command.Builder... commands) {
            var request =
                    SubmitRequest.newBuilder()
                            .setSession(session)
                            .setServerIncarnation(incarnation)
                            .setFirstSequence(sequence + 1);
            sequence += commands.length;
            for (Command.Builder command : commands) {
                request.addCommands(command);
            }
            return request.build();
        }

        SubmitReply submit(Command.Builder... commands) {
            return ask(Rpcs.SUBMIT, batch(commands), SubmitReply.parser());
        }

        CompletableFuture<SubmitReply> submitAsync(Command.Builder... commands) {
            return askAsync(Rpcs.SUBMIT, batch(commands), SubmitReply.parser());
        }

        CommandResult create(long parent, String name) {
            return submit(createCommand(parent, name)).getResults(0);
        }

        AcquireLeaseReply acquire(long inode, LeaseMode mode) {
            return ask(Rpcs.ACQUIRE_LEASE, acquireRequest(inode, mode), AcquireLeaseReply.parser());
        }

        CompletableFuture<AcquireLeaseReply> acquireAsync(long inode, LeaseMode mode) {
            return askAsync(
                    Rpcs.ACQUIRE_LEASE, acquireRequest(inode, mode), AcquireLeaseReply.parser());
        }

        CompletableFuture<AcquireLeaseReply> acquireWithLayout(long inode) {
            return askAsync(
                    Rpcs.ACQUIRE_LEASE,
                    acquireRequest(inode, LeaseMode.WRITE).toBuilder().setLayout(true).build(),
                    AcquireLeaseReply.parser());
        }

        /** Returns the next recalled lease, and lets the next writer continue in this epoch. */
        void handOver(Layout written) throws InterruptedException {
            var whole = HandOver.newBuilder().setChunk(written.getChunk()).setCounter(1);
            whole.getHintBuilder().setSealed(written.getEpoch());
            giveBack(recalled(), whole.build());
        }

        /** Learns the incarnation of a restarted server. */
        void reconnect() {
            incarnation =
                    Awaitility.await()
                            .pollInterval(Duration.ofMillis(20))
                            .ignoreExceptions()
                            .until(
                                    () -> renew(false).getServerIncarnation(),
                                    known -> known != incarnation);
        }

        /** Whether the server grants WRITE again. */
        boolean reclaim(long inode) {
            var request =
                    ReclaimLeasesRequest.newBuilder()
                            .setSession(session)
                            .setServerIncarnation(incarnation);
            request.addLeasesBuilder().setInode(inode).setWrite(true);
            return ask(Rpcs.RECLAIM_LEASES, request.build(), ReclaimLeasesReply.parser())
                            .getGenerations(0)
                    != 0;
        }

        AcquireLeaseRequest acquireRequest(long inode, LeaseMode mode) {
            return AcquireLeaseRequest.newBuilder()
                    .setSession(session)
                    .setInode(inode)
                    .setMode(mode)
                    .build();
        }

        Recall recalled() throws InterruptedException {
            Recall recall = recalls.poll(TIMEOUT_MS, TimeUnit.MILLISECONDS);
            if (recall == null) {
                throw new AssertionError("no recall came");
            }
            return recall;
        }

        ReturnLeaseReply giveBack(Recall recall, HandOver... handOvers) {
            return ask(
                    Rpcs.RETURN_LEASE,
                    ReturnLeaseRequest.newBuilder()
                            .setSession(session)
                            .setInode(recall.getInode())
                            .setGeneration(recall.getGeneration())
                            .setKeep(recall.getKeep())
                            .addAllHandOvers(List.of(handOvers))
                            .build(),
                    ReturnLeaseReply.parser());
        }

        Layout layout(long inode, long index, boolean write, long knownEpoch) {
            return ask(
                            Rpcs.LAYOUT,
                            LayoutRequest.newBuilder()
                                    .setSession(session)
                                    .addWants(
                                            LayoutWant.newBuilder()
                                                    .setInode(inode)
                                                    .setChunkIndex(index)
                                                    .setWrite(write)
                                                    .setKnownEpoch(knownEpoch)
                                                    .setWrappedKey(ByteString.copyFromUtf8("key")))
                                    .build(),
                            LayoutReply.parser())
                    .getLayouts(0);
        }

        boolean sealed(Layout layout) {
            return ask(
                            Rpcs.SEALED,
                            SealedRequest.newBuilder()
                                    .setSession(session)
                                    .setChunk(layout.getChunk())
                                    .setEpoch(layout.getEpoch())
                                    .build(),
                            SealedReply.parser())
                    .getAccepted();
        }

        LockReply lock(long inode, LockOp op) {
            LockRequest.Builder request =
                    LockRequest.newBuilder()
                            .setSession(session)
                            .setInode(inode)
                            .setSequence(++lockSequence);
            LockCodec.encode(op, request);
            if (op instanceof LockOp.Reclaim) {
                request.setProof(lockProof);
            }
            LockReply reply = ask(Rpcs.LOCK, request.build(), LockReply.parser());
            lockProof = reply.hasProof() ? reply.getProof() : lockProof;
            return reply;
        }

        /** A write lock of the bytes 0 to 9. */
        RangeLock range() {
            var owner = new LockOwner(new SessionId(session), LockKind.POSIX, 1);
            return new RangeLock(owner, true, 0, 9, 0);
        }

        LockStatus lock(long inode, boolean waits) {
            return lock(inode, new LockOp.Lock(range(), waits, session)).getStatus();
        }

        LockStatus unlock(long inode) {
            return lock(inode, new LockOp.Unlock(range().owner(), 0, 9)).getStatus();
        }

        LockNoticeRequest noticed() throws InterruptedException {
            LockNoticeRequest notice = notices.poll(TIMEOUT_MS, TimeUnit.MILLISECONDS);
            if (notice == null) {
                throw new AssertionError("no notice came");
            }
            return notice;
        }

        RenewReply renew(boolean reclaimed) {
            return ask(
                    Rpcs.RENEW,
                    RenewRequest.newBuilder()
                            .setSession(session)
                            .setReclaimedIncarnation(reclaimed ? incarnation : 0)
                            .build(),
                    RenewReply.parser());
        }
    }

    static Command.Builder createCommand(long parent, String name) {
        return Command.newBuilder()
                .setTimeNs(1)
                .setCreate(
                        CreateCommandValue.newBuilder()
                                .setParent(parent)
                                .setName(ByteString.copyFromUtf8(name))
                                .setMode(0100644)
                                .setOpen(true));
    }

    static Command.Builder truncateCommand(long inode) {
        return Command.newBuilder()
                .setTimeNs(3)
                .setSetAttributes(
                        SetAttributesCommandValue.newBuilder().setInode(inode).setSize(0));
    }

    static Command.Builder unlinkCommand(long parent, String name) {
        return Command.newBuilder()
                .setTimeNs(2)
                .setUnlink(
                        UnlinkCommandValue.newBuilder()
                                .setParent(parent)
                                .setName(ByteString.copyFromUtf8(name)));
    }
}
