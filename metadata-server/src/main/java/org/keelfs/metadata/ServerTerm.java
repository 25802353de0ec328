package org.keelfs.metadata;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.keelfs.base.Clock;
import org.keelfs.base.InvariantViolation;
import org.keelfs.base.SealPermits;
import org.keelfs.base.SerialExecutor;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metadata.audit.AuditLog;
import org.keelfs.metadata.audit.AuditedCalls;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lease.table.LeaseTableConfig;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.ChunkSealer;
import org.keelfs.metadata.restore.BackupHolds;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.RpcMetrics;
import org.keelfs.process.HeapLimit;
import org.keelfs.register.Digest;
import org.keelfs.replica.ReplicaClient;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.schema.NodeRow;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One period during which this server is the leader. It creates the {@link TermServices} and the
 * threads that run them. Like a server restart, a term builds its state from the database alone;
 * when it ends, it discards that state and sends no more replies. A single server has one term.
 * Thread-safe.
 */
final class ServerTerm implements RpcHandler, AutoCloseable {
    /**
     * Maximum number of concurrent seals that transfer data. Each has up to 8 MiB in flight, and
     * the server has 128 MiB of direct memory.
     */
    private static final int SEALS_WITH_BYTES_MAX = 4;

    private static final Logger LOG = LoggerFactory.getLogger(ServerTerm.class);

    /** With more leases a full collection takes nearly as long as an election timeout. */
    private static final long LEASES_MAX = 1 << 20;

    /** Leases may take a third of the heap. */
    private static final int LEASES_HEAP_SHARE = 3;

    /** Heap for the lease of one mount on one inode. */
    private static final int LEASE_BYTES = 300;

    /**
     * Timeout for collecting metrics, needed because the executor of a term that has ended runs no
     * tasks.
     */
    private static final long SCRAPE_SECONDS = 10;

    /**
     * How long to wait for a running fsck, which stops at its next step. It must not read a log
     * that is being closed.
     */
    private static final long FSCK_END_SECONDS = 2;

    private final Closer open = new Closer();
    private final MetadataConfig config;
    private final Supplier<TlsIdentity> identity;
    private final RpcTransport transport;
    private final Consumer<Throwable> onFatal;
    private final MetadataGroup group;
    private final AuthorityParts authority;
    private final Meters meters = new Meters();
    private final SerialExecutor serial = SerialExecutor.paused(this::onFailure);
    private final ScheduledExecutorService timer =
            Executors.newSingleThreadScheduledExecutor(
                    Thread.ofPlatform().daemon().name("metadata-tick").factory());
    private final Sessions sessions;
    private final AuditLog audit;
    private final AuditedCalls audited;
    private final TermCalls calls;
    private long incarnation;
    private volatile boolean ended;

    /** Whether any call has arrived yet. The port opens only after the services have started. */
    private volatile boolean reached;

