package org.keelfs.metadata;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.keelfs.base.Clock;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metadata.admin.Blockers;
import org.keelfs.metadata.admin.ClusterService;
import org.keelfs.metadata.admin.ClusterStatus;
import org.keelfs.metadata.admin.NodeAdminService;
import org.keelfs.metadata.admin.UpgradeOrder;
import org.keelfs.metadata.audit.AuditLog;
import org.keelfs.metadata.audit.AuditService;
import org.keelfs.metadata.fsck.Fsck;
import org.keelfs.metadata.fsck.ReplicaQuery;
import org.keelfs.metadata.fsck.RowRepairs;
import org.keelfs.metadata.gc.ChunkReports;
import org.keelfs.metadata.gc.Fencer;
import org.keelfs.metadata.gc.Garbage;
import org.keelfs.metadata.gc.RemovalDriver;
import org.keelfs.metadata.heal.Healer;
import org.keelfs.metadata.join.CertificateService;
import org.keelfs.metadata.join.IssuedCertificates;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.Neighbours;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lease.table.LeaseTableConfig;
import org.keelfs.metadata.lock.LockDriver;
import org.keelfs.metadata.lock.LockProofs;
import org.keelfs.metadata.lock.table.LockTable;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.mirror.MirrorService;
import org.keelfs.metadata.nodes.ChunkSealer;
import org.keelfs.metadata.nodes.MissedWriteTracker;
import org.keelfs.metadata.nodes.NodeArrival;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeProbes;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.nodes.ReplicaCensus;
import org.keelfs.metadata.pack.PackService;
import org.keelfs.metadata.pack.Packing;
import org.keelfs.metadata.quota.QuotaLists;
import org.keelfs.metadata.quota.QuotaService;
import org.keelfs.metadata.restore.BackupHolds;
import org.keelfs.metadata.restore.HeldSpace;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.metadata.service.MetadataService;
import org.keelfs.metadata.service.MountService;
import org.keelfs.metadata.service.NeededNodesService;
import org.keelfs.metadata.service.NodeService;
import org.keelfs.metadata.service.ReadService;
import org.keelfs.metadata.service.RecallExtensions;
import org.keelfs.metadata.service.ResumeService;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.metadata.service.SessionEnds;
import org.keelfs.metadata.service.SessionGate;
import org.keelfs.metadata.service.SessionService;
import org.keelfs.metadata.service.SubmitService;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.snapshot.ChangeService;
import org.keelfs.metadata.snapshot.DeviceFences;
import org.keelfs.metadata.snapshot.SnapshotDeletions;
import org.keelfs.metadata.snapshot.SnapshotMaker;
import org.keelfs.metadata.snapshot.SnapshotScheduler;
import org.keelfs.metadata.snapshot.SnapshotService;
import org.keelfs.metadata.transaction.PutNodeTransaction;
import org.keelfs.metadata.transaction.RaiseFormatTransaction;
import org.keelfs.metadata.transaction.ReserveEpochsTransaction;
import org.keelfs.metadata.users.MirrorSessions;
import org.keelfs.metadata.users.Narrowings;
import org.keelfs.metadata.users.UserService;
import org.keelfs.metadata.volume.VolumeService;
import org.keelfs.metadata.volume.VolumeSetService;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.Metric;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityKeys;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the services of one term as leader, connects them to each other, and collects their RPC
 * routes and periodic tasks. It has no thread, file or socket of its own; its owner supplies these.
 * Confined to the executor of its context.
 */
final class TermServices {
    private static final Logger LOG = LoggerFactory.getLogger(TermServices.class);

    /**
     * Time between two runs of the {@link #ticks}, ms. Well below the shortest deadline of a lease.
     */
    public static final long TICK_MS = 100;

    /**
     * Left shift of the start number in lease generations, which leaves 2^36 generations before
     * those of the next start.
     */
    private static final int GENERATION_SHIFT = 16;

    /**
     * The settings of a term.
     *
     * @param healingRate bytes per second for each node
     */
    public record Settings(
            LeaseTableConfig leases,
            LockTableConfig locks,
            int renewMs,
            long heartbeatNs,
            long capabilityMs,
            long healAfterMs,
            long healingRate,
            BackupHolds.Policy backups) {}

