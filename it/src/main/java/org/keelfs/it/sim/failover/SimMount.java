package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.meta.LeaseTerm;
import org.keelfs.client.meta.OpenSession;
import org.keelfs.lease.LeaseMode;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.LockNoticeReply;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RecallReply;
import org.keelfs.wire.proto.MetadataProto.RecallRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.ResumeRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.QuotaProto.QuotaNoticeReply;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;
import org.keelfs.wire.proto.SnapshotProto.YieldReply;

/**
 * A model of a mount's process and its session. The mount opens and renews the session, repeats
 * calls until they are answered, and reclaims its leases from each new leader. The product's {@link
 * OpenSession} and {@link LeaseTerm} decide which answers count, and how long leases are good.
 */
final class SimMount {
    private static final long RETRY_MAX_NS = 200 * MS;
    private static final long TICK_NS = 100 * MS;
    private static final long RENEW_TIMEOUT_MS = 5_000;
    private static final long MARGIN_MS = 1_000;

    final SimHost host;
    private final FailoverRun run;
    private final SimLeaderLink link;
    private @Nullable Session session;

    SimMount(FailoverRun run, SimHost host) {
        this.run = run;
        this.host = host;
        var party = new SimPeer.Party(host, Role.CLIENT, this::onRecalls);
        this.link = new SimLeaderLink(run, party, () -> renew(true));
        host.every(TICK_NS, () -> renew(false));
        open();
    }

    /** The mode in which programs may use this inode now. */
    LeaseMode usable(long inode) {
        return session == null ? LeaseMode.NONE : session.cache.usable(inode);
    }

    private void later(Runnable attempt) {
        host.after(run.scheduler.between(MS, RETRY_MAX_NS), attempt);
    }

    private void open() {
        long askedNs = host.sinceBootNs();
        var request =
                OpenSessionRequest.newBuilder()
                        .setVolume(FailoverRun.VOLUME)
                        .setMountId(ByteString.copyFromUtf8(host.name))
                        .setReplacesPredecessor(true);
        link.call(
                RpcMethod.OPEN_SESSION,
                request.build(),
                OpenSessionReply.class,
                RENEW_TIMEOUT_MS,
                reply -> {
                    if (reply.getErrno() == 0) {
                        session = new Session(reply, askedNs);
                        session.cache.startPrograms();
                    } else {
                        later(this::open);
                    }
                },
                _ -> later(this::open));
    }

    private void renew(boolean now) {
        if (session != null) {
            session.renew(now);
        }
    }

    private void onRecalls(RpcRequest rpc) {
        // The model has no bytes to store, and keeps no epoch between two uses.
        MessageLite done =
                switch (rpc.method()) {
                    case SYNC_MOUNT -> SyncMountReply.getDefaultInstance();
                    case YIELD -> YieldReply.getDefaultInstance();
                    case QUOTA_NOTICE -> QuotaNoticeReply.getDefaultInstance();
                    default -> null;
                };
        if (done != null) {
            rpc.reply(done);
            return;
        }
        if (rpc.method() == RpcMethod.LOCK_NOTICE) {
            if (session != null && rpc.decode(LockNoticeRequest.parser()).getHandOver()) {
                session.cache.onLockRecall();
            }
            rpc.reply(LockNoticeReply.getDefaultInstance());
            return;
        }
        RecallRequest request = rpc.decode(RecallRequest.parser());
        if (session != null && session.id == request.getSession()) {
            request.getRecallsList().forEach(session.cache::onRecall);
        }
        rpc.reply(RecallReply.getDefaultInstance());
    }

    /** One session. No answer reaches its callers after its end. */
    final class Session {
        final long id;
        final OpenSessionReply opened;
        final SimLeaseCache cache;
        private final LeaseTerm term = new LeaseTerm(host, MARGIN_MS);
        final OpenSession state;

        /** Whether commands from before a suspension are unanswered. */
        boolean replaying;

        private long renewNs;

