package org.keelfs.client.mount;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.PauseDetector;
import org.keelfs.base.Plural;
import org.keelfs.base.Release;
import org.keelfs.client.activity.AccessLog;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.activity.AuditedFileSystem;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.WaitReasons;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.RequestScope;
import org.keelfs.client.block.BlockDevices;
import org.keelfs.client.block.BlockParts;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.BufferedFileData;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.lock.FileLocks;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.meta.ServerNews;
import org.keelfs.client.meta.SessionConfig;
import org.keelfs.client.meta.SessionListener;
import org.keelfs.client.names.EncryptedFileSystem;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.pack.ChunkMapComparison;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.pack.Repacker;
import org.keelfs.client.permissions.CheckedFileSystem;
import org.keelfs.client.permissions.ReadOnlySnapshots;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.NodeConnections;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.client.restart.Receipts;
import org.keelfs.client.vfs.Vfs;
import org.keelfs.client.vfs.VfsOptions;
import org.keelfs.config.SecretText;
import org.keelfs.config.TlsFiles;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.join.CertificateRenewer;
import org.keelfs.metrics.Meters;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.LeaderFinder;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.ExplainReply;
import org.keelfs.wire.proto.MetadataProto.ExplainRequest;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.NewestKeys;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.MetadataProto.Revocation;
import org.keelfs.wire.proto.MetadataProto.UpgradeTurnRequest;
import org.keelfs.wire.proto.PeopleProto.NamedId;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds and owns all parts of a client except the kernel adapter: session, leases, caches, data
 * path and the VFS core. It connects the parts, runs their periodic tasks, forwards session events
 * to them, and closes them in reverse order. A mount adds a kernel adapter on top, while the
 * command line uses the client without one.
 */
