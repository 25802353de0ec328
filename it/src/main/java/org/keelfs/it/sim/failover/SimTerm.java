package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.SerialExecutor;
import org.keelfs.lease.LeaseTable;
import org.keelfs.lease.LeaseTableConfig;
import org.keelfs.lock.LockTable;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metadata.audit.AuditSink;
import org.keelfs.metadata.command.PutNodeCommand;
import org.keelfs.metadata.command.ReserveEpochsCommand;
import org.keelfs.metadata.gc.Fencer;
import org.keelfs.metadata.gc.Garbage;
import org.keelfs.metadata.gc.RemovalDriver;
import org.keelfs.metadata.heal.Healer;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.Neighbours;
import org.keelfs.metadata.lock.LockDriver;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.MissedWriteTracker;
import org.keelfs.metadata.nodes.NodeArrival;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.nodes.ReplicaCensus;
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
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.security.tls.Role;

/**
 * The product's services of one term, wired as in {@code ServerTerm}. Certificates, fsck, the
 * monitor and the probes of nodes are left out.
 */
final class SimTerm implements RpcHandler {
    static final long HEARTBEAT_NS = 1_000 * MS;
    private static final long TICK_NS = 100 * MS;
    private static final long MARGIN_NS = 2_000 * MS;
    private static final long STALL_NS = 30_000 * MS;
    private static final long NEVER_MS = 600_000;
    private static final int RENEWALS_PER_TERM = 5;
    private static final int SESSIONS_MAX = 64;
    private static final int LEASES_MAX = 1_000;
    private static final int GENERATION_SHIFT = 16;
    private static final ServerDisk DISK = disk();

    final SimLog log;
    private final FailoverRun run;
    private final SimServer server;
    private final SerialExecutor serial = new SerialExecutor(this::onFailure);
    private final List<Runnable> ticks = new ArrayList<>();
    private FailoverRules.@Nullable Services services;
    private @Nullable RpcHandler handler;
    private boolean ended;

    SimTerm(FailoverRun run, SimServer server, SimLog log) {
        this.run = run;
        this.server = server;
        this.log = log;
    }

