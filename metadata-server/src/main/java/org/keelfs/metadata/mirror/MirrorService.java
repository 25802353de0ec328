package org.keelfs.metadata.mirror;

import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.snapshot.SnapshotService;
import org.keelfs.metadata.users.Accounts;
import org.keelfs.metadata.users.MirrorRows;
import org.keelfs.metadata.users.MirrorSessions;
import org.keelfs.metadata.users.Narrowings;
import org.keelfs.model.SessionId;
import org.keelfs.report.MirrorReport;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MirrorProto.MirrorPolicy;
import org.keelfs.wire.proto.MirrorProto.MirrorReply;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the call MIRROR, and puts each new state of a mirror into effect: it stops writers, evicts
 * former mirror processes, and deletes the snapshots that a copy no longer needs. Confined to the
 * service's executor.
 *
 * @param enforce narrows or evicts the sessions that have lost a permission
 */
public record MirrorService(
        ServiceContext context,
        MirrorSessions sessions,
        Narrowings narrowings,
        Supplier<CompletableFuture<?>> enforce,
        SnapshotService snapshots) {
    private static final Logger LOG = LoggerFactory.getLogger(MirrorService.class);

    /** The limit of the protocol. */
    private static final int AGENTS_MAX = 1_000;

    public void addTo(RpcRoutes routes) {
        CallReplies.route(routes, Rpcs.MIRROR, this::serve);
    }

    private CompletableFuture<MirrorReply> serve(RpcRequest rpc, MirrorRequest request) {
        MetadataLog log = context.log();
        PeerIdentity caller = rpc.peer().identity();
        int volume =
                log.read(tables -> SnapshotService.visible(tables, caller, request.getVolume()))
                        .id();
        MirrorState before = log.read(tables -> MirrorRows.of(tables, volume));
        boolean isAdmin = caller.role() == Role.ADMIN;
        boolean isAgent = MirrorRows.isAgent(before, caller.account());
        FsException.require(
                switch (request.getActionCase()) {
                    case READ, DEMOTE -> isAdmin || isAgent;
                    case START, REMOVE, WISH, FORCE, RESTORED -> isAdmin;
                    default -> isAgent;
                },
                Errno.EPERM,
                "this certificate may not change the mirror in this way");
        Supplier<MirrorTransaction> step =
                () -> new MirrorTransaction(volume, request, caller.commonName(), nowMs());
        MirrorState after = log.read(step.get()::next);
        boolean mustLoseNothing =
                request.hasFreeze()
                        || (request.hasStart()
                                && before.getRole() != after.getRole()
                                && after.getInvited());
        CompletableFuture<MirrorState> done;
        if (mustLoseNothing) {
            done = afterWriters(volume, () -> log.submitSynced(step.get()));
        } else {
            done =
                    after.equals(before)
                            ? log.syncRead().thenApply(_ -> after)
                            : log.submitSynced(step.get());
        }
        return done.thenComposeAsync(
                now ->
                        onStep(volume, request, before, now)
                                .thenApplyAsync(
                                        _ -> reply(volume, request, now), context.executor()),
                context.executor());
    }

    private MirrorReply reply(int volume, MirrorRequest request, MirrorState state) {
        var reply =
                MirrorReply.newBuilder()
                        .setState(state)
                        .setStatus(MirrorRows.status(request.getVolume(), state, nowMs()));
        if (request.hasReadPolicy()) {
            reply.setPolicy(context.log().<MirrorPolicy>read(tables -> policyOf(tables, volume)))
                    .setMessage(
                            suspension(
                                    sessions.others(volume),
                                    sessions.leases().table()::withholdsChanges));
        }
        if (request.hasRemove()) {
            reply.addAllAgents(
                    context.log()
                            .<List<String>>read(
                                    tables ->
                                            MirrorRows.formerAgents(tables)
                                                    .limit(AGENTS_MAX)
                                                    .toList()));
        }
        return reply.build();
    }

    private static MirrorPolicy policyOf(Tables tables, int volume) {
        var accounts = new Accounts(tables);
        VolumeRow row = tables.volume(volume);
        return new MirrorPolicies(tables, volume)
                .describe(user -> row != null && accounts.privilegesOf(user, row) != null);
    }

    /** Says which of these sessions cannot be asked for its changes, or returns an empty string. */
    private static String suspension(List<Session> writers, Predicate<SessionId> isAbsent) {
        return writers.stream()
                .filter(each -> isAbsent.test(each.id()))
                .findFirst()
                .map(
                        each ->
                                each.description()
                                        + " is suspended, and may have changes: wait for it, or see keelfs session evict")
                .orElse("");
    }

    private long nowMs() {
        return context.clock().wallNs() / 1_000_000;
    }

    /**
     * Takes a step that makes a volume read-only, once each session that may write has stopped
     * accepting changes and has stored all that it accepted.
     */
    private CompletableFuture<MirrorState> afterWriters(
            int volume, Supplier<CompletableFuture<MirrorState>> step) {
        List<Session> asked = sessions.others(volume);
        String suspension = suspension(asked, sessions.leases().table()::isSuspended);
        FsException.require(suspension.isEmpty(), Errno.EBUSY, suspension);
        // The first step fails before any mount has lost a permission, if one of them cannot store.
        return snapshots
                .maker()
                .storeChanges(volume)
                .thenComposeAsync(
                        _ ->
                                Futures.all(
                                        asked.stream()
                                                .map(
                                                        each ->
                                                                narrowings.announce(
                                                                        each,
                                                                        MirrorRows.readOnly(
                                                                                each.privileges())))
                                                .toList()),
                        context.executor())
                .thenComposeAsync(
                        _ -> {
                            if (!Set.copyOf(asked).containsAll(sessions.others(volume))) {
                                throw new RpcException(
                                        RpcStatus.BUSY, "the volume is being mounted");
                            }
                            return step.get();
                        },
                        context.executor());
    }

    /**
     * Puts a state into effect. The row may be that of an earlier leader, so {@code before} decides
     * only what also happens later without this call: a mount renews its session, and the next
     * writer of a copy evicts the former one.
     */
    private CompletableFuture<?> onStep(
            int volume, MirrorRequest request, MirrorState before, MirrorState now) {
        if (before.getTurn() != now.getTurn()) {
            sessions.evictAgents(volume);
        }
        if (before.getRole() != now.getRole()) {
            LOG.info(
                    "The mirror of volume {} is now in the role {}",
                    request.getVolume(),
                    now.getRole());
        }
        CompletableFuture<?> nothing = CompletableFuture.completedFuture(true);
        return switch (request.getActionCase()) {
            case READ, READ_POLICY, WISH, SETTLE, ANSWER -> nothing;
            // Each round follows a report.
            case REPORT -> showsFirstRound(volume) ? enactRole(volume) : nothing;
            case BEGIN -> prune(volume, request.getBegin().getHeld());
            // The live tree is complete until the reply.
            case COMMIT ->
                    (before.getBase().equals(now.getBase()) ? nothing : tellReaders(volume))
                            .thenComposeAsync(
                                    _ -> prune(volume, request.getCommit().getHeld()),
                                    context.executor())
                            .thenComposeAsync(
                                    _ -> snapshots.scheduler().onCopyComplete(volume),
                                    context.executor());
            case REMOVE -> CompletableFuture.allOf(enactRole(volume), prune(volume, ""));
            default -> enactRole(volume);
        };
    }

    private CompletableFuture<?> enactRole(int volume) {
        snapshots.scheduler().loadIfNew(volume);
        return enforce.get()
                .thenComposeAsync(_ -> hideFirstRound(volume), context.executor())
                .thenComposeAsync(_ -> tellReaders(volume), context.executor());
    }

    private boolean showsFirstRound(int volume) {
        return context.log()
                .read(
                        tables ->
                                awaitsFirstRound(MirrorRows.of(tables, volume))
                                        && MirrorRows.shownRoot(tables, volume) == 0);
    }

    private static boolean awaitsFirstRound(MirrorState state) {
        return state.getRole() == MirrorRole.MIRROR_COPY && state.getBase().isEmpty();
    }

    private CompletableFuture<?> hideFirstRound(int volume) {
        return showsFirstRound(volume)
                ? snapshots.maker().create(volume, MirrorRows.BEFORE, new byte[0], false)
                : CompletableFuture.completedFuture(true);
    }

    /** Makes mounts renew their sessions, and so learn which tree to show. */
    private CompletableFuture<?> tellReaders(int volume) {
        return Futures.all(sessions.readers(volume).stream().map(narrowings::askToSync).toList());
    }

    /** Deletes the mirror's snapshots, except those that mounts show and one that is held. */
    private CompletableFuture<?> prune(int volume, String held) {
        MirrorState state = context.log().read(tables -> MirrorRows.of(tables, volume));
        String shown = awaitsFirstRound(state) ? MirrorRows.BEFORE : state.getBase();
        return Futures.all(
                context.log().read(tables -> tables.snapshots().of(volume)).stream()
                        .filter(
                                row ->
                                        row.isVisible()
                                                && row.name()
                                                        .startsWith(MirrorReport.SNAPSHOT_PREFIX))
                        .filter(
                                row ->
                                        !List.of(shown, state.getPrevious(), held)
                                                .contains(row.name()))
                        .map(row -> snapshots.deletions().delete(volume, row.number()))
                        .toList());
    }
}
