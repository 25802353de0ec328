package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.SerialExecutor;
import org.keelfs.lease.LeaseTableConfig;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metadata.TermServices;
import org.keelfs.metadata.audit.AuditLog;
import org.keelfs.metadata.join.IssuedCertificates;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.restore.BackupHolds;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.register.Digest;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.NodeRow;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;

/** Runs the product's {@link TermServices} on the simulated clock and network. */
final class SimTerm implements RpcHandler, MetadataGroup {
    private static final long SEAL_MS = 4_000;
    static final long HEARTBEAT_NS = 1_000 * MS;
    private static final long TICK_NS = TermServices.TICK_MS * MS;
    private static final long MARGIN_NS = 2_000 * MS;
    private static final long STALL_NS = 30_000 * MS;
    private static final long NEVER_MS = 600_000;
    private static final int RENEWALS_PER_TERM = 5;
    private static final int SESSIONS_MAX = 64;
    private static final int LEASES_MAX = 1_000;
    private static final long AUDIT_BYTES = 64L << 20;
    private static final ServerDisk DISK = disk();

    final SimLog log;
    private final FailoverRun run;
    private final SimServer server;
    private final SerialExecutor serial = SerialExecutor.paused(this::onFailure);
    private final List<Runnable> ticks = new ArrayList<>();
    private FailoverRules.@Nullable Services services;
    private @Nullable RpcHandler handler;
    private @Nullable BackupHolds holds;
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
            serial.resume();
            tick();
        } catch (RuntimeException e) {
            onFailure(e);
        }
    }

    private FailoverRules.Services wire(ServiceContext context) {
        var sessions = new Sessions(SESSIONS_MAX, server.host);
        var wired =
                new TermServices(
                        context,
                        new TermServices.Settings(
                                leaseTimes(),
                                LockTableConfig.forHeap(1 << 28),
                                renewMs(),
                                HEARTBEAT_NS,
                                NEVER_MS,
                                NEVER_MS,
                                0,
                                new BackupHolds.Policy(1, 0)),
                        new TermServices.Environment(
                                this,
                                DISK,
                                this::connect,
                                this::seal,
                                this::execute,
                                this::execute),
                        new TermServices.Credentials(
                                new CapabilityKeys(new byte[CapabilityKeys.KEY_BYTES]),
                                ByteString.EMPTY,
                                "",
                                new IssuedCertificates(context, null),
                                this::execute,
                                _ -> {}),
                        sessions,
                        new AuditLog(context.log(), context.clock(), AUDIT_BYTES, () -> false));
        ticks.addAll(wired.ticks());
        holds = wired.holds();
        return new FailoverRules.Services(
                wired.handler(),
                context.log(),
                wired.incarnation(),
                sessions,
                wired.table(),
                wired.leases());
    }

    @Override
    public FindLeaderReply view() {
        return FindLeaderReply.getDefaultInstance();
    }

    /** A member without a format keeps the tables in the format that the run has chosen. */
    @Override
    public List<MemberStatus> status() {
        return List.of(MemberStatus.getDefaultInstance());
    }

    @Override
    public long callDelayNs() {
        return Math.max(server.callDelayNs(), log.unprovenNs());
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

    /** The model has no bytes. So a seal is one round trip to a member. */
    private CompletableFuture<Digest> seal(MoveChunkRequest plan) {
        var party = new SimPeer.Party(server.host, Role.METADATA, this);
        return SimPeer.connect(run.scheduler, party, run.node(plan.getTo(0)).party)
                .call(Rpcs.MOVE_CHUNK, plan, SEAL_MS)
                .thenApply(_ -> Digest.EMPTY);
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

    /**
     * Makes a hold and a checkpoint, as {@code Checkpoints} does. Nothing is passed on after a
     * failure.
     */
    void backUp(BiConsumer<BackupHold, SimRows> onCopied) {
        execute(
                () -> {
                    try {
                        var _ =
                                Objects.requireNonNull(holds)
                                        .create(true, durable -> checkpoint(durable, onCopied));
                    } catch (RpcException | FsException e) {
                        run.trace("no backup: %s", e);
                    }
                });
    }

    private CompletableFuture<BackupHold> checkpoint(
            CompletableFuture<BackupHold> durable, BiConsumer<BackupHold, SimRows> onCopied) {
        var copied =
                durable.thenApplyAsync(
                        hold -> {
                            if (!ended) {
                                onCopied.accept(hold, server.rows().copy());
                            }
                            return hold;
                        },
                        task -> server.host.after(run.scheduler.between(MS, 200 * MS), task));
        if (run.rules.pausesForCheckpoint()) {
            serial.pauseUntil(copied);
        }
        return copied;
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