    /**
     * Starts all services. Waits for some commits.
     *
     * @param log with a thread of {@link #committer}; the caller closes it after this term
     * @throws IOException with a message of one line
     */
    ServerTerm(ServerParts parts, MetadataLog log, MetadataGroup group) throws IOException {
        this.config = parts.config();
        this.identity = parts.identity();
        this.transport = parts.transport();
        this.onFatal = parts.onFatal();
        this.group = group;
        this.authority = parts.authority();
        this.sessions = new Sessions(config.sessionsMax(), Clock.SYSTEM);
        try {
            opened(timer::shutdownNow);
            CapabilityKeys keys = CapabilitySecret.loadOrCreate(log);
            var _ = LogMarks.takeBack(log, StartNote.revocations(config));
            long auditBytes = (long) config.auditSizeMib() << 20;
            this.audit = opened(new AuditLog(log, Clock.SYSTEM, auditBytes, parts.disk()::isFull));
            this.audited = new AuditedCalls(audit, this::execute, sessions);
            RpcHandler service = audited.around(wire(log, keys, parts.disk()));
            // Resume only now, because ticks and commit callbacks would change the state that the
            // wiring above reads.
            serial.resume();
            Supplier<String> metrics = () -> scrape(this::execute, meters);
            var monitored = opened(new MonitorParts(parts, log, service, meters, metrics));
            this.calls = opened(new TermCalls(audited.around(monitored)));
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Makes the thread of a log. */
    static Thread committer(Runnable work) {
        return new Committer(work);
    }

    /** The thread that syncs the log. */
    private static final class Committer extends Thread {
        Committer(Runnable work) {
            super(work);
            setDaemon(true);
        }
    }

    /** Greater than the number of every earlier term of this log. */
    long incarnation() {
        return incarnation;
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        reached = true;
        calls.onRequest(rpc);
    }

    /** Runs a task of the services, one at a time. Drops the task if the term has ended. */
    void execute(Runnable task) {
        Runnable guarded =
                () -> {
                    if (!ended) {
                        task.run();
                    }
                };
        if (!(Thread.currentThread() instanceof Committer)) {
            serial.execute(guarded);
            return;
        }
        try {
            // The committer's next sync must not wait for the calls that the last sync released.
            // Their replies need an event loop anyway.
            transport.loop().execute(() -> serial.execute(guarded));
        } catch (RejectedExecutionException e) {
            LOG.debug("A task is dropped: the term has ended");
        }
    }

    /** Stops running tasks, because the log has lost leadership. Never blocks. */
    void halt() {
        ended = true;
    }

    private <T extends AutoCloseable> T opened(T part) {
        return open.add(part);
    }

    private RpcClient connect(NodeRow node) {
        return opened(transport.connectToNode(node.name(), node.host(), node.port(), 1));
    }

    /**
     * Creates the chunk sealer. It has its own connections, so that data transfers do not delay the
     * probes of nodes.
     */
    private ChunkSealer sealer() {
        var replicas =
                opened(
                        new ReplicaClient(
                                node ->
                                        transport.connectToNode(
                                                node.getName(),
                                                node.getHost(),
                                                node.getPort(),
                                                1)));
        var permits = new SealPermits(SEALS_WITH_BYTES_MAX);
        ExecutorService threads =
                Executors.newThreadPerTaskExecutor(
                        Thread.ofVirtual().name("chunk-sealer").factory());
        opened(threads::shutdownNow);
        return plan -> {
            var digest = new CompletableFuture<Digest>();
            Future<?> round =
                    threads.submit(
                            () -> {
                                try {
                                    digest.complete(replicas.seal(plan, permits));
                                } catch (InterruptedException | RuntimeException | Error e) {
                                    digest.completeExceptionally(e);
                                }
                            });
            var _ =
                    digest.whenComplete(
                            (_, _) -> {
                                if (digest.isCancelled()) {
                                    round.cancel(true);
                                }
                            });
            return digest;
        };
    }

    private RpcHandler wire(MetadataLog log, CapabilityKeys keys, ServerDisk disk) {
        var context = new ServiceContext(log, this::execute, Clock.SYSTEM);
        var settings =
                new TermServices.Settings(
                        leaseTimes(),
                        LockTableConfig.forHeap(smallestHeap()),
                        config.renewMs(),
                        TimeUnit.MILLISECONDS.toNanos(config.heartbeatMs()),
                        config.capabilityMs(),
                        config.healAfterMs(),
                        (long) config.healRateMibPerSecond() << 20,
                        new BackupHolds.Policy(
                                config.backupHolds(),
                                config.backupAlertAfterMs(),
                                config.backupReleaseAfterMs()));
        // Platform threads, because a long scan on a virtual thread would occupy a carrier thread
        // that seals and logins need.
        ExecutorService readers =
                Executors.newCachedThreadPool(
                        Thread.ofPlatform().daemon().name("keelfs-reader-", 0).factory());
        opened(readers::shutdownNow);
        var around =
                new TermServices.Environment(
                        group,
                        disk,
                        this::connect,
                        sealer(),
                        readers,
                        readerThread("metadata-census"));
        var credentials =
                new TermServices.Credentials(
                        keys,
                        ByteString.fromHex(identity.get().self().subject()),
                        PeerIdentity.fingerprintOf(identity.get().authority()),
                        authority.issued(context),
                        authority::execute,
                        revoked -> StartNote.refuse(config, transport, revoked));
        var services = new TermServices(context, settings, around, credentials, sessions, audit);
        incarnation = services.incarnation();
        opened(authority.lead(credentials.issued(), services::hasHeardMostNodes, audit));
        services.addFsck(this::readerThread);
        var backups = opened(BackupParts.service(config, context, group, services.holds(), serial));
        services.add(backups::addTo, backups::tick);
        RpcMetrics.register(transport.statistics(), meters);
        services.register(meters);
        startTicks(services);
        return services.handler();
    }

    /** Records in the audit log a call that another part of the server handles. */
    void audit(RpcRequest rpc, RpcHandler handler) {
        audited.around(handler).onRequest(rpc);
    }

    /** A thread for long reads of the tables. */
    private ExecutorService readerThread(String name) {
        ExecutorService thread =
                Executors.newSingleThreadExecutor(
                        Thread.ofPlatform().daemon().name(name).factory());
        opened(
                () -> {
                    var _ = thread.shutdownNow();
                    if (!thread.awaitTermination(FSCK_END_SECONDS, TimeUnit.SECONDS)) {
                        LOG.warn("The thread {} goes on after the end of its term", name);
                    }
                });
        return thread;
    }

    /**
     * Starts the periodic ticks. They are stopped before the log is closed, because they read it.
     */
    private void startTicks(TermServices services) {
        List<Runnable> ticks = services.ticks();
        Runnable all =
                () -> {
                    execute(() -> adjust(services.table()));
                    ticks.forEach(this::execute);
                };
        var ticking =
                timer.scheduleWithFixedDelay(
                        all, TermServices.TICK_MS, TermServices.TICK_MS, TimeUnit.MILLISECONDS);
        opened(() -> ticking.cancel(false));
    }

    private LeaseTableConfig leaseTimes() {
        return new LeaseTableConfig(
                TimeUnit.MILLISECONDS.toNanos(config.leaseTermMs()),
                TimeUnit.MILLISECONDS.toNanos(config.leaseMarginMs()),
                TimeUnit.MILLISECONDS.toNanos(config.recallStallMs()),
                TimeUnit.MILLISECONDS.toNanos(config.abandonMs()),
                TimeUnit.MILLISECONDS.toNanos(config.renewMs()),
                config.leasesPerSession(),
                leasesMax(),
                TimeUnit.MILLISECONDS.toNanos(config.evictAfterMs()));
    }

    private void adjust(LeaseTable table) {
        if (!reached) {
            table.onUnreached(System.nanoTime());
        }
        table.setLeasesMax(leasesMax());
    }

    private long leasesMax() {
        return Math.min(LEASES_MAX, smallestHeap() / LEASES_HEAP_SHARE / LEASE_BYTES);
    }

    /**
     * The smallest heap in the group. Limits are derived from it, because any future leader must
     * have capacity for what the mounts reclaim.
     */
    private long smallestHeap() {
        return group.status().stream()
                .mapToLong(member -> (long) member.getHeapMib() << 20)
                .filter(bytes -> bytes != 0)
                .reduce(HeapLimit.bytes(), Math::min);
    }

    /** Collects the metrics on the executor, because their values are confined to it. */
    private static String scrape(Executor executor, Meters meters) {
        var text = new CompletableFuture<String>();
        executor.execute(() -> text.complete(meters.scrape()));
        return text.orTimeout(SCRAPE_SECONDS, TimeUnit.SECONDS).join();
    }

    private void onFailure(Throwable failure) {
        if (ended) {
            LOG.debug("A task has met the end of the term", failure);
            return;
        }
        LOG.error("Failure in the metadata service", failure);
        if (failure instanceof InvariantViolation || failure instanceof Error) {
            onFatal.accept(failure);
        }
    }

    /** Fails the outstanding calls, and frees everything. */
    @Override
    public void close() {
        halt();
        open.close();
    }
}
