package org.keelfs.client.meta;

import com.google.protobuf.Message;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.ResumeReply;
import org.keelfs.wire.proto.MetadataProto.ResumeRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the calls with which the mount reclaims its leases and locks from a metadata server that
 * has restarted or has suspended the session. An instance is bound to one server incarnation. Calls
 * are retried until that incarnation replies or is replaced, because a timeout must not be mistaken
 * for a refusal. Thread-safe.
 */
public final class RestartedServer {
    private static final Logger LOG = LoggerFactory.getLogger(RestartedServer.class);

    /** Time for one attempt. */
    private static final long ATTEMPT_MS = 5_000;

    /**
     * Maximum number of concurrent requests: enough to hide round trips, but few compared with
     * other calls.
     */
    private static final int SIDE_BY_SIDE = 256;

    private final RpcCaller rpc;
    private final OpenSession session;
    private final long incarnation;
    private final boolean hasSuspended;
    private final Predicate<OpenSession> goesOn;
    private final Consumer<OpenSession> onGone;
    private final RetryPauses pauses;
    private volatile List<InodeId> provisionalPins = List.of();

    /**
     * Binds to the server incarnation that the session currently knows.
     *
     * @param goesOn whether the session is still in use
     * @param onGone called when the server does not know the session
     */
    RestartedServer(
            RpcCaller rpc,
            OpenSession session,
            Predicate<OpenSession> goesOn,
            Consumer<OpenSession> onGone,
            RetryPauses pauses) {
        this.rpc = rpc;
        this.session = session;
        synchronized (session) {
            this.incarnation = session.incarnation();
            this.hasSuspended = session.isSuspended();
        }
        this.goesOn = goesOn;
        this.onGone = onGone;
        this.pauses = pauses;
    }

    /** Runs tasks that each send one request, and waits for all of them. */
    public static void runAll(List<Runnable> tasks, Executor blocking) {
        for (int from = 0; from < tasks.size(); from += SIDE_BY_SIDE) {
            tasks.subList(from, Math.min(tasks.size(), from + SIDE_BY_SIDE)).stream()
                    .map(task -> CompletableFuture.runAsync(task, blocking))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }

    /** The session that reclaims. */
    public long session() {
        return session.id;
    }

    /**
     * Returns the incarnation of the server process. Every request carries it, so that a later
     * process does not reply.
     */
    public long incarnation() {
        return incarnation;
    }

    /**
     * Returns whether the session was suspended, in which case the reclaims must be made between
     * {@link #beginResume} and {@link #resume}.
     */
    public boolean hasSuspended() {
        return hasSuspended;
    }

    /**
     * Asks the server to recall these WRITE leases from other mounts. Returns false in the cases in
     * which {@link #ask} returns null.
     */
    public boolean beginResume(Collection<InodeId> needed) {
        ResumeReply reply = step(Rpcs.BEGIN_RESUME, needed);
        if (reply != null) {
            provisionalPins = reply.getProvisionalPinsList().stream().map(InodeId::new).toList();
        }
        return reply != null;
    }

    /**
     * The files that the server pinned when it suspended the session, as {@link #beginResume} has
     * learned them. The mount must unpin those that are not open.
     */
    public List<InodeId> provisionalPins() {
        return provisionalPins;
    }

    /**
     * Ends the suspension.
     *
     * @param dirty files with dirty data
     */
    public void resume(Collection<InodeId> dirty) {
        session.onResuming(incarnation);
        var _ = step(Rpcs.RESUME, dirty);
    }

    /**
     * Whether only {@link #resume} is left to do, because the previous process has done the rest.
     */
    public boolean isResumeBegun() {
        return session.isResuming(incarnation);
    }

    private @Nullable ResumeReply step(
            Rpc<ResumeRequest, ResumeReply> method, Collection<InodeId> inodes) {
        var request =
                ResumeRequest.newBuilder().setSession(session.id).setServerIncarnation(incarnation);
        inodes.stream()
                .limit(MessageLimits.RESUMED_MAX)
                .forEach(inode -> request.addInodes(inode.value()));
        return ask(method, request.build());
    }

    /**
     * Retries a request until the server replies, however long that takes.
     *
     * @return null if this server process will never reply, because the session has terminated or
     *     because the server has restarted again and everything will be reclaimed from the next
     *     process
     */
    public <Q extends Message, R extends Message> @Nullable R ask(Rpc<Q, R> method, Q question) {
        RetryPauses.Series retries = pauses.begin();
        while (isThere()) {
            try {
                R answer =
                        ServerReplies.await(
                                rpc.call(
                                        method,
                                        question,
                                        method == Rpcs.BEGIN_RESUME
                                                ? Deadlines.ATTEMPT_MAX_MS
                                                : ATTEMPT_MS),
                                "metadata server, " + method);

                return isThere() ? answer : null;
            } catch (RpcException e) {
                if (e.status() == RpcStatus.SESSION_GONE) {
                    onGone.accept(session);
                    return null;
                }

                LOG.debug("Reclaiming: {}, trying again", e.getMessage());
            } catch (FsException e) {
                if (e.errno() == Errno.EINTR) {
                    throw e;
                }
                LOG.debug("Reclaiming: {}, trying again", e.getMessage());
            }
            retries.pause();
        }
        return null;
    }

    /** Returns false if the session has terminated or must reclaim from a later incarnation. */
    public boolean isThere() {
        return goesOn.test(session) && session.incarnation() == incarnation;
    }
}