    /**
     * The external resources that the services of a term use.
     *
     * @param connect opens a connection to a storage node
     * @param readers runs long reads of the tables for callers
     * @param census runs the counts of replicas
     */
    public record Environment(
            MetadataGroup group,
            ServerDisk disk,
            Function<NodeRow, RpcClient> connect,
            ChunkSealer sealer,
            Executor readers,
            Executor census) {}

    /**
     * The keys and certificates of a term.
     *
     * @param subject this server, as capabilities name it
     * @param authority the fingerprint of the CA certificate
     * @param signing runs tasks that use the CA key
     * @param refuse closes the connections of revoked certificates
     */
    public record Credentials(
            CapabilityKeys keys,
            ByteString subject,
            String authority,
            IssuedCertificates issued,
            Executor signing,
            Consumer<Map<String, Long>> refuse) {}

    private final RpcRoutes routes = new RpcRoutes();
    private final List<Runnable> ticks = new ArrayList<>();
    private final ServiceContext context;
    private final MetadataLog log;
    private final Sessions sessions;
    private final Epochs epochs;
    private final long incarnation;
    private final NodeTable nodes;
    private final NodeLinks links;
    private final CapabilityIssuer issuer;
    private final LeaseTable table;
    private final LeaseDriver leases;
    private final DeviceFences devices;
    private final Healer healer;
    private final Garbage garbage;
    private final SubmitService submits;
    private final LogMarks marks;
    private final BackupHolds holds;

    private final RpcHandler handler;

    /** Builds the services from the database alone. Waits for some commits. */
    public TermServices(
            ServiceContext context,
            Settings settings,
            Environment around,
            Credentials credentials,
            Sessions sessions,
            AuditLog audit) {
        this.context = context;
        this.log = context.log();
        this.sessions = sessions;
        Clock clock = context.clock();
        Executor executor = context.executor();
        ServerDisk disk = around.disk();
        epochs = ReserveEpochsTransaction.epochsOf(log);
        incarnation = epochs.first();
        nodes = new NodeTable(log.read(Tables::nodes), settings.heartbeatNs(), clock.nanoTime());
        links = new NodeLinks(around.connect(), around.sealer(), nodes, credentials.subject());
        issuer = new CapabilityIssuer(credentials.keys(), clock, settings.capabilityMs());
        var census = new ReplicaCensus(context, nodes, around.census());

        table = new LeaseTable(settings.leases(), incarnation << GENERATION_SHIFT, epochs::last);
        var lockTable = new LockTable(settings.locks(), table, sessions::holderOf);
        var proofs = new LockProofs(credentials.keys(), lockTable, incarnation << GENERATION_SHIFT);
        var locks = new LockDriver(lockTable, proofs, sessions, clock);
        var removals = new RemovalDriver(log, executor);
        var missed = new MissedWriteTracker(log, clock, table, lockTable, nodes, this::store);
        var excuses = new RecallExtensions(context, nodes, disk);
        var fencer = new Fencer(log, executor, links, issuer);
        devices = new DeviceFences(context, epochs, fencer);
        var ends =
                new SessionEnds(
                        context, epochs, excuses, sessions, table, locks, removals, missed,
                        devices);
        var neighbours = new Neighbours(log);
        leases = new LeaseDriver(table, clock, ends, neighbours, executor);

        var layouts = new Layouts(context, epochs, nodes, links, table, leases, issuer);
        long healAfterMs = settings.healAfterMs();
        healer = new Healer(context, nodes, census, links, layouts, issuer, epochs, healAfterMs);
        var packing = new Packing(context, epochs, nodes, table, issuer);
        garbage = garbage(fencer, packing);
        var gate = new SessionGate(log, leases, audit, sessions);
        submits = new SubmitService(context, gate, leases, epochs, fencer, ends, disk, incarnation);
        recoverSessions();
        addFormatSwitch(around.group());
        var users = addUsers(settings, around.group(), credentials);
        marks = marks(settings, credentials, users);
        holds = addSnapshots(layouts, audit, around, settings.backups(), users);
        var status =
                new ClusterStatus(context, nodes, table, census, healer, sessions, disk, holds);
        var waits = new Blockers(table, lockTable, neighbours, sessions, clock);
        long rate = settings.healingRate();
        var admin =
                new ClusterService(
                        context, nodes, healer, status, around.group(), waits, sessions, rate);
        var terms = terms(settings);
        var opens =
                new SessionService(context, sessions, terms, ends, leases, layouts, disk, nodes);
        var reads = new ReadService(context, leases, neighbours, gate, layouts, marks);
        var resumes = new ResumeService(context, gate, opens, leases, locks);
        var mounts =
                new MountService(
                        log, gate, opens, reads, submits, layouts, locks, resumes, admin::statfs);
        Runnable leaseTick = () -> leases.tick(around.group().callDelayNs());
        add(mounts::addTo, leaseTick, locks::tick, layouts::tick, removals::tick);
        add(admin::addTo, census::tick, healer::tick, sessions.budgets()::tick);
        add(new UpgradeOrder(context, nodes, around.group())::addTo);
        add(new QuotaService(context, gate, opens, sessions)::addTo);
        add(new NeededNodesService(context, gate, opens, nodes)::addTo);
        add(new PackService(gate, opens, packing)::addTo, packing::tick);
        add(new AuditService(log, audit, around.readers())::addTo, audit::tick);
        addVolumes(around.readers());

        NodeArrival arrival = addNodes(census, missed, around.readers());
        handler = new MetadataService(executor, routes, leases, marks, arrival, sessions);
    }