public final class ClientStack implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClientStack.class);

    private static final int DIRECTORIES_MAX = 20_000;

    /**
     * Seconds allowed for the kernel to write back mapped pages when a mount is shut down while in
     * use.
     */
    private static final int STORES_S = 5;

    /** Shutting down gives up after this time without progress. {@code down} relies on it. */
    private static final int STUCK_S = 30;

    /** Seconds between probes of unresponsive storage nodes. */
    private static final int PROBE_S = 3;

    /** Interval between checks of waiting operations. */
    private static final long INSPECTION_NS = 1_000_000_000L;

    /** Time for the server to name the mounts that block this one. */
    private static final long EXPLAIN_MS = 1_000;

    /** Closes the parts, the last opened one first. */
    private final Deque<Runnable> closers;

    private final MountIdentity identity;
    private final RpcTransport transport;
    private final ScheduledExecutorService timer =
            Executors.newSingleThreadScheduledExecutor(daemon("keelfs-timer"));
    private final ExecutorService blocking = Executors.newVirtualThreadPerTaskExecutor();

    private final LeaderFinder leader;
    private final MetadataSession session;
    private final KeyKeeper keeper;

    /** Connection for calls that must not queue behind those of applications. */
    private final RpcCaller control;

    private final Leases leases;
    private final FileLocks locks;
    private final MetadataCache cache;
    private final PlainNames plainNames;
    private final NodeConnections nodes;
    private final BufferedFileData data;
    private final ResumeGate resumeGate;
    private final Vfs vfs;
    private final AccessLog accesses = new AccessLog();
    private final CheckedFileSystem checked;
    private final IntSupplier shownSnapshot;
    private final BlockParts blockParts;
    private final MountInspector inspector;
    private final Meters meters;
    private final MountConfig config;
    private final SessionParts sessionParts;
    private final SessionTakeover takeover;

    /**
     * Whether the constructor has finished. The session delivers events before that, but has no
     * leases until then.
     */
    private volatile boolean serving;

    /**
     * Builds and connects all parts.
     *
     * @param closers receives each opened part, so that the caller can close them after a failure
     */
    private ClientStack(
            MountConfig config,
            ClientKind kind,
            String directory,
            AdapterParts adapter,
            long mirrorTurn,
            Deque<Runnable> closers)
            throws IOException {
        this.config = config;
        this.closers = closers;
        SecretText password = KeyKeeper.readPassword(config);
        if (!adapter.isSuccessor() && adapter.record().isKept()) {
            var _ = adapter.record().take();
            adapter.record().forgetInherited();
        }
        this.identity =
                adapter.isSuccessor()
                        ? MountIdentity.forTrial(config.stateDir(), adapter.record())
                        : MountIdentity.take(config.stateDir());
        closers.push(identity::close);
        closers.push(blocking::shutdownNow);

        this.transport = ClientNetwork.transport(tls(), config);
        closers.push(transport::close);
        closers.push(timer::shutdownNow);
        var incoming =
                new AtomicReference<RpcHandler>(
                        request -> request.fail(RpcStatus.BUSY, "the mount starts"));
        this.leader = newFinder(request -> incoming.get().onRequest(request));
        this.control = leader.side();
        this.session = newSession(kind, adapter, mirrorTurn, incoming::set);
        leader.onNewLeader(session::onServerChanged);
        closers.push(session::close);
        long timeoutMs = config.timeoutMs(kind);
        this.leases = new Leases(session, timeoutMs);
        this.locks = new FileLocks(session, blocking, Host.number(), timeoutMs, adapter.record());
        session.open();
        keepCertificate();

        this.keeper = KeyKeeper.of(config, password, session);
        VolumeKeys keys = keeper.keys();
        this.cache = new MetadataCache(config.inodesMax(), DIRECTORIES_MAX, adapter.record());
        this.plainNames = new PlainNames(keys, cache);
        NamespaceWriter names = newWriter(timeoutMs, adapter);
        var quorum = QuorumConfig.of(session.volume().getChunkBytes(), timeoutMs);
        this.nodes = ClientNetwork.nodes(transport, quorum, config);
        closers.push(nodes.missed()::awaitSettled);
        var io =
                new ChunkIo(
                        quorum, new SessionLayouts(session, leases, names), nodes, timer, blocking);
        closers.push(io::close);
        DiskCache disk = DiskCaches.open(config, adapter, keys, closers::push);
        this.data = newData(io, names, timeoutMs, disk);
        closers.push(data::close);
        this.resumeGate = new ResumeGate(nodes, data);
        Activity activity = adapter.activity();
        this.inspector = newInspector(directory, activity, io);
        this.meters = newMeters(io, activity, disk);
        this.vfs = newVfs(names, io, adapter);
        this.checked = new CheckedFileSystem(vfs, session);
        this.shownSnapshot = followShownSnapshot(kind);
        this.blockParts = newBlockParts(io);
        this.sessionParts =
                new SessionParts(
                        session,
                        identity,
                        io,
                        vfs,
                        data,
                        cache,
                        keys,
                        new Receipts(adapter.record()),
                        adapter.record());
        this.takeover = new SessionTakeover(sessionParts, adapter.isSuccessor());
        serving = true;
    }

    private NamespaceWriter newWriter(long timeoutMs, AdapterParts adapter) {
        return new NamespaceWriter(
                session,
                leases,
                cache,
                Clock.SYSTEM,
                !config.syncNamespace() && !config.sync(),
                timeoutMs,
                adapter.record(),
                () -> !adapter.hearsSync().getAsBoolean() && config.storesAtClose(false));
    }

    private Vfs newVfs(NamespaceWriter names, ChunkIo io, AdapterParts adapter) {
        leases.connect(io::expectLayout);
        ExecutorService notifier = Executors.newSingleThreadExecutor(daemon("keelfs-invalidate"));
        closers.addLast(notifier::shutdownNow);
        var options =
                new VfsOptions(
                        config.atimePolicy(),
                        () -> config.storesAtClose(adapter.hearsSync().getAsBoolean()),
                        adapter.jobs(),
                        adapter.record(),
                        new Repacker(io, keeper.keys(), new SessionPacks(session), blocking),
                        Host::isOwner);
        return new Vfs(
                session,
                leases,
                locks,
                names,
                cache,
                data,
                Clock.SYSTEM,
                options,
                notifier,
                adapter.kernel());
    }

    private static ThreadFactory daemon(String name) {
        return Thread.ofPlatform().daemon().name(name).factory();
    }

    private TlsIdentity tls() {
        return TlsFiles.load(config.ca(), config.cert(), config.key(), Role.CLIENT, Role.PERSON);
    }

    private LeaderFinder newFinder(RpcHandler incoming) {
        return new LeaderFinder(
                transport,
                config.metadataHost(),
                config.metadataPort(),
                config.cert(),
                blocking,
                incoming);
    }

    private MetadataSession newSession(
            ClientKind kind, AdapterParts adapter, long mirrorTurn, Consumer<RpcHandler> incoming) {
        var progress = new PauseDetector(transport.progress(), System::nanoTime);
        var _ =
                timer.scheduleWithFixedDelay(
                        progress::tick, 0, PauseDetector.TICK_MS, TimeUnit.MILLISECONDS);
        var sessionConfig =
                new SessionConfig(
                        config.volume(),
                        identity.id(),
                        config.timeoutMs(kind),
                        config.leaseMarginMs(),
                        kind == ClientKind.DAEMON && !adapter.isSuccessor(),
                        adapter.record(),
                        mirrorTurn);
        return new MetadataSession(
                sessionConfig,
                new Events(),
                handler -> {
                    incoming.accept(handler);
                    return leader;
                },
                control,
                progress,
                Clock.SYSTEM,
                timer,
                blocking);
    }

    /**
     * Opens a client for a command, as {@link #open(MountConfig, ClientKind, String, AdapterParts)}
     * does.
     *
     * @param purpose shown in place of the mounted directory in {@code keelfs status}
     */
    public static ClientStack open(MountConfig config, String purpose) {
        return open(config, ClientKind.COMMAND, purpose);
    }

    /** Opens a client of the given kind without a kernel adapter. */
    public static ClientStack open(MountConfig config, ClientKind kind, String purpose) {
        return open(config, kind, purpose, AdapterParts.none());
    }

    /**
     * Connects and opens the volume. On failure, closes everything that was opened and throws an
     * FsException with a one-line message.
     *
     * @param directory where the volume is mounted, for display to users
     */
    public static ClientStack open(
            MountConfig config, ClientKind kind, String directory, AdapterParts adapter) {
        return open(config, kind, directory, adapter, 0);
    }

    /**
     * Opens a client for a mirror.
     *
     * @param turn the turn in which it writes the copy, or 0 if it only reads
     */
    public static ClientStack openForMirror(MountConfig config, ClientKind kind, long turn) {
        return open(config, kind, "(mirror)", AdapterParts.none(), turn);
    }

    private static ClientStack open(
            MountConfig config,
            ClientKind kind,
            String directory,
            AdapterParts adapter,
            long mirrorTurn) {
        var closers = new ArrayDeque<Runnable>();
        ClientStack stack = null;
        try {
            stack = new ClientStack(config, kind, directory, adapter, mirrorTurn, closers);
            stack.startTasks(adapter.jobs());
            return stack;
        } catch (IOException e) {
            throw new FsException(Errno.EACCES, "certificates cannot be used: " + e.getMessage());
        } finally {
            if (stack == null) {
                closers.forEach(Runnable::run);
            }
        }
    }

    private BufferedFileData newData(
            ChunkIo io, NamespaceWriter names, long timeoutMs, @Nullable DiskCache disk) {
        return new BufferedFileData(
                config.dataPath(session.volume().getChunkBytes(), timeoutMs),
                io,
                keeper.keys(),
                inode -> !takeover.isRestoring() && names.areTruncationsKnownElseSend(inode),
                blocking,
                timer,
                session.record().pages(),
                disk);
    }

    /**
     * A command stays in the snapshot in which it has begun, so that its result is of one state.
     */
    private IntSupplier followShownSnapshot(ClientKind kind) {
        ServerNews news = session.news();
        news.onLiveTreeHidden(vfs::revalidateKernel);
        int first = news.shownSnapshot();
        return kind == ClientKind.COMMAND && first != 0 ? () -> first : news::shownSnapshot;
    }

    private BlockParts newBlockParts(ChunkIo io) {
        return new BlockParts(
                fileSystemAt(InodeId.ROOT), checked, session, locks, io, keeper.keys(), blocking);
    }

    private Meters newMeters(ChunkIo io, Activity activity, @Nullable DiskCache disk) {
        return MountMetrics.of(
                transport.statistics(), data.statistics(), io.rounds(), nodes, activity, disk);
    }

    private void serveMetrics() {
        closers.push(MountMetrics.serve(config.metricsPort(), meters, timer));
    }

    private MountInspector newInspector(String directory, Activity activity, ChunkIo io)
            throws IOException {
        var reasons =
                new WaitReasons(
                        new InodeId(session.volume().getRoot()),
                        plainNames::path,
                        locks,
                        io,
                        data,
                        resumeGate::waitsFor,
                        leader::address,
                        this::othersInTheWay);
        return new MountInspector(
                Host.name(),
                plainNames.reported(directory),
                PeerIdentity.fingerprintOf(TlsIdentity.readCertificate(config.ca())),
                activity,
                reasons,
                transport::certificateUntilMs,
                keeper.keys().isPrivate());
    }

    private void startTasks(Jobs jobs) {
        if (!takeover.isRestoring()) {
            serveMetrics();
        }
        // Each fsync(2) wakes this thread. A virtual one would wake two more threads of the JDK.
        daemon("keelfs-sender").newThread(vfs.sender()).start();
        var _ = timer.scheduleWithFixedDelay(nodes::probe, PROBE_S, PROBE_S, TimeUnit.SECONDS);
        var _ =
                timer.scheduleWithFixedDelay(
                        () -> inBackground(vfs::sendSettled), 1, 1, TimeUnit.SECONDS);
        var _ =
                timer.scheduleWithFixedDelay(
                        () -> inBackground(this::sweep), 1, 1, TimeUnit.MINUTES);
        blocking.execute(
                () -> {
                    while (!blocking.isShutdown()) {
                        LockSupport.parkNanos(INSPECTION_NS);
                        try {
                            jobs.sweep();
                            inspector.watch();
                        } catch (RuntimeException e) {
                            LOG.warn("Cannot tell what programs wait for", e);
                        }
                    }
                });
    }

    private void inBackground(Runnable task) {
        if (!takeover.isRestoring()) {
            blocking.execute(task);
        }
    }

    private void sweep() {
        vfs.sweep();
        locks.events().sweep();
    }

    /** Asks the server which mounts block this one. Returns null if the server does not respond. */
    private @Nullable ExplainReply othersInTheWay() {
        try {
            var question = ExplainRequest.newBuilder().setSession(session.id()).build();
            return control.call(Rpcs.EXPLAIN, question, EXPLAIN_MS).join();
        } catch (CompletionException | FsException _) {
            return null;
        }
    }

    /** Returns the result of {@link RpcTransport#hiddenFailure}. */
    public @Nullable String hiddenFailure() {
        return transport.hiddenFailure();
    }

    /** Returns the steps with which this process passes its session to a successor. */
    public SessionRelease release() {
        return new SessionRelease(sessionParts);
    }

    /** The scope in which an adapter runs the kernel's requests. */
    public RequestScope requests() {
        return sessionParts.receipts();
    }

    SessionParts parts() {
        return sessionParts;
    }

    /** Returns the steps with which this process becomes the one that serves its mount. */
    public SessionTakeover takeover() {
        return takeover;
    }

    /** Takes what the previous process has held until its end: the state directory and a port. */
    public void onTakenOver() {
        if (shownSnapshot.getAsInt() != 0) {
            vfs.revalidateKernel(); // The previous process may have shown the live tree.
        }

        serveMetrics();
        blocking.execute(
                () -> {
                    try {
                        while (!blocking.isShutdown() && !identity.tryLockInherited()) {
                            LockSupport.parkNanos(INSPECTION_NS);
                        }
                    } catch (IOException e) {
                        LOG.warn("Cannot lock {}: {}", config.stateDir(), e.toString());
                    }
                });
    }

    /** Returns a line about a server that must be upgraded before this release may serve, or "". */
    String awaitedUpgrade() {
        var request = UpgradeTurnRequest.newBuilder().setRelease(Release.VERSION).build();
        return session.call(Rpcs.UPGRADE_TURN, _ -> request).getWaitsFor();
    }

    /** The number by which the metadata server identifies the volume. */
    int volumeId() {
        return session.volume().getId();
    }

    /** Returns the inspector that reports this mount's activity. */
    public MountInspector inspector() {
        return inspector;
    }

    /** Returns the path of an inode, as {@link PlainNames#path} does. */
    String path(InodeId inode) {
        return plainNames.path(inode);
    }

    /** A new packer. The caller closes it. */
    public Packer packer() {
        return new Packer(
                blockParts.io(), keeper.keys(), vfs.packed(), new SessionPacks(session), blocking);
    }

    public ChunkMapComparison chunkMaps() {
        return new ChunkMapComparison(blockParts.io(), vfs.packed());
    }

    public VolumeSnapshots snapshots() {
        return new VolumeSnapshots(session, plainNames);
    }

    /**
     * Returns the layer that offers the operations that {@link FileSystem} lacks. It does not
     * accept plaintext names.
     */
    public CheckedFileSystem checked() {
        return checked;
    }

    /** The block devices of the volume, for this user. */
    public BlockDevices devices(Call call) {
        return new BlockDevices(blockParts, call);
    }

    /** The users and groups of the cluster that have these names or ids. */
    public List<NamedId> resolve(ResolveNamesRequest request) {
        return session.call(Rpcs.RESOLVE_NAMES, _ -> request).getFoundList();
    }

    public Vfs vfs() {
        return vfs;
    }

    /** Returns a counter that increases while write-back makes progress. */
    public long writeBackSteps() {
        return data.statistics().writeBackSteps();
    }

    /**
     * Returns the file system for mounts, commands and block devices. It accepts plaintext names.
     */
    public FileSystem fileSystem() {
        return blockParts.files();
    }

    /** Like {@link #fileSystem}, for a mount whose paths begin at this directory. */
    FileSystem fileSystemAt(InodeId top) {
        return top.isInSnapshot()
                ? decorated()
                : new ShownSnapshot(decorated(), vfs, shownSnapshot, top);
    }

    /** Wraps the permission-checking layer in its decorators, from the inside out. */
    private FileSystem decorated() {
        var audited = new AuditedFileSystem(checked, accesses, vfs::in);
        var guarded = new ReadOnlySnapshots(audited, vfs::in);
        return keeper.keys().isPrivate()
                ? new EncryptedFileSystem(guarded, keeper.keys(), vfs::in)
                : guarded;
    }

    /** Passes events of the session on to the parts. */
    private final class Events implements SessionListener {
        @Override
        public long writeBackProgress() {
            // A mount that waits for space is not stuck, and an eviction would drop its bytes.
            return serving
                    ? data.statistics().writeBackSteps() + data.statistics().refusedRuns()
                    : 0;
        }

        @Override
        public MountReport report() {
            if (!serving) {
                return MountReport.getDefaultInstance();
            }
            return accesses.addTo(nodes.missed().addTo(inspector.report())).toBuilder()
                    .setKeyGeneration(keeper.keys().generation())
                    .setConflicts(
                            vfs.conflicts()
                                    .report(
                                            keeper.keys().isPrivate()
                                                    ? InodeId::toString
                                                    : plainNames::path))
                    .setNetwork(ClientNetwork.report(config, nodes))
                    .setRestarts(takeover.report())
                    .setStoppedJobs(vfs.jobs().report(keeper.keys().isPrivate()))
                    .build();
        }

        @Override
        public void onKeys(NewestKeys keys) {
            if (serving) {
                keeper.onKeys(keys.getGeneration(), keys.getSlot());
            }
        }

        @Override
        public void onNodeAddresses(List<Replica> addresses) {
            if (serving) {
                addresses.forEach(nodes::learn);
            }
        }

        @Override
        public void onRevoked(List<Revocation> nodes) {
            if (!nodes.isEmpty()) {
                transport.revoke(
                        nodes.stream()
                                .collect(
                                        Collectors.toMap(
                                                Revocation::getName,
                                                Revocation::getUntilMs,
                                                Math::max)));
            }
        }

        @Override
        public void onReported(MountReport report) {
            if (serving) {
                nodes.missed().onReported(report);
                accesses.onReported(report);
            }
        }

        @Override
        public DiagnoseReply diagnose() {
            return serving
                    ? plainNames.diagnosis(config, meters, inspector)
                    : DiagnoseReply.getDefaultInstance();
        }

        @Override
        public void onRecalls(List<Recall> recalls) {
            if (serving) {
                vfs.leaseReturns().onRecalls(recalls);
            }
        }

        @Override
        public void onSnapshotStep(RpcRequest request) {
            if (serving && !takeover.isRestoring()) {
                new SnapshotSteps(vfs.finalFlush(), blockParts.io(), blocking).onRequest(request);
            } else {
                request.fail(RpcStatus.BUSY, "the mount starts");
            }
        }

        @Override
        public void onLockNotice(LockNoticeRequest notice) {
            // The takeover ends all delegations and waits anyway.
            if (serving && !takeover.isRestoring()) {
                locks.events().onNotice(notice);
            }
        }

        @Override
        public void onSessionLost() {
            locks.events().onSessionLost();
            if (serving) {
                // A snapshot waits only for the layouts of open sessions.
                blockParts.io().yieldEpochs();
                vfs.onSessionLost();
            }
        }

        @Override
        public void onSuspended() {
            if (serving) {
                vfs.revalidateKernel();
            }
        }

        @Override
        public byte[] onIdentityInUse(String message) {
            LOG.warn("{}; this mount takes a new identity", message);
            return identity.renew();
        }

        @Override
        public void onServerRestarted(RestartedServer server) {
            if (server.isResumeBegun()) {
                server.resume(vfs.inUse());
                return;
            }
            if (server.hasSuspended()) {
                FsException.require(serving, Errno.EAGAIN, "the mount starts");
                blockParts.io().yieldEpochs();
                resumeGate.await(server);

                vfs.resume(server);
                return;
            }
            if (serving) {

                vfs.leaseReturns().reclaimAll(server);
            }
            locks.events().reclaimAll(server);
        }
    }

    /**
     * Runs {@link org.keelfs.client.vfs.FinalFlush#flushMappedPages}, and gives up after {@value
     * #STORES_S} s.
     */
    void flushMappedPages() {
        var done = blocking.submit(() -> vfs.finalFlush().flushMappedPages());
        for (int i = 0; i < STORES_S && !endsWithinASecond(done); i++) {
            LOG.info("Mapped pages are still to be written");
        }
        if (!done.isDone()) {
            vfs.finalFlush().giveUpMappedPages();
        }
    }

    /**
     * Writes everything back. Returns the files that could not be saved, or an empty list when
     * everything is durable. Gives up after {@value #STUCK_S} s without progress.
     */
    public List<String> flush() {
        return flush(() -> false);
    }

    /** Like {@link #flush()}, but does not give up while a caller still wants to wait. */
    List<String> flush(BooleanSupplier isAwaited) {
        var done = blocking.submit(() -> vfs.finalFlush().flushAll());
        int last = -1;
        int still = 0;
        while (!done.isDone()
                && (still < STUCK_S || isAwaited.getAsBoolean())
                && !session.isRefused()) {
            if (endsWithinASecond(done)) {
                break;
            }
            int dirty = vfs.finalFlush().unsaved().size();
            still = dirty == last && !transport.progress().isUnderWay() ? still + 1 : 0;
            last = dirty;
            if (still < STUCK_S) {
                LOG.info(
                        "Unmounting: {} still to be written",
                        Plural.of(dirty, "file is", "files are"));
            }
        }
        return unsaved();
    }

    /** The files with changes that the servers lack. Never waits. */
    List<String> unsaved() {
        return vfs.finalFlush().unsaved().stream().map(plainNames::describe).toList();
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
            vfs.leaseReturns().giveBackAll();
        } catch (FsException e) {
            LOG.warn("Leases could not be returned: {}", e.getMessage());
        }
        closers.forEach(Runnable::run);
    }

    /**
     * Closes the session immediately, for a process that is being stopped, so that other mounts
     * need not wait for the leases to expire. Pending changes are lost.
     */
    public void abandon() {
        if (!session.isClosed()) {
            session.thaw();
            session.close();
        }
    }

    /**
     * Starts automatic certificate renewal, because a mount may run for longer than its certificate
     * is valid.
     */
    private void keepCertificate() {
        var renewer =
                new CertificateRenewer(
                        this::tls,
                        config.cert(),
                        CertificateRenewer.over(control),
                        transport,
                        blocking);
        closers.push(renewer::close);
    }
}