    private static ServerDisk disk() {
        try {
            return new ServerDisk(Path.of(System.getProperty("java.io.tmpdir")), 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits for a commit, while the other events of the simulation go on. */
    void start(@Nullable SimTerm earlier) {
        try {
            var context =
                    new ServiceContext(
                            run.rules.log(log, server.leaseTermMs), this::execute, server.host);
            FailoverRules.Services wired = wire(context);
            services = wired;
            handler = run.rules.handler(wired, earlier == null ? null : earlier.services);
            run.onTermBegun(server, wired.incarnation());
            tick();
        } catch (RuntimeException e) {
            onFailure(e);
        }
    }

    private FailoverRules.Services wire(ServiceContext context) {
        MetadataLog log = context.log();
        Executor executor = context.executor();
        Clock clock = context.clock();
        var keys = new CapabilityKeys(new byte[CapabilityKeys.KEY_BYTES]);
        var epochs = ReserveEpochsCommand.epochsOf(log);
        long incarnation = epochs.first();
        var nodes = new NodeTable(log.read(Tables::nodes), HEARTBEAT_NS, clock.nanoTime());
        var sessions = new Sessions(SESSIONS_MAX);
        var table = new LeaseTable(leaseTimes(), incarnation << GENERATION_SHIFT, epochs::last);
        var issuer = new CapabilityIssuer(keys, clock, NEVER_MS);
        var lockTable = new LockTable(LockTableConfig.forHeap(1 << 28), table);
        var locks = new LockDriver(lockTable, sessions, clock);
        var removals = new RemovalDriver(log, executor);
        Consumer<NodeRow> store =
                row -> {
                    var _ = log.submit(new PutNodeCommand(row));
                };
        var missedWrites = new MissedWriteTracker(log, clock, table, lockTable, nodes, store);
        var ends = new SessionEnds(context, epochs, nodes, sessions, locks, removals, missedWrites);
        var neighbours = new Neighbours(log);
        var leases = new LeaseDriver(table, clock, ends, neighbours, executor);
        var links = new NodeLinks(this::connect, nodes, ByteString.EMPTY);
        var layouts = new Layouts(context, epochs, nodes, links, table, leases, issuer);
        var fencer = new Fencer(log, executor, links, issuer);
        var census = new ReplicaCensus(context, nodes, executor);
        var healer = new Healer(context, nodes, census, links, layouts, issuer, epochs, NEVER_MS);
        var garbage =
                new Garbage(
                        log,
                        executor,
                        nodes,
                        epochs,
                        fencer,
                        healer::needs,
                        healer::lost,
                        _ -> false);
        var gate = new SessionGate(log, leases, AuditSink.NONE);
        var submits =
                new SubmitService(context, gate, leases, epochs, fencer, ends, DISK, incarnation);
        recoverSessions(log, sessions, leases);
        Runnable endSessions =
                () -> List.copyOf(sessions.all()).forEach(s -> leases.evictNow(s.id(), "restored"));
        var marks =
                new LogMarks(log, clock, nodes, epochs, keys, HEARTBEAT_NS, endSessions, () -> {});
        ticks.addAll(
                List.of(
                        () -> leases.tick(server.callDelayNs()),
                        layouts::tick,
                        removals::tick,
                        healer::tick));
        var terms = new SessionService.Terms(server.leaseTermMs, renewMs(), incarnation);
        var opens = new SessionService(context, sessions, terms, ends, leases, layouts, DISK);
        var reads = new ReadService(log, leases, neighbours, gate);
        var routes = new RpcRoutes();
        var resumes = new ResumeService(context, gate, opens, leases, locks);
        new MountService(log, gate, opens, reads, submits, layouts, locks, resumes, (_, _) -> {})
                .addTo(routes);
        new NodeService(context, nodes, garbage, epochs, issuer, healer, marks).addTo(routes);
        var arrival = new NodeArrival(nodes, clock);
        ticks.addAll(List.of(missedWrites::record, arrival::tick));
        var service = new MetadataService(executor, routes, leases, marks, arrival);
        return new FailoverRules.Services(service, log, incarnation, sessions, table, leases);
    }

    private static void recoverSessions(MetadataLog log, Sessions sessions, LeaseDriver leases) {
        List<SessionRow> rows =
                log.read(Tables::sessions).stream()
                        .filter(row -> row.state() == SessionRow.State.OPEN)
                        .toList();
        rows.forEach(sessions::add);
        leases.restart(rows);
    }

    private int renewMs() {
        return server.leaseTermMs / RENEWALS_PER_TERM;
    }

    private LeaseTableConfig leaseTimes() {
        return new LeaseTableConfig(
                server.leaseTermMs * MS,
                MARGIN_NS,
                STALL_NS,
                NEVER_MS * MS,
                renewMs() * MS,
                LEASES_MAX,
                LEASES_MAX);
    }

    private RpcClient connect(NodeRow node) {
        var party = new SimPeer.Party(server.host, Role.METADATA, this);
        return SimPeer.connect(run.scheduler, party, run.node(node.id().value()).party);
    }

    /** 0 until the services run. */
    long incarnation() {
        return services == null ? 0 : services.incarnation();
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        Objects.requireNonNull(handler).onRequest(rpc);
    }

    private void tick() {
        if (!ended) {
            execute(() -> ticks.forEach(Runnable::run));
            execute(Objects.requireNonNull(services).table()::invariants);
            server.host.after(TICK_NS, this::tick);
        }
    }

    void execute(Runnable task) {
        serial.execute(
                () -> {
                    if (!ended) {
                        task.run();
                    }
                });
    }

    private void onFailure(Throwable failure) {
        if (!ended) {
            run.onFailure(failure);
        }
    }

    boolean isEnded() {
        return ended;
    }

    void end() {
        ended = true;
        log.close();
    }
}