    /** Adds the calls and the periodic work of one feature, before the first call arrives. */
    void add(Consumer<RpcRoutes> calls, Runnable... periodic) {
        calls.accept(routes);
        ticks.addAll(List.of(periodic));
    }

    private UserService addUsers(Settings settings, MetadataGroup group, Credentials credentials) {
        var certificates =
                new CertificateService(
                        context,
                        sessions,
                        leases,
                        credentials.signing(),
                        credentials.issued(),
                        group,
                        credentials
                                .refuse()
                                .andThen(revoked -> nodes.onRevocations(revoked, this::issuedMs)));
        var issuing =
                new UserService.Issuing(
                        credentials.authority(),
                        certificates::recordNew,
                        certificates::refuseRevoked);

        var narrowings = new Narrowings(context, sessions, leases, devices::fenceAfter);
        var users =
                new UserService(
                        context,
                        sessions,
                        leases,
                        narrowings,
                        group,
                        issuing,
                        millis(settings.leases().termNs()));
        context.executor().execute(users::enforceLosses);
        add(certificates::addTo);
        add(users::addTo, narrowings::tick);
        return users;
    }

    private BackupHolds addSnapshots(
            Layouts layouts,
            AuditLog audit,
            Environment around,
            BackupHolds.Policy policy,
            UserService users) {
        Executor readers = around.readers();
        var maker = new SnapshotMaker(context, sessions, leases, layouts, devices);
        var deletions = new SnapshotDeletions(context, maker);
        var scheduler =
                new SnapshotScheduler(context, maker, deletions, audit, marks::hasHeardMost);
        var snapshots = new SnapshotService(context, maker, deletions, scheduler, readers);
        add(snapshots::addTo, deletions::tick, scheduler::tick);
        var mirrors = new MirrorSessions(log, sessions, leases);
        add(
                new MirrorService(
                                context,
                                mirrors,
                                users.narrowings(),
                                users::enforceLosses,
                                snapshots)
                        ::addTo);
        add(
                new ChangeService(log, maker, submits.watches(), readers)::addTo,
                submits.watches()::tick);
        var space = new HeldSpace(context, nodes, around.disk()::isFull, readers);
        var backups = new BackupHolds(context, policy, maker, deletions, marks, epochs, space);
        add(backups::addTo, backups::tick);
        return backups;
    }

    private void addVolumes(Executor readers) {
        var volumes = new VolumeService(context, sessions, leases);
        add(volumes::addTo, volumes::tick);
        add(new QuotaLists(log, readers)::addTo);
        add(
                new VolumeSetService(context, nodes, marks, healer.classMoves(), readers)::addTo,
                () -> {
                    healer.resizes().tick(readers);
                    healer.classMoves().tick(readers);
                });
    }

