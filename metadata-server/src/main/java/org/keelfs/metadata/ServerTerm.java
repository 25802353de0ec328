package org.keelfs.metadata;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.keelfs.base.Clock;
import org.keelfs.base.InvariantViolation;
import org.keelfs.base.SerialExecutor;
import org.keelfs.layout.Epochs;
import org.keelfs.lease.LeaseTable;
import org.keelfs.lease.LeaseTableConfig;
import org.keelfs.lock.LockTable;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metadata.admin.Blockers;
import org.keelfs.metadata.admin.ClusterService;
import org.keelfs.metadata.admin.ClusterStatus;
import org.keelfs.metadata.admin.NodeOrders;
import org.keelfs.metadata.audit.AuditLog;
import org.keelfs.metadata.audit.AuditService;
import org.keelfs.metadata.audit.AuditedCalls;
import org.keelfs.metadata.command.PutNodeCommand;
import org.keelfs.metadata.command.RaiseFormatCommand;
import org.keelfs.metadata.command.ReserveEpochsCommand;
import org.keelfs.metadata.fsck.Fsck;
import org.keelfs.metadata.fsck.ReplicaQuery;
import org.keelfs.metadata.fsck.RowRepairs;
import org.keelfs.metadata.gc.Fencer;
import org.keelfs.metadata.gc.Garbage;
import org.keelfs.metadata.gc.RemovalDriver;
import org.keelfs.metadata.heal.Healer;
import org.keelfs.metadata.join.CertificateService;
import org.keelfs.metadata.join.IssuedCertificates;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.Neighbours;
import org.keelfs.metadata.lock.LockDriver;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.MissedWriteTracker;
import org.keelfs.metadata.nodes.NodeArrival;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeProbes;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.nodes.ReplicaCensus;
import org.keelfs.metadata.pack.PackService;
import org.keelfs.metadata.pack.Packing;
import org.keelfs.metadata.people.PeopleService;
import org.keelfs.metadata.quota.QuotaLists;
import org.keelfs.metadata.quota.QuotaService;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.metadata.service.MetadataService;
import org.keelfs.metadata.service.MountService;
import org.keelfs.metadata.service.NodeService;
import org.keelfs.metadata.service.ReadService;
import org.keelfs.metadata.service.ResumeService;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.metadata.service.SessionEnds;
import org.keelfs.metadata.service.SessionGate;
import org.keelfs.metadata.service.SessionService;
import org.keelfs.metadata.service.SubmitService;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.snapshot.ChangeService;
import org.keelfs.metadata.snapshot.SnapshotDeletions;
import org.keelfs.metadata.snapshot.SnapshotMaker;
import org.keelfs.metadata.snapshot.SnapshotScheduler;
import org.keelfs.metadata.snapshot.SnapshotService;
import org.keelfs.metadata.snapshot.Watches;
import org.keelfs.metadata.volume.VolumeService;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.Metric;
import org.keelfs.metrics.RpcMetrics;
import org.keelfs.model.SessionId;
import org.keelfs.process.HeapLimit;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All services of a metadata server while it leads. A term begins like a start of the server: from
 * the tables alone. Its end throws everything away, and answers nothing any more. A single server
 * has one term. Thread-safe.
 */
