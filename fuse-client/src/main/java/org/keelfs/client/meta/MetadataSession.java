package org.keelfs.client.meta;

import com.google.protobuf.Message;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.ThrottledLog;
import org.keelfs.base.TransferProgress;
import org.keelfs.model.SessionRights;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.InodePool;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.LockNoticeReply;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.RecallReply;
import org.keelfs.wire.proto.MetadataProto.RecallRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A mount's session with the metadata server. The session repeats calls until their deadline, sends
 * commands exactly once, renews itself, and recovers when the session or the server's process ends.
 * Thread-safe; calls wait on virtual threads.
 */
public final class MetadataSession implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MetadataSession.class);

    /** Time between two checks whether a renewal is due. */
    private static final long TICK_MS = 500;

    /** A call that makes sense in every session. */
    private static final long ANY_SESSION = 0;

    /** Time for one attempt to renew. */
    private static final long RENEW_ATTEMPT_MS = 5_000;

    private final SessionConfig config;
    private final SessionListener listener;
    private final RpcCaller rpc;
    private final Clock clock;
    private final Deadlines deadlines;
    private final LeaseTerm term;
    private final SideRenewal sideRenewal;
    private final SessionOpener opener;
    private final RetryPauses pauses = new RetryPauses();
    private final Admission admission = new Admission();
    private final ServerNews news = new ServerNews();
    private final ThrottledLog errors = new ThrottledLog(LOG::error);
    private final ScheduledExecutorService timer;
    private final Executor blocking;
    private final ReentrantLock opening = new ReentrantLock();
    private final AtomicBoolean renewing = new AtomicBoolean();
    private volatile @Nullable OpenSession session;

    private volatile long serverAheadMs;

    private volatile boolean closed;
    private @Nullable ScheduledFuture<?> renewal;

    /**
     * @param connect connects to the metadata server with a handler for what it calls
     * @param side another connection to the metadata server, without long frames
     * @param clock tells how long leases are good
     * @param timer runs short tasks
     * @param blocking runs tasks that wait, each on a thread of its own
     */
    public MetadataSession(
            SessionConfig config,
            SessionListener listener,
            Function<RpcHandler, ? extends RpcCaller> connect,
            RpcCaller side,
            TransferProgress progress,
            Clock clock,
            ScheduledExecutorService timer,
            Executor blocking) {
        this.config = config;
        this.listener = listener;
        this.clock = clock;
        this.deadlines = new Deadlines(config.operationTimeoutMs(), progress);
        this.term = new LeaseTerm(clock, config.leaseMarginMs());
        this.sideRenewal = new SideRenewal(side, term, clock, listener, blocking);
        this.timer = timer;
        this.blocking = blocking;
        this.rpc = connect.apply(this::onRequest);
        this.opener = new SessionOpener(config, deadlines, listener, rpc, pauses::pauseLongest);
    }

    /** Opens the session. ENOENT when the volume does not exist. */
    public void open() {
        openNew();
        renewal =
                timer.scheduleWithFixedDelay(
                        this::maybeRenew, TICK_MS, TICK_MS, TimeUnit.MILLISECONDS);
    }

    /** The deadlines of the operations of this mount. */
    public Deadlines deadlines() {
        return deadlines;
    }

    public long id() {
        return current().id;
    }

    /** Changes when the server restarts, before {@link SessionListener#onServerRestarted}. */
    public long serverIncarnation() {
        return current().incarnation();
    }

    public VolumeInfo volume() {
        return current().volume;
    }

    public SessionRights rights() {
        return current().rights;
    }

    /** Whether the server refuses this mount's certificate, or a new session. */
    public boolean isRefused() {
        return admission.error(term) != null;
    }

    /** Throws while {@link #isRefused}. */
    public void requireAdmitted() {
        FsException error = admission.error(term);
        if (error != null) {
            throw error;
        }
    }

    /** Nanoseconds for which leases may still be used, also if the host sleeps, or 0. */
    public long leasesLeftNs() {
        OpenSession s = session;
        return s == null || s.isSuspended() || s.replaying ? 0 : Math.max(0, term.leftNs());
    }

    /**
     * While commands from before a suspension are unanswered, all other calls and all leases wait.
     */
    public void setReplaying(boolean replaying) {
        current().replaying = replaying;
        pauses.wakeAll();
    }

    public ServerNews news() {
        return news;
    }

    /** Server time, milliseconds since 1970. */
    public long serverTimeMs() {
        return System.currentTimeMillis() + serverAheadMs;
    }

    /**
     * Repeats a call until an answer comes or the operation's deadline is over.
     *
     * @param body makes the request of each attempt from the session's number
     */
    public <Q extends Message, R extends Message> R call(Rpc<Q, R> method, Function<Long, Q> body) {
        return call(method, body, _ -> {}, ANY_SESSION);
    }

    /**
     * The same, for an answer with leases.
     *
     * @param onArrival takes the answer on the event loop, before any later message of the server
     *     is handled; must not wait. Called again when a second attempt is answered too.
     */
    public <Q extends Message, R extends Message> R call(
            Rpc<Q, R> method, Function<Long, Q> body, Consumer<R> onArrival) {
        return call(method, body, onArrival, ANY_SESSION);
    }

    private <Q extends Message, R extends Message> R call(
            Rpc<Q, R> method, Function<Long, Q> body, Consumer<R> onArrival, long within) {
        long deadlineNs = deadlines.next();
        RetryPauses.Series retries = pauses.begin();
        while (true) {
            requireAdmitted();
            OpenSession in = current();
            // The next session must not end because the server does not know this one.
            long id = within == ANY_SESSION ? in.id : within;
            long leftMs =
                    Math.clamp(
                            deadlines.leftNs(deadlineNs) / 1_000_000, 1, Deadlines.ATTEMPT_MAX_MS);
            // A grant that has waited through a pause may be broken by now.
            boolean checked = config.resumable() && term.leftNs() > 0;
            try {
                return new Arrival<>(
                                in, false, () -> !checked || term.leftNs() > 0, method, onArrival)
                        .call(rpc, () -> body.apply(id), leftMs);
            } catch (RpcException e) {
                if (e.status() == RpcStatus.SESSION_GONE) {
                    onSessionGone(id);
                    if (within != ANY_SESSION) {
                        throw new SessionGoneException(method);
                    }
                } else if (!Answers.isRetryable(e.status())) {
                    throw new FsException(Errno.EIO, method + ": " + e.getMessage());
                }
                noteBusy(e);
                if (deadlines.leftNs(deadlineNs) <= retries.nextMs() * 1_000_000 || closed) {
                    LOG.warn("{}: gave up after the deadline: {}", method, e.getMessage());
                    throw new FsException(Errno.EIO, method + ": " + e.getMessage());
                }
                retries.pause();
            }
        }
    }

    /**
     * Repeats a call until an answer comes or the operation's deadline is over, but only while this
     * session is the current one.
     *
     * @return null when the session has ended, and with it the subject of the call
     */
    public <Q extends Message, R extends Message> @Nullable R callWithin(
            long sessionId, Rpc<Q, R> method, Q body) {
        try {
            if (current().id != sessionId) {
                return null;
            }
            return call(method, _ -> body, _ -> {}, sessionId);
        } catch (SessionGoneException _) {
            return null;
        } catch (FsException e) {
            if (isCurrent(sessionId)) {
                throw e;
            }
            return null;
        }
    }

    /**
     * Sends one command or more, exactly once. Their results stand in their order, each with its
     * own errno. The commands are durable then.
     *
     * @param onArrival as for {@link #call}
     */
    public List<CommandResult> submit(BatchSource commands, Consumer<SubmitReply> onArrival) {
        OpenSession in = current();
        long first = in.commands.begin(commands.count());
        boolean repeats = false;
        try {
            SubmitReply reply =
                    call(
                            Rpcs.SUBMIT,
                            _ -> in.request(first, commands),
                            Answers.ifComplete(commands.count(), onArrival),
                            in.id);
            Answers.requireComplete(commands.count(), reply);
            return reply.getResultsList();
        } catch (FsException e) {
            repeats = isCurrent(in.id) && !closed && commands.onGivenUp();
            if (repeats) {
                blocking.execute(() -> settle(in, first, commands, onArrival));
            }
            throw e;
        } finally {
            if (!repeats) {
                in.commands.end(first);
            }
        }
    }

    /** Learns the outcome of a batch whose caller no longer waits. */
    private void settle(
            OpenSession in, long first, BatchSource commands, Consumer<SubmitReply> onArrival) {
        try {
            var _ = repeatUntilAnswered(in, first, commands, onArrival, Long.MAX_VALUE);
        } finally {
            commands.onSettled();
        }
    }

    /** Whether the mount has ended its session. */
    public boolean isClosed() {
        return closed;
    }

    /** Runs a task that may wait, on a thread of its own. */
    public void execute(Runnable task) {
        blocking.execute(task);
    }

    /**
     * Sends commands exactly once, however long it takes. Null: their session is over, or closing,
     * and their outcome is unknown.
     *
     * @param onArrival as for {@link #call}
     * @param refusedMaxMs after this time they end with EIO, if the server has answered each
     *     attempt, and has done nothing
     */
    public @Nullable List<CommandResult> submitUntilAnswered(
            long sessionId,
            BatchSource commands,
            Consumer<SubmitReply> onArrival,
            long refusedMaxMs) {
        OpenSession in = current();
        return in.id == sessionId
                ? repeatUntilAnswered(
                        in, in.commands.begin(commands.count()), commands, onArrival, refusedMaxMs)
                : null;
    }

    private @Nullable List<CommandResult> repeatUntilAnswered(
            OpenSession in,
            long first,
            BatchSource commands,
            Consumer<SubmitReply> onArrival,
            long refusedMaxMs) {
        long beganNs = System.nanoTime();
        boolean mayBeDone = false;
        Consumer<SubmitReply> ifComplete = Answers.ifComplete(commands.count(), onArrival);
        RetryPauses.Series retries = pauses.begin();
        while (isCurrent(in.id) && !closed) {
            try {
                SubmitReply reply =
                        new Arrival<>(in, commands.isQueued(), () -> true, Rpcs.SUBMIT, ifComplete)
                                .call(
                                        rpc,
                                        () -> in.request(first, commands),
                                        deadlines.ofAttempts().timeoutMs());
                Answers.requireComplete(commands.count(), reply);
                in.commands.end(first);
                in.learnPool(reply);
                return reply.getResultsList();
            } catch (RpcException e) {
                if (e.status() == RpcStatus.SESSION_GONE) {
                    onSessionGone(in.id);
                    return null;
                }
                if (commands.isGivenUp() && !Answers.isRetryable(e.status())) {
                    // No repetition will get another reply, and no caller is waiting for one.
                    in.commands.end(first);
                    return null;
                }
                mayBeDone |= e.status() != RpcStatus.BUSY;
                if (!mayBeDone && (System.nanoTime() - beganNs) / 1_000_000 > refusedMaxMs) {
                    in.commands.end(first);
                    throw new FsException(Errno.EIO, "SUBMIT: " + e.getMessage());
                }
                if (Answers.isRetryable(e.status())) {
                    noteBusy(e);
                    LOG.debug("SUBMIT: {}, trying again", e.getMessage());
                } else {
                    errors.say("SUBMIT", "The metadata server takes no command: " + e.getMessage());
                }
            } catch (FsException e) {
                if (e.errno() == Errno.EINTR) {
                    return null;
                }
                mayBeDone = true;
                LOG.warn("SUBMIT: {}, trying again", e.getMessage());
            }
            retries.pause();
        }
        return null;
    }

    /** Inode numbers of the server's last answer. Some may be used already. */
    public InodePool inodePool() {
        return current().pool;
    }

    private OpenSession current() {
        OpenSession s = session;
        if (s == null) {
            throw new FsException(Errno.EIO, "no session with the metadata server");
        }
        return s;
    }

    /**
     * Does not wait for a thread that is already handling this: the caller may hold a file that the
     * other thread waits for.
     */
    private void onSessionGone(long id) {
        if (!opening.tryLock()) {
            return;
        }
        try {
            OpenSession s = session;
            if (closed || s == null || s.id != id || admission.isPausing()) {
                return;
            }
            if (!isRefused()) {
                LOG.warn("Session {} is gone: caches are dropped, unsent bytes are lost", id);
            }
            term.end();
            listener.onSessionLost();
            openNew();
        } catch (FsException e) {
            admission.onOpenFailed(e);
            throw e;
        } finally {
            opening.unlock();
        }
    }

    private void openNew() {
        opening.lock();
        try {
            long askedNs = clock.sinceBootNs();
            OpenSessionReply reply = opener.open();
            session = new OpenSession(reply);
            admission.onAdmitted();
            news.learn(reply.getDiskFull(), reply.getHasQuotas());
            noteServerTime(reply.getServerTimeMs());
            term.end();
            term.extend(askedNs, reply.getLeaseTermMs());
            if (config.resumable()) {
                onServerChanged(); // Only a renewal tells the server that the session can resume.
            }
        } finally {
            opening.unlock();
        }
    }

    private void noteServerTime(long serverTimeMs) {
        serverAheadMs = serverTimeMs - System.currentTimeMillis();
    }

    // ---- renewal ----

    private void maybeRenew() {
        OpenSession s = session;
        if (s == null || closed) {
            return;
        }
        if (term.hasSlept()) {
            blocking.execute(listener::onSuspended);
        }
        long leftMs = term.leftNs() / 1_000_000;
        long renewAtMs = s.leaseTermMs - config.leaseMarginMs() - s.renewMs;
        boolean due = leftMs <= renewAtMs || s.isBehind();
        if (leftMs <= renewAtMs && renewing.get() && deadlines.progress().isUnderWay()) {
            sideRenewal.renew(s, listener.writeBackProgress());
        } else if (due) {
            renewNow(s);
        }
    }

    private void renewNow(OpenSession s) {
        if (renewing.compareAndSet(false, true)) {
            blocking.execute(
                    () -> {
                        try {
                            renew(s);
                        } finally {
                            renewing.set(false);
                        }
                    });
        }
    }

    /**
     * Another server may answer now. The session asks at once, also while a renewal waits for the
     * earlier server. Never waits.
     */
    public void onServerChanged() {
        OpenSession s = session;
        if (s != null && !closed) {
            blocking.execute(() -> renew(s));
        }
    }

    /** Renews now, and waits for that. The server learns the name of a client from its renewals. */
    public void renew() {
        renew(current());
    }

    /** A restarted server answers BUSY. The next renewal shows whether it restarted. */
    private void noteBusy(RpcException e) {
        OpenSession s = session;
        if (e.status() == RpcStatus.BUSY && s != null && !closed) {
            renewNow(s);
        }
    }

    private void renew(OpenSession s) {
        try {
            renewOrReopen(s);
        } catch (FsException e) {
            LOG.debug("Renewal failed: {}", e.getMessage());
        }
    }

    private void renewOrReopen(OpenSession s) {
        try {
            long askedNs = clock.sinceBootNs();
            RenewRequest request =
                    s.renewal(listener.writeBackProgress())
                            .setResumable(config.resumable())
                            .setProvisionalPins(true)
                            .setReport(listener.report())
                            .build();
            RenewReply reply =
                    Answers.await(
                            rpc.call(Rpcs.RENEW, request, RENEW_ATTEMPT_MS),
                            "metadata server, RENEW");
            admission.onAdmitted();
            listener.onKeys(reply.getKeys());
            listener.onRevoked(reply.getRevokedNodesList());
            if (s.isExtendedBy(request, reply)) {
                term.extend(askedNs, s.leaseTermMs);
            }
            noteServerTime(reply.getServerTimeMs());
            listener.onReported(request.getReport());
            news.learn(reply.getDiskFull(), reply.getHasQuotas());
            if (s.learn(reply)) {
                pauses.wakeAll();
            }
            if (s.isBehind() && s.recovering.compareAndSet(false, true)) {
                blocking.execute(() -> recover(s));
            }
        } catch (RpcException e) {
            admission.onRenewalFailed(e, s.rights.isLimited());
            if (e.status() != RpcStatus.SESSION_GONE) {
                throw new FsException(Errno.EIO, String.valueOf(e.getMessage()));
            }
            onSessionGone(s.id);
        }
    }

    /**
     * Reclaims leases and locks, and tells the server so. Runs beside the renewals, which show when
     * the server restarts again.
     */
    private void recover(OpenSession s) {
        Predicate<OpenSession> goesOn = open -> isCurrent(open.id) && !closed;
        try {
            while (goesOn.test(s) && s.isBehind()) {

                var server =
                        new RestartedServer(rpc, s, goesOn, gone -> onSessionGone(gone.id), pauses);
                if (server.hasSuspended()) {
                    LOG.warn("Session {} was suspended: reclaiming leases and locks", s.id);
                } else {
                    LOG.info(
                            "The metadata server has restarted or changed: reclaiming leases and locks");
                }
                listener.onServerRestarted(server);
                s.onReclaimed(server.incarnation());
                if (server.hasSuspended()) {
                    pauses.wakeAll();
                    blocking.execute(news::onResumed);
                }
            }
        } catch (FsException e) {
            LOG.warn("Leases and locks are not reclaimed yet: {}", e.getMessage());
            return;
        } finally {
            s.recovering.set(false);
        }
        if (goesOn.test(s)) {
            renew(s);
        }
    }

    // ---- calls from the server ----

    private void onRequest(RpcRequest request) {
        Rpc<?, ?> method = request.method();
        if (method == Rpcs.RECALL) {
            onRecall(request);
        } else if (method == Rpcs.QUOTA_NOTICE) {
            blocking.execute(() -> news.onQuotaNotice(request));
        } else if (method == Rpcs.DIAGNOSE) {
            blocking.execute(() -> request.reply(listener.diagnose()));
        } else if (method == Rpcs.SYNC_MOUNT || method == Rpcs.YIELD) {
            listener.onSnapshotStep(request);
        } else if (method == Rpcs.LOCK_NOTICE) {
            LockNoticeRequest notice = request.decode(LockNoticeRequest.parser());
            if (isCurrent(notice.getSession())) {
                blocking.execute(() -> listener.onLockNotice(notice));
            }
            request.reply(LockNoticeReply.getDefaultInstance());
        } else {
            request.fail(RpcStatus.REFUSED, "a mount does not answer " + method);
        }
    }

    private boolean isCurrent(long sessionId) {
        OpenSession s = session;
        return s != null && s.id == sessionId;
    }

    private void onRecall(RpcRequest request) {
        RecallRequest recalls = request.decode(RecallRequest.parser());
        if (isCurrent(recalls.getSession())) {
            listener.onRecalls(recalls.getRecallsList());
        }
        request.reply(RecallReply.getDefaultInstance());
    }

    /** Asynchronous form of {@link #call}. */
    public <Q extends Message, R extends Message> CompletableFuture<R> callAsync(
            Rpc<Q, R> method, Function<Long, Q> body) {
        return CompletableFuture.supplyAsync(() -> call(method, body), blocking);
    }

    /** Ends the session cleanly. Its leases must be returned before, or need no hand-over. */
    @Override
    public void close() {
        OpenSession s = session;
        closed = true;
        pauses.close();
        if (renewal != null) {
            renewal.cancel(false);
        }
        if (s == null) {
            return;
        }
        try {
            var request =
                    CloseSessionRequest.newBuilder().setSession(s.id).setReport(listener.report());
            var call = rpc.call(Rpcs.CLOSE_SESSION, request.build(), RENEW_ATTEMPT_MS);
            var _ = Answers.await(call, "CLOSE_SESSION");
        } catch (RuntimeException e) {
            LOG.warn(
                    "The session could not be closed. `keelfs session evict` ends it: {}",
                    e.getMessage());
        }
    }
}
