package org.keelfs.client.mount;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.WaitReasons;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.BufferedFileData;
import org.keelfs.client.data.DataConfig;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.lock.FileLocks;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.meta.SessionConfig;
import org.keelfs.client.meta.SessionListener;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.NodeConnections;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.client.vfs.Vfs;
import org.keelfs.config.Diagnosis;
import org.keelfs.config.Release;
import org.keelfs.config.SecretFile;
import org.keelfs.config.TlsFiles;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.MasterKey;
import org.keelfs.join.CertificateKeeper;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.MetricsEndpoint;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.ExplainReply;
import org.keelfs.wire.proto.MetadataProto.ExplainRequest;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All parts of a client except the kernel adapter: session, leases, caches, data path and the VFS
 * core. A mount adds an adapter. The command line uses the client without one.
 */
public final class ClientStack implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClientStack.class);

    private static final int METADATA_CONNECTIONS = 1;

    /** Two connections, so that the encryption of one frame does not hold up the next. */
    private static final int NODE_CONNECTIONS = 2;

    private static final int DIRECTORIES_MAX = 20_000;

    /** Time for the kernel to send mapped pages when a mount in use ends. */
    private static final int STORES_S = 5;

    /** Shutting down gives up after this time without progress. {@code down} relies on it. */
    private static final int STUCK_S = 30;

    private static final int PASSWORD_BYTES_MAX = 4096;

    /** Pause between looks at operations that wait. */
    private static final long INSPECTION_NS = 1_000_000_000L;

    /** Time for the server to say for whom the mount waits. */
    private static final long EXPLAIN_MS = 1_000;

    private final MountIdentity identity;
    private final RpcTransport transport;
    private final ScheduledExecutorService timer;
    private final ExecutorService blocking = Executors.newVirtualThreadPerTaskExecutor();
    private final ExecutorService notifier;
    private final MetadataSession session;

    /** For calls that must not wait behind those of programs. */
    private final RpcClient aside;

    private final Leases leases;
    private final FileLocks locks;
    private @Nullable ChunkIo chunkIo;
    private volatile @Nullable BufferedFileData data;
    private volatile @Nullable Vfs vfs;
    private volatile @Nullable MountInspector inspector;
    private @Nullable MetricsEndpoint metrics;
    private volatile Supplier<DiagnoseReply> diagnosis = DiagnoseReply::getDefaultInstance;
    private @Nullable CertificateKeeper keeper;

    private ClientStack(MountConfig config, MountIdentity identity, RpcTransport transport) {
        this.identity = identity;
        this.transport = transport;
        this.timer =
                Executors.newSingleThreadScheduledExecutor(
                        Thread.ofPlatform().daemon().name("keelfs-timer").factory());
        this.notifier =
                Executors.newSingleThreadExecutor(
                        Thread.ofPlatform().daemon().name("keelfs-invalidate").factory());
        var sessionConfig =
                new SessionConfig(
                        config.volume(),
                        identity.id(),
                        config.operationTimeoutMs(),
                        config.leaseMarginMs());
        this.session =
                new MetadataSession(
                        sessionConfig,
                        new Events(),
                        handler ->
                                transport.connect(
                                        config.metadataHost(),
                                        config.metadataPort(),
                                        Role.METADATA,
                                        METADATA_CONNECTIONS,
                                        handler),
                        Clock.SYSTEM,
                        timer,
                        blocking);
        this.aside =
                transport.connect(config.metadataHost(), config.metadataPort(), Role.METADATA, 1);
        this.leases = new Leases(session, config.operationTimeoutMs());
        this.locks = new FileLocks(session, blocking, Host.number(), config.operationTimeoutMs());
    }

    /** {@link #open(MountConfig, String, Activity, KernelCache)} without an adapter. */
    public static ClientStack open(MountConfig config) {
        return open(config, "(command)", new Activity(List::of), KernelCache.NONE);
    }

    /**
     * Connects and opens the volume. Throws an FsException with a message of one line, and leaves
     * nothing behind.
     *
     * @param directory where the volume is mounted, for people
     * @param activity of the adapter
     * @param kernel the adapter's view of the kernel's caches
     */
    public static ClientStack open(
            MountConfig config, String directory, Activity activity, KernelCache kernel) {
        byte[] password = readPassword(config.passwordFile());
        MountIdentity identity = MountIdentity.take(config.stateDir());
        ClientStack stack = null;
        try {
            TlsIdentity tls = TlsFiles.load(config.ca(), config.cert(), config.key(), Role.CLIENT);
            stack = new ClientStack(config, identity, new RpcTransport(tls, RpcConfig.DEFAULT));
            stack.session.open();
            stack.keepCertificate(config);
            stack.assemble(config, password, directory, activity, kernel);
            return stack;
        } catch (IOException e) {
            throw new FsException(Errno.EACCES, "certificates cannot be used: " + e.getMessage());
        } finally {
            if (stack == null || stack.vfs == null) {
                giveUp(stack, identity);
            }
        }
    }

    private static void giveUp(@Nullable ClientStack stack, MountIdentity identity) {
        if (stack == null) {
            identity.close();
        } else {
            stack.session.close();
            stack.closeParts();
        }
    }

    private static byte[] readPassword(Path file) {
        try {
            SecretFile.requirePrivate(file);
            if (Files.size(file) > PASSWORD_BYTES_MAX) {
                throw new FsException(Errno.EINVAL, file + " is too large for a password file");
            }
            String first = Files.readString(file).lines().findFirst().orElse("");
            return first.getBytes(java.nio.charset.StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new FsException(Errno.ENOENT, "password file " + file + " cannot be read");
        }
    }

    private void assemble(
            MountConfig config,
            byte[] password,
            String directory,
            Activity activity,
            KernelCache kernel) {
        MasterKey master = Keyring.open(session.volume().getKeyring().toByteArray(), password);
        int chunkBytes = session.volume().getChunkBytes();
        QuorumConfig quorum = QuorumConfig.of(chunkBytes, config.operationTimeoutMs());
        var nodes =
                new NodeConnections(
                        (host, port) -> transport.connect(host, port, Role.NODE, NODE_CONNECTIONS),
                        quorum);
        var cache = new MetadataCache(config.inodesMax(), DIRECTORIES_MAX);
        var names =
                new NamespaceWriter(
                        session,
                        leases,
                        cache,
                        !config.syncNamespace(),
                        config.operationTimeoutMs());
        var io =
                new ChunkIo(
                        quorum, new SessionLayouts(session, leases, names), nodes, timer, blocking);
        chunkIo = io;
        var dataConfig =
                new DataConfig(
                        chunkBytes,
                        config.writeBufferBytes(),
                        config.cleanCacheBytes(),
                        config.dirtyAgeMs(),
                        DataConfig.READ_AHEAD_BYTES_MAX,
                        config.operationTimeoutMs());
        var files =
                new BufferedFileData(
                        dataConfig, io, master, names::isMadeElseSend, blocking, timer);
        data = files;
        inspect(config, directory, activity, cache, io, files);
        Meters meters =
                MountMetrics.of(transport.statistics(), files.statistics(), io.rounds(), activity);
        metrics = MountMetrics.serve(config.metricsPort(), meters);
        diagnosis = () -> diagnose(config, meters);
        Vfs core =
                new Vfs(
                        session,
                        leases,
                        locks,
                        names,
                        cache,
                        data,
                        Clock.SYSTEM,
                        config.accessRule(),
                        notifier,
                        kernel);
        vfs = core;
        // Each fsync(2) wakes this thread. A virtual one would wake two more threads of the JDK.
        Thread.ofPlatform().daemon().name("keelfs-sender").start(core.sender());
        var _ =
                timer.scheduleWithFixedDelay(
                        () -> blocking.execute(core::sendSettled), 1, 1, TimeUnit.SECONDS);
    }

    private void inspect(
            MountConfig config,
            String directory,
            Activity activity,
            MetadataCache cache,
            ChunkIo io,
            BufferedFileData files) {
        var reasons =
                new WaitReasons(
                        new InodeId(session.volume().getRoot()),
                        cache,
                        locks,
                        io,
                        files,
                        config.metadataHost() + ":" + config.metadataPort(),
                        this::othersInTheWay);
        var fresh =
                new MountInspector(
                        Host.name(),
                        directory,
                        Release.VERSION,
                        activity,
                        reasons,
                        transport::certificateUntilMs);
        inspector = fresh;
        blocking.execute(
                () -> {
                    while (!blocking.isShutdown()) {
                        LockSupport.parkNanos(INSPECTION_NS);
                        try {
                            fresh.watch();
                        } catch (RuntimeException e) {
                            LOG.warn("Cannot tell what programs wait for", e);
                        }
                    }
                });
    }

    private DiagnoseReply diagnose(MountConfig config, Meters meters) {
        byte[] waits = inspector().answer(Name.of(MountInspector.WAITS), 0, 0);
        var more =
                Map.of(
                        "metrics.txt",
                        meters.scrape(),
                        "waits.json",
                        new String(waits, StandardCharsets.UTF_8));
        try {
            byte[] zip = Diagnosis.zip(config, more);
            return DiagnoseReply.newBuilder().setZip(ByteString.copyFrom(zip)).build();
        } catch (IOException e) {
            throw new FsException(Errno.EIO, String.valueOf(e.getMessage()));
        }
    }

    /** Asks the server for whom this mount waits. Null: the server does not answer. */
    private @Nullable ExplainReply othersInTheWay() {
        try {
            var question = ExplainRequest.newBuilder().setSession(session.id()).build();
            RpcReply reply = aside.call(RpcMethod.EXPLAIN, question, EXPLAIN_MS).join();
            try {
                return reply.decode(ExplainReply.parser());
            } finally {
                reply.release();
            }
        } catch (CompletionException | FsException _) {
            return null;
        }
    }

    /** Tells what happens on this mount. */
    public MountInspector inspector() {
        return Objects.requireNonNull(inspector, "not open");
    }

    public Vfs fileSystem() {
        Vfs core = vfs;
        if (core == null) {
            throw new IllegalStateException("not open");
        }
        return core;
    }

    /** Passes events of the session on to the parts. */
    private final class Events implements SessionListener {
        @Override
        public long writeBackProgress() {
            BufferedFileData files = data;
            return files == null ? 0 : files.statistics().storedRuns();
        }

        @Override
        public MountReport report() {
            MountInspector known = inspector;
            return known == null ? MountReport.getDefaultInstance() : known.report();
        }

        @Override
        public DiagnoseReply diagnose() {
            return diagnosis.get();
        }

        @Override
        public void onRecalls(List<Recall> recalls) {
            Vfs core = vfs;
            if (core != null) {
                core.leaseReturns().onRecalls(recalls);
            }
        }

        @Override
        public void onLockNotice(LockNoticeRequest notice) {
            locks.events().onNotice(notice);
        }

        @Override
        public void onSessionLost() {
            locks.events().onSessionLost();
            Vfs core = vfs;
            if (core != null) {
                core.onSessionLost();
            }
        }

        @Override
        public void onSuspended() {
            Vfs core = vfs;
            if (core != null) {
                core.onSuspended();
            }
        }

        @Override
        public byte[] onIdentityInUse(String message) {
            LOG.warn("{}; this mount takes a new identity", message);
            return identity.renew();
        }

        @Override
        public void onServerRestarted(RestartedServer server) {
            Vfs core = vfs;
            if (core != null) {
                core.leaseReturns().reclaimAll(server);
            }
            locks.events().reclaimAll(server);
        }
    }

    /** {@link Vfs#takeStores}. Gives up after {@value #STORES_S} s. */
    void takeStores() {
        var done = blocking.submit(() -> fileSystem().takeStores());
        for (int i = 0; i < STORES_S && !endsWithinASecond(done); i++) {
            LOG.info("Mapped pages are still to be written");
        }
    }

    /**
     * Writes everything back. Returns the files that could not be saved, or an empty list when
     * everything is durable. Gives up after {@value #STUCK_S} s without progress.
     */
    public List<String> flush() {
        var done = blocking.submit(() -> fileSystem().flushAll());
        int last = -1;
        int still = 0;
        while (!done.isDone() && still < STUCK_S) {
            if (endsWithinASecond(done)) {
                break;
            }
            int dirty = fileSystem().unsaved().size();
            still = dirty == last ? still + 1 : 0;
            last = dirty;
            LOG.info("Unmounting: {} files are still to be written", dirty);
        }
        return fileSystem().unsaved().stream().map(fileSystem()::describe).toList();
    }

    private static boolean endsWithinASecond(java.util.concurrent.Future<?> done) {
        try {
            var _ = done.get(1, TimeUnit.SECONDS);
            return true;
        } catch (java.util.concurrent.TimeoutException e) {
            return false;
        } catch (java.util.concurrent.ExecutionException e) {
            LOG.error("Not everything could be written: {}", e.getMessage());
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return true;
        }
    }

    /** Returns the leases, ends the session and frees everything. Call {@link #flush} before. */
    @Override
    public void close() {
        try {
            fileSystem().leaseReturns().giveBackAll();
        } catch (FsException e) {
            LOG.warn("Leases could not be returned: {}", e.getMessage());
        }
        session.close();
        closeParts();
    }

    /** A mount may run for longer than a certificate is good. */
    private void keepCertificate(MountConfig config) {
        keeper =
                new CertificateKeeper(
                        () -> TlsFiles.load(config.ca(), config.cert(), config.key(), Role.CLIENT),
                        config.cert(),
                        CertificateKeeper.over(aside),
                        transport,
                        blocking);
    }

    private void closeParts() {
        if (keeper != null) {
            keeper.close();
        }
        timer.shutdownNow();
        if (metrics != null) {
            metrics.close();
        }
        if (data != null) {
            data.close();
        }
        if (chunkIo != null) {
            chunkIo.close();
        }
        transport.close();
        notifier.shutdownNow();
        blocking.shutdownNow();
        identity.close();
    }
}