final class ServerTerm implements RpcHandler, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ServerTerm.class);

    /** Precision of lease deadlines, ms. Well below the shortest of them. */
    private static final long TICK_MS = 100;

    /** With more leases a full collection takes nearly as long as an election timeout. */
    private static final long LEASES_MAX = 1_000_000;

    /** Leases may take a third of the heap. */
    private static final int LEASES_HEAP_SHARE = 3;

    /** Heap for the lease of one mount on one inode. */
    private static final int LEASE_BYTES = 300;

    /**
     * Shift of the start number in lease generations: 2^36 generations until those of the next
     * start.
     */
    private static final int GENERATION_SHIFT = 16;

    /** The executor of a term that has ended runs no task. */
    private static final long SCRAPE_SECONDS = 10;

    /** A check ends at its next step. It must not read a log that is being closed. */
    private static final long FSCK_END_SECONDS = 2;

    private final OpenParts open = new OpenParts();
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

    /** The port opens only after the services have started. */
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
        this.sessions = new Sessions(config.sessionsMax());
        try {
            opened(timer::shutdownNow);
            CapabilityKeys keys = CapabilitySecret.loadOrCreate(log);
            var _ = LogMarks.takeBack(log, StartNote.revocations(config));
            long auditBytes = (long) config.auditSizeMib() << 20;
            this.audit = opened(new AuditLog(log, Clock.SYSTEM, auditBytes, parts.disk()::isFull));
            this.audited = new AuditedCalls(audit, this::execute, sessions);
            RpcHandler service =
                    audited.around(wire(new Base(log, this::execute, keys, parts.disk())));
            // Ticks and the ends of commits would change the state that the wiring still reads.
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
            timer.execute(() -> serial.execute(guarded));
        } catch (RejectedExecutionException e) {
            LOG.debug("A task is dropped: the term has ended");
        }
    }

    /** The log has lost the leadership. No task runs from now on. Never blocks. */
    void halt() {
        ended = true;
    }

    private <T extends AutoCloseable> T opened(T part) {
        return open.add(part);
    }

    private RpcClient connect(NodeRow node) {
        return opened(transport.connectToNode(node.name(), node.host(), node.port(), 1));
    }

    /** The parts that all other parts need. */
    private record Base(MetadataLog log, Executor executor, CapabilityKeys keys, ServerDisk disk) {}

    private RpcHandler wire(Base base) throws IOException {
        Clock clock = Clock.SYSTEM;
        MetadataLog log = base.log();
        Executor executor = base.executor();
        ServerDisk disk = base.disk();
        var context = new ServiceContext(log, executor, clock);
        var epochs = ReserveEpochsCommand.epochsOf(log);
        incarnation = epochs.first();
        var nodes = new NodeTable(log.read(Tables::nodes), heartbeatNs(), clock.nanoTime());
        var census = new ReplicaCensus(context, nodes, readerThread("metadata-census"));
        var table = new LeaseTable(leaseTimes(), incarnation << GENERATION_SHIFT, epochs::last);
        var issuer = new CapabilityIssuer(base.keys(), clock, config.capabilityMs());
        var lockTable = new LockTable(LockTableConfig.forHeap(smallestHeap()), table);
        var locks = new LockDriver(lockTable, sessions, clock);
        var removals = new RemovalDriver(log, executor);
        var missedWrites = missedWrites(context, table, lockTable, nodes);
        var ends = new SessionEnds(context, epochs, nodes, sessions, locks, removals, missedWrites);
        var neighbours = new Neighbours(log);
        var leases = new LeaseDriver(table, clock, ends, neighbours, executor);
        NodeLinks links = links(nodes);
        var layouts = new Layouts(context, epochs, nodes, links, table, leases, issuer);
        var fencer = new Fencer(log, executor, links, issuer);
        Healer healer = healer(context, nodes, census, links, layouts, issuer, epochs);
        var packing = new Packing(context, epochs, nodes, table, issuer);
        var garbage = garbage(base, nodes, epochs, fencer, healer, packing);
        var gate = new SessionGate(log, leases, audit);
        var submits =
                new SubmitService(context, gate, leases, epochs, fencer, ends, disk, incarnation);
        recoverSessions(log, sessions, leases);
        startTicks(base, () -> tickLeases(table, leases), locks::tick, formatSwitch(log));
        IssuedCertificates issued = authority.issued(context);
        var certificates = certificates(context, sessions, leases, issued);
        PeopleService people = people(context, sessions, leases, certificates);
        LogMarks marks =
                marks(base, nodes, epochs, sessions, leases, people::onRestoredRevocations);
        opened(authority.lead(issued, marks::hasHeardMost, audit));
        var query = new ReplicaQuery(clock, nodes, links, issuer);
        var repairs = new RowRepairs(log, executor, clock, leases);
        var checked = new Fsck.Parts(context, nodes, healer, query, repairs, epochs, marks);
        var fsck = new Fsck(checked, this::readerThread, garbage);
        var probes = new NodeProbes(executor, clock, nodes, links);
        startTicks(base, layouts::tick, removals::tick, census::tick, packing::tick);
        startTicks(base, healer::tick, fsck::tick, probes::tick);
        register(table, leases, submits);
        var status = new ClusterStatus(log, clock, nodes, table, census, healer, sessions, disk);
        var waits = new Blockers(table, lockTable, neighbours, sessions, clock);
        var cluster =
                new ClusterService(
                        context, nodes, healer, status, group, waits, sessions, healingRate());
        var terms = new SessionService.Terms(config.leaseTermMs(), config.renewMs(), incarnation);
        var opens = new SessionService(context, sessions, terms, ends, leases, layouts, disk);
        var reads = new ReadService(log, leases, neighbours, gate);
        var maker = new SnapshotMaker(context, sessions, table, layouts, epochs, fencer);
        RpcRoutes routes = longReads(base, context, submits.watches(), maker, marks);
        var resumes = new ResumeService(context, gate, opens, leases, locks);
        new MountService(log, gate, opens, reads, submits, layouts, locks, resumes, cluster::statfs)
                .addTo(routes);
        new NodeService(context, nodes, garbage, epochs, issuer, healer, marks).addTo(routes);
        var arrival = new NodeArrival(nodes, clock);
        startTicks(base, missedWrites::record, arrival::tick);
        new QuotaService(context, gate, opens, sessions).addTo(routes);
        new PackService(gate, opens, packing).addTo(routes);
        new NodeOrders(context, nodes, census, probes, healer).addTo(routes);
        Stream.<Consumer<RpcRoutes>>of(
                        cluster::addTo, fsck::addTo, certificates::addTo, people::addTo)
                .forEach(service -> service.accept(routes));
        volumes(base, context, leases).addTo(routes);
        opened(BackupParts.service(config, log, group)).addTo(routes);
        return new MetadataService(base.executor(), routes, leases, marks, arrival);
    }

    /** The services that need threads for long reads. */
    private RpcRoutes longReads(
            Base base,
            ServiceContext context,
            Watches watches,
            SnapshotMaker maker,
            LogMarks marks) {
        ExecutorService readers = ServerMonitoring.threads("keelfs-audit-");
        opened(readers::shutdownNow);
        startTicks(base, audit::tick);
        var routes = new RpcRoutes();
        new AuditService(base.log(), audit, readers).addTo(routes);
        new QuotaLists(base.log(), readers).addTo(routes);
        startTicks(base, watches::tick);
        new ChangeService(base.log(), watches, readers).addTo(routes);
        var deletions = new SnapshotDeletions(context, maker);
        var scheduler =
                new SnapshotScheduler(context, maker, deletions, audit, marks::hasHeardMost);
        startTicks(base, deletions::tick, scheduler::tick);
        new SnapshotService(context, maker, deletions, scheduler, readers).addTo(routes);
        return routes;
    }

    private VolumeService volumes(Base base, ServiceContext context, LeaseDriver leases) {
        var volumes = new VolumeService(context, sessions, leases);
        startTicks(base, volumes::tick);
        return volumes;
    }

    /** Records a call that another part of the server answers. */
    void audit(RpcRequest rpc, RpcHandler handler) {
        audited.around(handler).onRequest(rpc);
    }

    private static MissedWriteTracker missedWrites(
            ServiceContext context, LeaseTable leases, LockTable locks, NodeTable nodes) {
        return new MissedWriteTracker(
                context.log(),
                context.clock(),
                leases,
                locks,
                nodes,
                row -> {
                    var _ = context.log().submit(new PutNodeCommand(row));
                });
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

    private static Garbage garbage(
            Base base,
            NodeTable nodes,
            Epochs epochs,
            Fencer fencer,
            Healer healer,
            Packing packing) {
        return new Garbage(
                base.log(),
                base.executor(),
                nodes,
                epochs,
                fencer,
                healer::needs,
                healer::lost,
                id -> packing.isPending(id) || healer.packs().isPending(id));
    }

    private long heartbeatNs() {
        return TimeUnit.MILLISECONDS.toNanos(config.heartbeatMs());
    }

    private LogMarks marks(
            Base base,
            NodeTable nodes,
            Epochs epochs,
            Sessions sessions,
            LeaseDriver leases,
            Runnable onRevoked) {
        Runnable endSessions =
                () ->
                        List.copyOf(sessions.all())
                                .forEach(
                                        s ->
                                                leases.evictNow(
                                                        s.id(), "the database is an older copy"));
        return new LogMarks(
                base.log(),
                Clock.SYSTEM,
                nodes,
                epochs,
                base.keys(),
                heartbeatNs(),
                endSessions,
                onRevoked);
    }

    private NodeLinks links(NodeTable nodes) {
        return new NodeLinks(
                this::connect, nodes, ByteString.fromHex(identity.get().self().subject()));
    }

    private CertificateService certificates(
            ServiceContext context,
            Sessions sessions,
            LeaseDriver leases,
            IssuedCertificates issued) {
        return new CertificateService(
                context,
                sessions,
                leases,
                authority::execute,
                issued,
                group,
                revoked -> StartNote.refuse(config, transport, revoked));
    }

    private PeopleService people(
            ServiceContext context,
            Sessions sessions,
            LeaseDriver leases,
            CertificateService certificates) {
        var issuing =
                new PeopleService.Issuing(
                        PeerIdentity.fingerprintOf(identity.get().authority()),
                        certificates::recordNew,
                        certificates::refuseRevoked);
        var people =
                new PeopleService(context, sessions, leases, group, issuing, config.leaseTermMs());
        context.executor().execute(people::evictLost);
        return people;
    }

    /** Ticks end before the log is closed, because they read it. */
    private void startTicks(Base base, Runnable... ticks) {
        Runnable all = () -> Stream.of(ticks).forEach(Runnable::run);
        var ticking =
                timer.scheduleWithFixedDelay(
                        () -> base.executor().execute(all),
                        TICK_MS,
                        TICK_MS,
                        TimeUnit.MILLISECONDS);
        opened(() -> ticking.cancel(false));
    }

    private Healer healer(
            ServiceContext context,
            NodeTable nodes,
            ReplicaCensus census,
            NodeLinks links,
            Layouts layouts,
            CapabilityIssuer issuer,
            Epochs epochs) {
        return new Healer(
                context, nodes, census, links, layouts, issuer, epochs, config.healAfterMs());
    }

    private long healingRate() {
        return (long) config.healRateMibPerSecond() << 20;
    }

    private LeaseTableConfig leaseTimes() {
        return new LeaseTableConfig(
                TimeUnit.MILLISECONDS.toNanos(config.leaseTermMs()),
                TimeUnit.MILLISECONDS.toNanos(config.leaseMarginMs()),
                TimeUnit.MILLISECONDS.toNanos(config.recallStallMs()),
                TimeUnit.MILLISECONDS.toNanos(config.abandonMs()),
                TimeUnit.MILLISECONDS.toNanos(config.renewMs()),
                config.leasesPerSession(),
                leasesMax());
    }

    private void tickLeases(LeaseTable table, LeaseDriver leases) {
        if (!reached) {
            table.onUnreached(System.nanoTime());
        }
        table.setLeasesMax(leasesMax());
        leases.tick(group.callDelayNs());
    }

    /** Tries once before the first call, and returns the tick that tries again. */
    private Runnable formatSwitch(MetadataLog log) {
        Runnable attempt = () -> RaiseFormatCommand.submitIfDue(log, group);
        execute(attempt);
        return attempt;
    }

    private long leasesMax() {
        return Math.min(LEASES_MAX, smallestHeap() / LEASES_HEAP_SHARE / LEASE_BYTES);
    }

    /** Each successor must have room for what the mounts reclaim. */
    private long smallestHeap() {
        return group.status().stream()
                .mapToLong(member -> (long) member.getHeapMib() << 20)
                .filter(bytes -> bytes != 0)
                .reduce(HeapLimit.bytes(), Math::min);
    }

    /** Sessions survive a restart of the server. The mounts reclaim their leases themselves. */
    private static void recoverSessions(MetadataLog log, Sessions sessions, LeaseDriver leases) {
        List<SessionRow> rows =
                log.read(
                        tables ->
                                tables.sessions().stream()
                                        .filter(row -> row.state() == SessionRow.State.OPEN)
                                        .toList());
        rows.forEach(row -> sessions.add(row));
        List<SessionId> ids = rows.stream().map(SessionRow::id).toList();
        leases.restart(rows);
        if (!ids.isEmpty()) {
            LOG.info("Sessions {} may reclaim their leases", ids);
        }
    }

    private void register(LeaseTable table, LeaseDriver leases, SubmitService submits) {
        RpcMetrics.register(transport.statistics(), meters);
        meters.gauge(Metric.METADATA_SESSIONS, table::sessionCount);
        meters.gauge(Metric.METADATA_LEASES, table::leaseCount);
        meters.counter(Metric.METADATA_RECALLS, leases::recallCount);
        meters.counter(Metric.METADATA_COMMANDS, submits::commandCount);
    }

    /** The numbers belong to the executor, so they are read there. */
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

    /** Fails the unanswered calls, and frees everything. */
    @Override
    public void close() {
        halt();
        open.close();
    }
}
