package org.keelfs.metadata;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Release;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.raft.MemberChanges;
import org.keelfs.metadata.raft.RaftMember;
import org.keelfs.metadata.raft.RatisLog;
import org.keelfs.process.LastLogError;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcServer;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.AddMemberReply;
import org.keelfs.wire.proto.MetadataProto.AddMemberRequest;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.RemoveMemberRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the log of a metadata server, and runs a {@link ServerTerm} while the server is the leader.
 * Incoming calls are routed to the current term, or rejected if there is none. A single server has
 * a {@link LocalLog} and one term, and switches to Raft when a second server asks to join.
 * Thread-safe. One thread begins and ends the terms.
 */
final class Leadership implements MetadataGroup, RpcHandler, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Leadership.class);
    private static final long TICK_MS = 100;

    /** The services with their log. */
    private record OpenTerm(ServerTerm term, MetadataLog log) {
        boolean hasEnded() {
            return log instanceof RatisLog replicated && replicated.hasEnded();
        }

        boolean mayServe(long arrivedNs) {
            return !(log instanceof RatisLog replicated) || replicated.mayServe(arrivedNs);
        }
    }

    private final ScheduledExecutorService thread = thread("metadata-leadership");
    private final ScheduledExecutorService calls = thread("metadata-calls");
    private final ScheduledExecutorService probing = thread("metadata-disk-probe");
    private final CallGate gate = new CallGate(calls, this::route);
    private final DiskProbe disk;
    private final CompletableFuture<Void> removed = new CompletableFuture<>();
    private final ServerParts parts;
    private final MetadataConfig config;
    private volatile @Nullable OpenTerm serving;

    /** Null on a single server. */
    private volatile @Nullable GroupMembership membership;

    private volatile @Nullable RpcServer listener;

    Leadership(ServerParts parts) throws IOException {
        this.parts = parts;
        this.config = parts.config();
        this.disk = new DiskProbe(config.dataDir());
        try {
            if (GroupMembership.isWanted(config)) {
                GroupMembership member = new GroupMembership(parts, setup(), removed);
                membership = member;
                member.start();
            } else {
                begin(
                        LocalLog.open(
                                StartNote.database(config),
                                config.storeBudget(),
                                ServerTerm::committer,
                                parts.onFatal()));
            }
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Starts the disk probe and the supervision of terms, once the server's port is open. */
    void onListening(RpcServer server) {
        listener = server;
        var _ =
                probing.scheduleWithFixedDelay(
                        disk::probe, 0, DiskProbe.PAUSE_MS, TimeUnit.MILLISECONDS);
        var _ = thread.scheduleWithFixedDelay(this::supervise, 0, TICK_MS, TimeUnit.MILLISECONDS);
    }

    /** Completes when the group has removed this server. */
    CompletableFuture<Void> removed() {
        return removed;
    }

    /** Uses another certificate at the Raft port. */
    void renew(TlsIdentity identity) throws IOException {
        GroupMembership member = membership;
        if (member != null) {
            member.renew(identity);
        }
    }

    /** Runs a task after the tasks that are already queued for the services. */
    void whenIdle(Runnable task) {
        later(
                () -> {
                    OpenTerm now = serving;
                    if (now == null) {
                        task.run();
                    } else {
                        now.term.execute(task);
                    }
                });
    }

    private void later(Runnable task) {
        try {
            thread.execute(task);
        } catch (RejectedExecutionException e) {
            LOG.debug("A task is dropped: the server stops");
        }
    }

    private static ScheduledExecutorService thread(String name) {
        return Executors.newSingleThreadScheduledExecutor(
                Thread.ofPlatform().daemon().name(name).factory());
    }

    private RaftMember.Setup setup() {
        return new RaftMember.Setup(
                self(),
                config.dataDir(),
                StartNote.database(config),
                config.storeBudget(),
                Leadership::thread,
                parts.disk()::isFull,
                disk::syncMs,
                LastLogError::timeMs,
                () -> later(this::supervise),
                parts.onFatal());
    }

    private GroupMembership.@Nullable Started started() {
        GroupMembership member = membership;
        return member == null ? null : member.started();
    }

    private void supervise() {
        GroupMembership.Started started = started();
        if (started == null || listener == null || thread.isShutdown()) {
            return;
        }
        try {
            started.raft().tick();
            OpenTerm now = serving;
            if (now != null && now.log instanceof RatisLog log && log.hasEnded()) {
                end();
            }
            RatisLog next =
                    serving == null ? started.raft().beginTerm(ServerTerm::committer) : null;
            if (next != null) {
                lead(next);
            }
        } catch (IOException | RuntimeException | Error e) {
            parts.onFatal().accept(e);
        }
    }

    private void lead(RatisLog log) throws IOException {
        ServerTerm term;
        try {
            term = new ServerTerm(parts, log, this);
        } catch (IOException | RuntimeException e) {
            if (!log.hasEnded()) {
                throw e;
            }
            LOG.debug("The term has ended during its start", e);
            return;
        }
        serving = new OpenTerm(term, log);
        LOG.info("{} leads", config.name());
        log.onEnd(
                reason -> {
                    term.halt();
                    LOG.info("{} does not lead any more: {}", config.name(), reason);
                    later(this::supervise);
                });
    }

    private void begin(LocalLog log) throws IOException {
        try {
            serving = new OpenTerm(new ServerTerm(parts, log, this), log);
        } catch (IOException | RuntimeException e) {
            log.close();
            throw e;
        }
    }

    /**
     * Ends the current term and disconnects all callers, so that they reclaim what they hold from
     * the next leader.
     */
    private void end() {
        OpenTerm now = serving;
        serving = null;
        if (now == null) {
            return;
        }
        now.term.close();
        RpcServer port = listener;
        if (port != null) {
            port.disconnect();
        }
        now.log.close();
    }

    private MetadataMember self() {
        RpcServer port = listener;
        return MetadataMember.newBuilder()
                .setName(config.name())
                .setHost(config.host())
                .setPort(port == null ? config.port() : port.address().getPort())
                .setRaftPort(config.raftPort())
                .setJoinPort(config.joinPort())
                .setDashboardPort(Math.max(0, config.dashboardPort()))
                .build();
    }

    @Override
    public FindLeaderReply view() {
        var view = FindLeaderReply.newBuilder().setServerTimeMs(System.currentTimeMillis());
        GroupMembership.Started started = started();
        if (started != null) {
            RaftMember raft = started.raft();
            view.addAllMembers(raft.members()).setGroup(raft.group()).setLeader(raft.leader());
        } else if (membership == null) {
            view.addMembers(self()).setLeader(config.name());
        }
        // Read this last, so that a term that has just ended does not appear under a new group's
        // id.
        OpenTerm now = leading();
        if (now != null && view.getMembersCount() > 0) {
            view.setIncarnation(now.term.incarnation());
        }
        return view.build();
    }

    @Override
    public List<MemberStatus> status() {
        GroupMembership.Started started = started();
        if (started != null) {
            return started.raft().status();
        }
        return List.of(
                MemberStatus.newBuilder()
                        .setMember(self())
                        .setLeader(membership == null)
                        // A member does not know its peers before Raft has started.
                        .setFormat(membership == null ? MetadataFormat.NEWEST : 0)
                        .setRelease(Release.VERSION)
                        .setDiskFull(parts.disk().isFull())
                        .setSyncMs(disk.syncMs())
                        .setLastErrorMs(LastLogError.timeMs())
                        .build());
    }

    @Override
    public long callDelayNs() {
        // A leader that is stepping down rejects renewals, so they do not wait in the gate.
        return Math.max(
                gate.delayNs(),
                serving instanceof OpenTerm now && now.log instanceof RatisLog replicated
                        ? replicated.unprovenNs()
                        : 0);
    }

    /** The term that accepts calls, or null. */
    private @Nullable OpenTerm leading() {
        OpenTerm now = serving;
        GroupMembership.Started started = started();
        return now == null || now.hasEnded() || (started != null && started.raft().isUnresponsive())
                ? null
                : now;
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        gate.onRequest(rpc);
    }

    /**
     * Returns the handler for a call, or null if the call has to wait. FIND_LEADER waits too, and
     * its caller asks the other servers in the meantime, because one of them may be the leader.
     */
    private @Nullable RpcHandler route(long arrivedNs) {
        OpenTerm now = leading();
        return now == null || now.mayServe(arrivedNs) ? rpc -> serve(rpc, now) : null;
    }

    private void serve(RpcRequest rpc, @Nullable OpenTerm now) {
        GroupMembership.Started started = started();
        Rpc<?, ?> method = rpc.method();
        if (method == Rpcs.FIND_LEADER) {
            rpc.reply(view());
        } else if (now == null) {
            rpc.fail(RpcStatus.NOT_LEADER, config.name() + " does not lead");
        } else if (method != Rpcs.ADD_MEMBER && method != Rpcs.REMOVE_MEMBER) {
            now.term.onRequest(rpc);
        } else if (started != null) {
            now.term.audit(rpc, started.changes()::onRequest);
        } else if (method == Rpcs.REMOVE_MEMBER) {
            rpc.reply(
                    MemberChanges.removeFromSingle(
                            rpc.decode(RemoveMemberRequest.parser()).getName(), config.name()));
        } else {
            String refusal =
                    MemberChanges.refusal(
                            rpc, rpc.decode(AddMemberRequest.parser()), List.of(self()));
            if (refusal == null) {
                later(() -> found(rpc));
            } else {
                rpc.reply(AddMemberReply.newBuilder().setRefused(refusal).build());
            }
        }
    }

    /**
     * Switches from the local log to a Raft group of one. The joining server then repeats its
     * request.
     */
    private void found(RpcRequest rpc) {
        if (membership != null || thread.isShutdown()) {
            rpc.reply(AddMemberReply.getDefaultInstance());
            return;
        }
        GroupMembership member;
        try {
            member = new GroupMembership(parts, setup(), removed);
        } catch (IOException | RuntimeException e) {
            rpc.reply(
                    AddMemberReply.newBuilder()
                            .setRefused("the first server cannot begin a group: " + e.getMessage())
                            .build());
            return;
        }
        rpc.reply(AddMemberReply.getDefaultInstance());
        LOG.info("{} begins a group of metadata servers", config.name());
        try {
            end();
            membership = member;
            member.found();
        } catch (IOException | RuntimeException | Error e) {
            parts.onFatal().accept(e);
        }
    }

    /** Shuts down. A leader first transfers its leadership. */
    @Override
    public void close() {
        thread.close();
        probing.close();
        calls.shutdown();
        end();
        GroupMembership member = membership;
        GroupMembership.Started started = started();
        if (started != null) {
            started.raft().handOver();
        }
        if (member != null) {
            member.close();
        }
    }
}
