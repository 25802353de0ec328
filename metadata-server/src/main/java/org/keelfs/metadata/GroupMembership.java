package org.keelfs.metadata;

import com.google.protobuf.Message;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Futures;
import org.keelfs.base.ThrottledLog;
import org.keelfs.config.ConfigException;
import org.keelfs.metadata.raft.MemberChanges;
import org.keelfs.metadata.raft.MemberFile;
import org.keelfs.metadata.raft.RaftLink;
import org.keelfs.metadata.raft.RaftMember;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.rpc.LeaderFinder;
import org.keelfs.rpc.MemberList;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.AddMemberReply;
import org.keelfs.wire.proto.MetadataProto.AddMemberRequest;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages this server's membership in a Raft group of metadata servers. It founds or joins the
 * group, applies the certificate revocations from the log, and detects when the server has been
 * removed. Thread-safe.
 */
final class GroupMembership implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(GroupMembership.class);
    private static final long STEP_MS = 250;
    private static final long CALL_MS = 10_000;

    /** A member that has had no leader for this long asks whether it is still a member. */
    private static final long LEADERLESS_NS = 2_000_000_000L;

    /** A member that has been silent for this long is asked whether it was restored. */
    private static final long ASK_NS = 2_000_000_000L;

    /** A new server does not log failed calls during this initial period. */
    private static final long QUIET_NS = 10_000_000_000L;

    /** The components that exist once Raft has started. */
    record Started(RaftMember raft, MemberChanges changes) {}

    private final Closer open = new Closer();
    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final ScheduledExecutorService thread;
    private final ServerParts parts;
    private final MetadataConfig config;
    private final RaftMember.Setup setup;
    private final RaftLink link;
    private final CompletableFuture<Void> removed;
    private volatile @Nullable Started started;
    private @Nullable MemberFile file;
    private Map<String, Long> revoked = Map.of();
    private long ledNs = System.nanoTime();
    private long askedNs = System.nanoTime();
    private long appliedEntries;

    /**
     * Opens the Raft port, and changes no file.
     *
     * @param removed completed when the group has removed this server
     * @throws IOException with a message of one line
     */
    GroupMembership(ServerParts parts, RaftMember.Setup setup, CompletableFuture<Void> removed)
            throws IOException {
        this.parts = parts;
        this.config = parts.config();
        this.setup = setup;
        this.removed = removed;
        this.thread = setup.threads().apply("metadata-membership");
        String unfit = MemberChanges.unfit(setup.self());
        if (unfit != null) {
            throw new IOException(unfit);
        }
        link =
                open.add(
                        new RaftLink(
                                parts.identity().get(),
                                new InetSocketAddress(config.host(), config.raftPort())));
    }

    /**
     * Whether the server is in a group or has to join one. Changes nothing.
     *
     * @throws IOException if the server must not start
     */
    static boolean isWanted(MetadataConfig config) throws IOException {
        MemberFile file = MemberFile.read(config.dataDir());
        if (file != null && file.stage() == MemberFile.Stage.REMOVED) {
            throw new ConfigException(
                    "%s was removed from the metadata servers. To add it again, move %s away and start it"
                            .formatted(config.name(), config.dataDir()));
        }
        if (file != null) {
            return true;
        }
        Path list = MemberList.fileBeside(config.cert());
        if (MemberList.read(list).stream().allMatch(each -> each.getName().equals(config.name()))) {
            StartNote.requireMounted(config);
            return false;
        }
        if (RocksStore.exists(StartNote.database(config))) {
            // Started as a single server, it would serve an outdated namespace alongside the
            // group.
            throw new IOException(
                    "%s names other metadata servers, but %s has no Raft log. To join them, move the directory away. If they are lost, run `keelfs metadata restore`"
                            .formatted(list, config.dataDir()));
        }
        return true;
    }

    /** Turns this single server into a group of one. Its local log must already be closed. */
    void found() throws IOException {
        new MemberFile(
                        MemberFile.newId(config.name()),
                        UUID.randomUUID(),
                        MemberFile.Stage.FOUNDING)
                .write(config.dataDir());
        start();
    }

    /** Starts Raft, or begins to join. */
    void start() throws IOException {
        file = MemberFile.read(config.dataDir());
        refuse(StartNote.revocations(config));
        if (file != null) {
            requireNotReplaced();
            startRaft(file);
        }
        // The finder also keeps the stored member list up to date.
        var leader =
                open.add(
                        new LeaderFinder(
                                parts.transport(),
                                config.host(),
                                config.port(),
                                config.cert(),
                                task -> Thread.ofVirtual().start(task)));
        var _ =
                thread.scheduleWithFixedDelay(
                        () -> step(leader), 0, STEP_MS, TimeUnit.MILLISECONDS);
    }

    private void requireNotReplaced() throws IOException {
        try {
            var _ =
                    ReplacedGroup.check(
                                    parts, MemberList.read(MemberList.fileBeside(config.cert())))
                            .join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RpcException refusal ? refusal : e;
        }
    }

    /** The restored server may have been unreachable when this one started. */
    private void askSilentMembers(RaftMember raft) {
        if (System.nanoTime() - askedNs < ASK_NS) {
            return;
        }
        askedNs = System.nanoTime();
        List<MetadataMember> silent =
                raft.status().stream()
                        .filter(each -> each.getSilentMs() * 1_000_000 > ASK_NS)
                        .map(MemberStatus::getMember)
                        .toList();
        var _ =
                ReplacedGroup.check(parts, silent)
                        .exceptionally(
                                refusal -> {
                                    parts.onFatal().accept(Futures.cause(refusal));
                                    return null;
                                });
    }

    private void startRaft(MemberFile member) throws IOException {
        RaftMember raft = open.add(new RaftMember(setup, member, link));
        started = new Started(raft, open.add(new MemberChanges(raft, setup)));
    }

    /**
     * Returns the Raft components, or null until the leader has told this server the group's id.
     */
    @Nullable Started started() {
        return started;
    }

    void renew(TlsIdentity identity) throws IOException {
        link.transport().renew(identity);
    }

    private void step(RpcCaller leader) {
        try {
            MemberFile member = file;
            Started running = started;
            if (member == null || running == null || member.stage() == MemberFile.Stage.JOINING) {
                if (running != null
                        && (running.raft.isRemoved() || running.raft.hasStoppedOutsideGroup())) {
                    throw new IOException(
                            "the group has given up adding this server; start it again");
                }
                join(leader, member);
            } else {
                watch(leader, member, running.raft);
            }
        } catch (RpcException e) {
            // Early failures are expected, because the first server closes its connections when it
            // founds the group.
            boolean late = System.nanoTime() - ledNs > QUIET_NS;
            if (late && (file == null || file.stage() == MemberFile.Stage.JOINING)) {
                limited.say(
                        "unanswered", config.name() + " is not a member yet: " + e.getMessage());
            }
        } catch (IOException | RuntimeException | Error e) {
            if (!thread.isShutdown()) {
                parts.onFatal().accept(e);
            }
        }
    }

    private void join(RpcCaller leader, @Nullable MemberFile member) throws IOException {
        String id = member == null ? MemberFile.newId(config.name()) : member.id();
        var request =
                AddMemberRequest.newBuilder()
                        .setMember(setup.self())
                        .setFormat(MetadataFormat.NEWEST)
                        .setId(id)
                        .setGroup(member == null ? "" : member.group().toString());
        AddMemberReply reply = call(leader, Rpcs.ADD_MEMBER, request.build());
        if (!reply.getRefused().isEmpty()) {
            limited.say(
                    reply.getRefused(),
                    config.name() + " cannot become a member: " + reply.getRefused());
        } else if (member != null && reply.getAdded()) {
            store(member.at(MemberFile.Stage.MEMBER));
            LOG.info("{} is a member", config.name());
        } else if (member == null && !reply.getGroup().isEmpty()) {
            var joining =
                    new MemberFile(id, UUID.fromString(reply.getGroup()), MemberFile.Stage.JOINING);
            store(joining);
            startRaft(joining);
        }
    }

    private void store(MemberFile next) throws IOException {
        next.write(config.dataDir());
        file = next;
    }

    private void watch(RpcCaller leader, MemberFile member, RaftMember raft) throws IOException {
        if (member.stage() == MemberFile.Stage.FOUNDING && raft.hasSnapshot()) {
            store(member.at(MemberFile.Stage.MEMBER));
        }
        refuse(raft.read(Tables::revocations));
        // Even an idle leader commits entries.
        if (raft.appliedEntries() != appliedEntries) {
            appliedEntries = raft.appliedEntries();
            ledNs = System.nanoTime();
        }
        boolean stopped = raft.hasStoppedOutsideGroup();
        boolean leaderless = stopped || System.nanoTime() - ledNs > LEADERLESS_NS;
        if (leaderless || raft.leader().equals(config.name())) {
            askSilentMembers(raft);
        }
        if (raft.isRemoved() || (leaderless && isLeftOut(leader, raft))) {
            store(member.at(MemberFile.Stage.REMOVED));
            LOG.info("{} was removed from the metadata servers", config.name());
            thread.shutdown();
            removed.complete(null);
        } else if (stopped) {
            throw new IOException("Raft has stopped");
        }
    }

    /**
     * Asks the leader whether this server has been removed. Raft does not always notify a removed
     * member: the leader simply stops contacting it.
     */
    private boolean isLeftOut(RpcCaller leader, RaftMember raft) {
        FindLeaderReply view =
                call(leader, Rpcs.FIND_LEADER, FindLeaderRequest.getDefaultInstance());
        return view.getIncarnation() != 0
                && view.getGroup().equals(raft.group())
                && !view.getMembersList().contains(setup.self());
    }

    /**
     * Enforces the revocations from the log, which apply on followers too, and at the Raft port.
     */
    private void refuse(List<RevocationRow> rows) {
        Map<String, Long> all = new HashMap<>(revoked);
        rows.forEach(row -> all.merge(row.name(), row.untilMs(), Math::max));
        if (!all.equals(revoked)) {
            revoked = all;
            link.transport().revoke(all);
            StartNote.refuse(config, parts.transport(), all);
        }
    }

    private static <Q extends Message, R extends Message> R call(
            RpcCaller leader, Rpc<Q, R> method, Q request) {
        try {
            return leader.callAndWait(method, request, CALL_MS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new RpcException(RpcStatus.CANCELLED, "the server stops");
        }
    }

    @Override
    public void close() {
        var _ = thread.shutdownNow();
        thread.close();
        open.close();
    }
}
