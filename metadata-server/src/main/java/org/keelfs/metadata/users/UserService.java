package org.keelfs.metadata.users;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.Printable;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.report.UsersReport;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.KeysProto.ChangeKeysReply;
import org.keelfs.wire.proto.KeysProto.ChangeKeysRequest;
import org.keelfs.wire.proto.KeysProto.ReadKeysRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.ListPeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import org.keelfs.wire.proto.PeopleProto.PeopleList;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the calls about users, groups, roles and hosts, and narrows or evicts the sessions that
 * have lost a permission. Confined to the service's executor.
 */
public final class UserService {
    private static final Logger LOG = LoggerFactory.getLogger(UserService.class);

    /** The most that the reply message allows. */
    private static final int MOUNTS_SHOWN_MAX = 16;

    /** The changes that leave no revocation. */
    private static final Set<PeopleAction> ONLY_GIVE =
            Set.of(
                    PeopleAction.USER_ADD,
                    PeopleAction.USER_ENABLE,
                    PeopleAction.GROUP_ADD,
                    PeopleAction.GROUP_JOIN);

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final Sessions sessions;
    private final LeaseDriver leases;
    private final Narrowings narrowings;
    private final MetadataGroup group;
    private final Issuing issuing;
    private final long leaseTermNs;
    private final long startNs;

    /**
     * What this service needs from certificate management.
     *
     * @param authority fingerprint of the CA certificate
     * @param recordNew creates rows for the certificates that `keelfs pki` has just issued
     * @param refuseRevoked puts the revocations of the tables into effect
     */
    public record Issuing(
            String authority,
            Supplier<CompletableFuture<Void>> recordNew,
            Runnable refuseRevoked) {}

    public UserService(
            ServiceContext context,
            Sessions sessions,
            LeaseDriver leases,
            Narrowings narrowings,
            MetadataGroup group,
            Issuing issuing,
            int leaseTermMs) {
        this.leaseTermNs = TimeUnit.MILLISECONDS.toNanos(leaseTermMs);
        this.startNs = context.clock().nanoTime();
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.sessions = sessions;
        this.leases = leases;
        this.narrowings = narrowings;
        this.group = group;
        this.issuing = issuing;
    }

    /** Adds the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        CallReplies.route(routes, Rpcs.CHANGE_PEOPLE, this::change);
        routes.add(Rpcs.READ_KEYS, this::readKeys);
        CallReplies.route(routes, Rpcs.CHANGE_KEYS, this::changeKeys);
        routes.add(Rpcs.LIST_PEOPLE, this::list);
        routes.add(
                Rpcs.RESOLVE_NAMES,
                (rpc, request) -> rpc.reply(read(lists -> lists.resolve(request))));
        routes.add(
                Rpcs.WHO_AM_I,
                (rpc, _) -> rpc.reply(read(lists -> lists.whoIs(rpc.peer().identity()))));
    }

    /**
     * Narrows or evicts the sessions that have lost a permission. An earlier leader may have failed
     * to do that after a change.
     */
    @CanIgnoreReturnValue
    public CompletableFuture<?> enforceLosses() {
        return enforceLosses(ChangePeopleRequest.getDefaultInstance());
    }

    public Narrowings narrowings() {
        return narrowings;
    }

    /** A node has brought back revocations that the tables had lost. */
    public void onRestoredRevocations() {
        issuing.refuseRevoked().run();
        enforceLosses();
    }

    private <T> T read(Function<UserLists, T> reader) {
        return log.read(tables -> reader.apply(new UserLists(tables, nowMs())));
    }

    private long nowMs() {
        return clock.wallNs() / 1_000_000;
    }

    private CompletableFuture<Void> knowing(boolean hosts) {
        return hosts ? issuing.recordNew().get() : CompletableFuture.completedFuture(null);
    }

    private void list(RpcRequest rpc, ListPeopleRequest request) {
        CallReplies.send(
                rpc,
                knowing(request.getList() == PeopleList.LIST_HOSTS)
                        .thenApplyAsync(
                                _ -> read(lists -> lists.page(request, sessions.holders())),
                                executor));
    }