        private Session(OpenSessionReply opened, long askedNs) {
            this.id = opened.getSession();
            this.opened = opened;
            this.cache =
                    run.options.suspends()
                            ? new SimResumingCache(run, host, this)
                            : new SimLeaseCache(run, host, this);
            this.state = new OpenSession(opened);
            term.extend(askedNs, opened.getLeaseTermMs());
            run.trace("%s has session %d", host.name, id);
            run.checker.onNumber("session", id, host.name + " from " + askedNs);
        }

        boolean isCurrent() {
            return equals(session);
        }

        boolean mayUseLeases() {
            return isCurrent() && term.leftNs() > 0 && !state.isSuspended() && !replaying;
        }

        private void onFailure(RpcStatus status) {
            if (status == RpcStatus.SESSION_GONE && isCurrent()) {
                run.onSessionLost(host.name, id);
                session = null;
                open();
            }
        }

        private void renew(boolean now) {
            long askedNs = host.sinceBootNs();
            if (!now && askedNs < renewNs) {
                return;
            }
            renewNs = askedNs + opened.getRenewMs() * MS;
            RenewRequest request = state.renewal(0).setResumable(run.options.suspends()).build();
            link.call(
                    RpcMethod.RENEW,
                    request,
                    RenewReply.class,
                    RENEW_TIMEOUT_MS,
                    reply -> {
                        if (state.isExtendedBy(request, reply)) {
                            term.extend(askedNs, opened.getLeaseTermMs());
                        }
                        if (state.learn(reply)) {
                            reclaim(reply.getServerIncarnation());
                        }
                    },
                    status -> {
                        renewNs = 0;
                        onFailure(status);
                    });
        }

        private void reclaim(long from) {
            run.trace("%s reclaims from incarnation %d", host.name, from);
            cache.reclaim(
                    from,
                    () -> {
                        state.onReclaimed(from);
                        renew(true);
                    });
        }

        /** The leader that this session knows. */
        long incarnation() {
            return state.incarnation();
        }

        private boolean isHeldBack(MessageLite request) {
            return switch (request) {
                case ResumeRequest _, ReclaimLeasesRequest _ -> false;
                case LockRequest lock when lock.hasReclaim() -> false;
                case SubmitRequest _ -> state.isSuspended();
                default -> state.isSuspended() || replaying;
            };
        }

        /** Repeats a call until it is answered, or until {@code body} gives null. */
        <M> void call(
                RpcMethod method,
                Supplier<@Nullable MessageLite> body,
                Class<M> type,
                Consumer<M> onReply) {
            MessageLite request = isCurrent() ? body.get() : null;
            if (request == null) {
                return;
            }
            long asked = state.incarnation();
            Runnable again = () -> later(() -> call(method, body, type, onReply));
            if (isHeldBack(request)) {
                again.run();
                return;
            }
            link.call(
                    method,
                    request,
                    type,
                    run.options.callTimeoutMs(),
                    reply -> {
                        long expected = run.rules.takesLateAnswers() ? state.incarnation() : asked;
                        if (isCurrent() && !state.runAt(expected, () -> onReply.accept(reply))) {
                            again.run();
                        }
                    },
                    status -> {
                        if (status != RpcStatus.NOT_LEADER) {
                            run.trace("%s of %s ends %s", method, host.name, status);
                        }
                        onFailure(status);
                        again.run();
                    });
        }

        /** Sends a command under one sequence number until it is answered. */
        void submit(Command.Builder command, Consumer<CommandResult> onResult) {
            long sequence = state.commands.begin(1);
            List<Command> batch = List.of(command.setTimeNs(host.wallNs()).build());
            call(
                    RpcMethod.SUBMIT,
                    () -> state.request(sequence).addAllCommands(batch).build(),
                    SubmitReply.class,
                    reply -> {
                        state.commands.end(sequence);
                        run.counts.commands++;
                        onResult.accept(reply.getResults(0));
                    });
        }
    }
}