    private NodeArrival addNodes(
            ReplicaCensus census, MissedWriteTracker missed, Executor readers) {
        var arrival = new NodeArrival(nodes, context.clock());
        var probes = new NodeProbes(context.executor(), context.clock(), nodes, links);
        add(
                new NodeService(
                                context,
                                nodes,
                                garbage,
                                new ChunkReports(context, garbage, readers),
                                epochs,
                                issuer,
                                healer,
                                marks,
                                sessions.budgets())
                        ::addTo,
                missed::tick,
                garbage::tick,
                arrival::tick);
        add(new NodeAdminService(context, nodes, census, probes, healer)::addTo, probes::tick);
        return arrival;
    }

    /** Adds fsck and the comparison of replicas, which block their threads. */
    void addFsck(Function<String, ExecutorService> threads) {
        var query = new ReplicaQuery(context.clock(), nodes, links, issuer);
        var repairs = new RowRepairs(log, context.executor(), context.clock(), leases);
        var fsck =
                new Fsck(
                        new Fsck.Parts(context, nodes, healer, query, repairs, epochs, marks),
                        threads,
                        garbage);
        add(fsck::addTo, fsck::tick);
    }

    /** Tries to raise the metadata format once before the first call, and again at each tick. */
    private void addFormatSwitch(MetadataGroup group) {
        Runnable attempt = () -> RaiseFormatTransaction.submitIfDue(log, group);
        context.executor().execute(attempt);
        ticks.add(attempt);
    }

    private Garbage garbage(Fencer fencer, Packing packing) {
        return new Garbage(
                context,
                nodes,
                epochs,
                fencer,
                healer::needs,
                healer::lost,
                id -> packing.isPending(id) || healer.packs().isPending(id));
    }

    private LogMarks marks(Settings settings, Credentials credentials, UserService users) {
        return new LogMarks(
                log,
                context.clock(),
                nodes,
                epochs,
                credentials.keys(),
                settings.heartbeatNs(),
                this::evictAll,
                users::onRestoredRevocations);
    }

    private void evictAll() {
        List.copyOf(sessions.all())
                .forEach(session -> leases.evictNow(session.id(), "the database is an older copy"));
    }

    private long issuedMs(String name) {
        return log.read(tables -> tables.authority().certificate(name))
                        instanceof CertificateRow row
                ? row.issuedMs()
                : 0;
    }

    private void store(NodeRow row) {
        var _ = log.submit(new PutNodeTransaction(row));
    }

    private SessionService.Terms terms(Settings settings) {
        return new SessionService.Terms(
                millis(settings.leases().termNs()), settings.renewMs(), incarnation);
    }

    private static int millis(long ns) {
        return Math.toIntExact(TimeUnit.NANOSECONDS.toMillis(ns));
    }

    /** Sessions survive a restart of the server. The mounts reclaim their leases themselves. */
    private void recoverSessions() {
        List<SessionRow> rows =
                log.read(Tables::sessions).stream()
                        .filter(row -> row.state() == SessionRow.State.OPEN)
                        .toList();
        // The rows do not say which sessions use a shared block device.
        rows.forEach(row -> sessions.add(row).onSharedEpoch());
        leases.restart(rows);
        if (!rows.isEmpty()) {
            LOG.info(
                    "Sessions {} may reclaim their leases",
                    rows.stream().map(SessionRow::id).toList());
        }
    }

    void register(Meters meters) {
        meters.gauge(Metric.METADATA_SESSIONS, table::sessionCount);
        meters.gauge(Metric.METADATA_LEASES, table::leaseCount);
        meters.counter(Metric.METADATA_RECALLS, leases::recallCount);
        meters.counter(Metric.METADATA_COMMANDS, submits::commandCount);
    }

    /** Whether the database is known not to be an outdated copy. */
    boolean hasHeardMostNodes() {
        return marks.hasHeardMost();
    }

    /** The handler for all calls. It may be invoked on any thread. */
    public RpcHandler handler() {
        return handler;
    }

    /** The periodic work. The owner runs each task on the executor every {@link #TICK_MS} ms. */
    public List<Runnable> ticks() {
        return List.copyOf(ticks);
    }

    /** Greater than the number of every earlier term of this log. */
    public long incarnation() {
        return incarnation;
    }

    /** The leases of all sessions. */
    public LeaseTable table() {
        return table;
    }

    /** The holds by which backups keep their chunks. */
    public BackupHolds holds() {
        return holds;
    }
}