    private CompletableFuture<ChangePeopleReply> change(
            RpcRequest rpc, ChangePeopleRequest request) {
        List<MetadataMember> members =
                group.view().getMembersList().stream()
                        .filter(each -> each.getJoinPort() != 0)
                        .toList();
        if (request.hasToken() && members.isEmpty()) {
            throw new RpcException(
                    RpcStatus.REFUSED, "this server has no join-port, so nobody can log in");
        }
        var reply =
                ChangePeopleReply.newBuilder()
                        .addAllMembers(members)
                        .setAuthority(issuing.authority());
        return knowing(request.getAction() == PeopleAction.HOST_SET)
                .thenComposeAsync(
                        _ ->
                                log.submitSynced(
                                        new ChangeUsersTransaction(
                                                request, accountFor(request), nowMs())),
                        executor)
                .thenComposeAsync(_ -> onChanged(request), executor)
                .thenApply(ended -> reply.setEndedSessions(ended).build());
    }

    private void readKeys(RpcRequest rpc, ReadKeysRequest request) {
        try {
            rpc.reply(
                    log.read(
                            tables -> {
                                var members = new Members(tables);
                                Members.AskingMember asking =
                                        members.require(rpc.peer().identity(), request.getVolume());
                                return members.describe(asking)
                                        .addAllMountsBehind(mountsBehind(asking))
                                        .build();
                            }));
        } catch (FsException e) {
            rpc.reply(Rpcs.READ_KEYS.refusal(e));
        }
    }

    /**
     * The mounts that may still write under older keys. An unresponsive mount is omitted after its
     * lease term, because it then has no lease and gets the keys with its next renewal.
     */
    private List<String> mountsBehind(Members.AskingMember asking) {
        return sessions.all().stream()
                .filter(each -> each.volume() == asking.volume().id() && leases.isOpen(each.id()))
                .filter(each -> each.keyGeneration() < asking.owner().generation())
                .filter(each -> clock.nanoTime() - each.heardNs(startNs) < leaseTermNs)
                .limit(MOUNTS_SHOWN_MAX)
                .map(Session::description)
                .toList();
    }

    private CompletableFuture<ChangeKeysReply> changeKeys(
            RpcRequest rpc, ChangeKeysRequest request) {
        var command =
                new ChangeKeysTransaction(
                        rpc.peer().identity(),
                        request,
                        new SecureRandom().nextLong(),
                        clock.wallNs());
        return log.submitSynced(command)
                .thenComposeAsync(
                        _ -> {
                            if (!request.hasSet()) {
                                return CompletableFuture.completedFuture(0);
                            }
                            issuing.refuseRevoked().run();
                            return enforceLosses(ChangePeopleRequest.getDefaultInstance());
                        },
                        executor)
                .thenApply(_ -> ChangeKeysReply.getDefaultInstance());
    }

    private @Nullable String accountFor(ChangePeopleRequest request) {
        if (request.getAction() == PeopleAction.USER_ADD) {
            return Accounts.randomAccount();
        }
        return sessions.holders().stream()
                .filter(
                        holder ->
                                holder.role() == Role.CLIENT
                                        && holder.commonName().equals(request.getName()))
                .map(PeerIdentity::account)
                .findAny()
                .orElse(null);
    }

    /** Puts a committed change into effect. Completes with the number of evicted sessions. */
    private CompletableFuture<Integer> onChanged(ChangePeopleRequest request) {
        LOG.info("Done: {}", Printable.of(UsersReport.describe(request)));
        CompletableFuture<Integer> ended = enforceLosses(request);
        if (!ONLY_GIVE.contains(request.getAction())) {
            issuing.refuseRevoked().run();
        }
        return ended;
    }

    /**
     * Evicts the sessions whose holder has no permission left or has had a role revoked, and
     * narrows the others that have lost a permission. Completes with the number of evicted
     * sessions.
     */
    private CompletableFuture<Integer> enforceLosses(ChangePeopleRequest change) {
        String loggedOut = change.getAction() == PeopleAction.USER_PASSWD ? change.getName() : "";
        boolean revokes = change.getAction() == PeopleAction.ROLE_REVOKE;
        List<Session> open =
                sessions.all().stream().filter(each -> leases.isOpen(each.id())).toList();
        List<CompletableFuture<Boolean>> evictions = new ArrayList<>();
        for (var loss : log.read(tables -> new RevokedPrivileges(tables).find(open, loggedOut))) {
            SessionPrivileges left = loss.left();
            evictions.add(
                    left == null || (revokes && !left.includes(loss.session().announced()))
                            ? narrowings.evict(loss.session())
                            : narrowings.narrow(loss.session(), left));
        }
        return Futures.all(evictions)
                .thenApply(_ -> (int) evictions.stream().filter(CompletableFuture::join).count());
    }
}
