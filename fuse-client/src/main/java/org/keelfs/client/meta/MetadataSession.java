package org.keelfs.client.meta;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.Message;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.ThrottledLog;
import org.keelfs.base.TransferProgress;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.InodePool;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A mount's session with the metadata server, through which its metadata calls pass. The session
 * retries calls until their deadline, and numbers commands so that they are applied exactly once.
 * It renews itself to keep the leases valid, and recovers when it is evicted or the server
 * restarts, reporting such events to a {@link SessionListener}. Thread-safe; calls wait on virtual
 * threads.
 */
public final class MetadataSession implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MetadataSession.class);

    /** Time between two checks whether a renewal is due. */
    private static final long TICK_MS = 500;

    /** Marks a call that is valid in any session. */
    private static final long ANY_SESSION = 0;

    /** Time for one attempt to renew. */
    private static final long RENEW_ATTEMPT_MS = 5_000;

    private final SessionConfig config;
    private final SessionListener listener;
    private final FreezableCaller rpc;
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

    /** Whether the server should suspend the session instead of evicting it. */
    private volatile boolean resumable;

    private volatile boolean closed;
    private @Nullable ScheduledFuture<?> renewal;

    /**
     * Connects to the metadata server, without opening the session yet.
     *
     * @param connect connects to the metadata server, given a handler for the server's requests
     * @param side a second connection to the metadata server, which carries no large frames
     * @param clock measures how long leases are valid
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
        this.resumable = config.resumable();
        this.rpc =
                new FreezableCaller(
                        connect.apply(
                                new ServerRequests(
                                        listener,
                                        news,
                                        this::isCurrent,
                                        () -> renewOrReopen(current()),
                                        blocking)));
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

    /** The record in which the parts of the mount keep their state for a successor. */
    public MountRecord record() {
        return config.record();
    }

    /** The first sequence number that the session has not used. */
    public long nextCommand() {
        return current().commands.next();
    }

    public long id() {
        return current().id;
    }

    /** Changes when the server restarts, before {@link SessionListener#onServerRestarted}. */
    public long serverIncarnation() {
        return current().incarnation();
    }

    /** The time for which a renewal extends the leases, at most. */
    public Duration leaseTerm() {
        return Duration.ofMillis(current().leaseTermMs);
    }

    public VolumeInfo volume() {
        return current().volume;
    }

    public SessionPrivileges privileges() {
        return current().privileges;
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

    /**
     * Returns the nanoseconds for which leases may still be used, or 0. Time during which the host
     * sleeps is included in the elapsed time.
     */
    public long leasesLeftNs() {
        OpenSession s = session;
        return s == null || s.isSuspended() || s.replaying ? 0 : Math.max(0, term.leftNs());
    }

    /**
     * Sets whether commands from before a suspension are still awaiting replies. While they are,
     * all other calls wait and no lease may be used.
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
     * Retries a call until a reply arrives or the operation's deadline has passed.
     *
     * @param body builds the request of each attempt from the session ID
     */
    public <Q extends Message, R extends Message> R call(Rpc<Q, R> method, Function<Long, Q> body) {
        return call(method, body, _ -> {}, ANY_SESSION);
    }

    /**
     * Retries a call whose reply may grant leases, until a reply arrives or the operation's
     * deadline has passed.
     *
     * @param onArrival receives the reply on the event loop, before any later message from the
     *     server is handled; must not wait. Called again if a second attempt also gets a reply.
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
            // Do not treat the next session as lost just because the server does not know this
            // one.
            long id = within == ANY_SESSION ? in.id : within;
            long leftMs =
                    Math.clamp(
                            deadlines.leftNs(deadlineNs) / 1_000_000, 1, Deadlines.ATTEMPT_MAX_MS);
            // A grant that was delayed by a pause may have been broken by now.
            boolean checked = resumable && term.leftNs() > 0;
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
                } else if (!ServerReplies.isRetryable(e.status())) {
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
     * Retries a call until a reply arrives or the operation's deadline has passed, but only while
     * the given session is the current one.
     *
     * @return null if the session has terminated, which makes the call pointless
     */
    public <Q extends Message, R extends Message> @Nullable R callWithin(
            long sessionId, Rpc<Q, R> method, Q body) {
        return callWithin(sessionId, method, body, _ -> {});
    }

    /** Like {@link #callWithin(long, Rpc, Message)}, for a reply that may change a lease. */
    public <Q extends Message, R extends Message> @Nullable R callWithin(
            long sessionId, Rpc<Q, R> method, Q body, Consumer<R> onArrival) {
        try {
            if (current().id != sessionId) {
                return null;
            }
            return call(method, _ -> body, onArrival, sessionId);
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
     * Sends one or more commands exactly once. The results are in the order of the commands, each
     * with its own errno. The commands are durable when this method returns.
     *
     * @param onArrival as for {@link #call}
     */
    public List<CommandResult> submit(BatchSource commands, Consumer<SubmitReply> onArrival) {
        OpenSession in = current();
        long first = commands.number(in.commands);
        boolean repeats = false;
        List<CommandResult> results = null;
        try {
            SubmitReply reply =
                    call(
                            Rpcs.SUBMIT,
                            _ -> in.request(first, commands),
                            ServerReplies.ifComplete(commands.count(), onArrival),
                            in.id);
            ServerReplies.requireComplete(commands.count(), reply);
            results = reply.getResultsList();
            return results;
        } catch (FsException e) {
            repeats = isCurrent(in.id) && !closed && commands.onGivenUp();
            if (repeats) {
                blocking.execute(() -> settle(in, first, commands, onArrival));
            }
            throw e;
        } finally {
            if (!repeats) {
                end(in, first, commands, results);
            }
        }
    }

    private static void end(
            OpenSession in,
            long first,
            BatchSource commands,
            @Nullable List<CommandResult> results) {
        commands.onEnded(results);
        in.commands.end(first);
    }

    /** Learns the outcome of a batch whose caller no longer waits. */
    private void settle(
            OpenSession in, long first, BatchSource commands, Consumer<SubmitReply> onArrival) {
        try {
            var _ = repeatUntilReplied(in, first, commands, onArrival, Long.MAX_VALUE);
        } finally {
            commands.onSettled();
        }
    }

    /** Returns whether the mount has closed its session. */
    public boolean isClosed() {
        return closed;
    }

    /**
     * Runs a task that may wait, on a thread of its own.
     *
     * @return false if the task is dropped, because the client has shut down
     */
    @CanIgnoreReturnValue
    public boolean execute(Runnable task) {
        try {
            blocking.execute(task);
            return true;
        } catch (RejectedExecutionException _) {
            return false;
        }
    }

    /**
     * Sends commands exactly once, however long it takes. Returns null if their session has
     * terminated or is closing, in which case their outcome is unknown.
     *
     * @param onArrival as for {@link #call}
     * @param refusedMaxMs time after which the commands fail with EIO, provided that the server has
     *     replied to each attempt without applying them
     */
    public @Nullable List<CommandResult> submitUntilReplied(
            long sessionId,
            BatchSource commands,
            Consumer<SubmitReply> onArrival,
            long refusedMaxMs) {
        OpenSession in = current();
        return in.id == sessionId
                ? repeatUntilReplied(
                        in, commands.number(in.commands), commands, onArrival, refusedMaxMs)
                : null;
    }

    private @Nullable List<CommandResult> repeatUntilReplied(
            OpenSession in,
            long first,
            BatchSource commands,
            Consumer<SubmitReply> onArrival,
            long refusedMaxMs) {
        long beganNs = System.nanoTime();
        boolean mayBeDone = false;
        Consumer<SubmitReply> ifComplete = ServerReplies.ifComplete(commands.count(), onArrival);
        RetryPauses.Series retries = pauses.begin();
        while (isCurrent(in.id) && !closed) {
            try {
                SubmitReply reply =
                        new Arrival<>(in, commands.isQueued(), () -> true, Rpcs.SUBMIT, ifComplete)
                                .call(
                                        rpc,
                                        () -> in.request(first, commands),
                                        deadlines.ofAttempts().timeoutMs());
                ServerReplies.requireComplete(commands.count(), reply);
                in.learnPool(reply);
                end(in, first, commands, reply.getResultsList());
                return reply.getResultsList();
            } catch (RpcException e) {
                if (e.status() == RpcStatus.SESSION_GONE) {
                    onSessionGone(in.id);
                    break;
                }
                if (commands.isGivenUp() && !ServerReplies.isRetryable(e.status())) {
                    // No repetition will get another reply, and no caller is waiting for one.
                    end(in, first, commands, null);
                    return null;
                }
                mayBeDone |= e.status() != RpcStatus.BUSY;
                if (!mayBeDone && (System.nanoTime() - beganNs) / 1_000_000 > refusedMaxMs) {
                    end(in, first, commands, null);
                    throw new FsException(Errno.EIO, "SUBMIT: " + e.getMessage());
                }
                if (ServerReplies.isRetryable(e.status())) {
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
        if (!closed) {
            commands.onEnded(null);
        }
        return null;
    }

    /** Returns the inode numbers from the server's latest reply. Some may already be in use. */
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
     * Replaces a session that the server no longer knows. Does not wait for a thread that is
     * already doing so, because the caller may hold a file that the other thread is waiting for.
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
                LOG.warn("Session {} is gone: caches are dropped, unsynced bytes are lost", id);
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
            news.learnShownRoot(askedNs, reply.getShownRoot());
            use(new OpenSession(reply, record()));
            news.learn(reply.getDiskFull(), reply.getHasQuotas());
            noteServerTime(reply.getServerTimeMs());
            term.extend(askedNs, reply.getLeaseTermMs());
            if (resumable) {
                onServerChanged(); // Only a renewal tells the server that the session can resume.
            }
        } finally {
            opening.unlock();
        }
    }

    /** Makes a session the current one. No renewal of the previous session extends its term. */
    private void use(OpenSession next) {
        synchronized (term) {
            term.end();
            OpenSession previous = session;
            record().change(() -> next.replaceInRecord(previous));
            session = next;
        }
        admission.onAdmitted();
    }

    private void extendTerm(OpenSession s, long askedNs) {
        synchronized (term) {
            if (isCurrent(s.id)) {
                term.extend(askedNs, s.leaseTermMs);
            }
        }
    }

    // ---- restarts ----

    /** Stops all calls to the server, so that the record describes the session from now on. */
    public void freeze() {
        rpc.setFrozen(true);
    }

    /** Allows calls to the server again, after {@link #freeze}. */
    public void thaw() {
        rpc.setFrozen(false);
        pauses.wakeAll();
    }

    /**
     * Continues the session that the previous process of this mount has recorded, in place of the
     * current one. Waits for one attempt to renew it.
     *
     * @param mountId the identity of the mount, for later sessions
     * @param inherit takes over the leases and locks, at a time when no event can concern them
     */
    public void continueSession(Facts facts, byte[] mountId, Runnable inherit) {
        OpenSession next = OpenSession.inherited(facts, record());
        opening.lock();
        try {
            freeze();
            opener.useIdentity(mountId);
            resumable = true;
            // This ends the term, so that the inherited leases are valid only after a renewal.
            use(next);
            inherit.run();
            thaw();
        } finally {
            opening.unlock();
        }
        renew(next);
    }

    /** Closes a session that this process has used before the current one. Waits for the server. */
    public void closeFormer(long sessionId) {
        close(CloseSessionRequest.newBuilder().setSession(sessionId).build());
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
     * Renews the session immediately because a different server may now be serving it, even if
     * another renewal is still waiting for the previous server. Never waits.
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

    /**
     * Starts a renewal after a BUSY reply. A restarted server replies BUSY, and the renewal shows
     * whether there was a restart.
     */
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
                            .setResumable(resumable)
                            .setReport(listener.report())
                            .build();
            RenewReply reply =
                    ServerReplies.await(
                            rpc.call(Rpcs.RENEW, request, RENEW_ATTEMPT_MS),
                            "metadata server, RENEW");
            admission.onAdmitted();
            listener.onKeys(reply.getKeys());
            listener.onRevoked(reply.getRevokedNodesList());
            listener.onNodeAddresses(reply.getUnreachableNodesList());
            news.learnShownRoot(askedNs, reply.getShownRoot());
            if (s.isExtendedBy(request, reply)) {
                extendTerm(s, askedNs);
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
            admission.onRenewalFailed(e, s.privileges.isUnprivileged());
            if (e.status() != RpcStatus.SESSION_GONE) {
                throw new FsException(Errno.EIO, String.valueOf(e.getMessage()));
            }
            onSessionGone(s.id);
        }
    }

    private void recover(OpenSession s) {
        var recovery =
                new SessionRecovery(
                        rpc,
                        listener,
                        news,
                        pauses,
                        blocking,
                        open -> isCurrent(open.id) && !closed,
                        gone -> onSessionGone(gone.id));
        if (recovery.recover(s)) {
            renew(s);
        }
    }

    private boolean isCurrent(long sessionId) {
        OpenSession s = session;
        return s != null && s.id == sessionId;
    }

    /** Asynchronous form of {@link #call}. */
    public <Q extends Message, R extends Message> CompletableFuture<R> callAsync(
            Rpc<Q, R> method, Function<Long, Q> body) {
        return CompletableFuture.supplyAsync(() -> call(method, body), blocking);
    }

    /**
     * Closes the session cleanly. Its leases must either have been returned already or need no
     * hand-over.
     */
    @Override
    public void close() {
        OpenSession s = session;
        closed = true;
        pauses.close();
        if (renewal != null) {
            renewal.cancel(false);
        }
        if (s != null) {
            close(
                    CloseSessionRequest.newBuilder()
                            .setSession(s.id)
                            .setReport(listener.report())
                            .build());
        }
    }

    private void close(CloseSessionRequest request) {
        try {
            var call = rpc.call(Rpcs.CLOSE_SESSION, request, RENEW_ATTEMPT_MS);
            var _ = ServerReplies.await(call, "CLOSE_SESSION");
        } catch (RuntimeException e) {
            LOG.warn(
                    "The session could not be closed. `keelfs session evict` ends it: {}",
                    e.getMessage());
        }
    }
}
