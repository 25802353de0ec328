package org.keelfs.client.lock;

import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.lock.LockedInode.Sent;
import org.keelfs.client.meta.CarriedReturn;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockResult;
import org.keelfs.lock.LockResult.Status;
import org.keelfs.lock.RangeLock;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.proto.MetadataProto.LockReply;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends lock requests to the metadata server so that each takes effect exactly once. Only one
 * request per inode is in flight at a time. Each has a sequence number and is retried until the
 * server replies or the session is lost. A caller that cannot wait any longer abandons its request,
 * and the next request first completes and undoes the abandoned one. Thread-safe.
 */
final class LockCalls {
    private static final Logger LOG = LoggerFactory.getLogger(LockCalls.class);

    /** Delay before a request that the server did not accept is sent again. */
    private static final long PAUSE_MS = 20;

    /** Pause between attempts to finish abandoned requests while the server cannot be reached. */
    private static final long RETRY_PAUSE_MS = 500;

    private final MetadataSession session;
    private final UnlockBarrier barrier;
    private final Executor blocking;

    /** The number of the latest request. */
    final AtomicLong sequence = new AtomicLong();

    /** The last session that was lost. It stays the current one until there is a new one. */
    private volatile long lostSession;

    LockCalls(MetadataSession session, UnlockBarrier barrier, Executor blocking) {
        this.barrier = barrier;
        this.session = session;
        this.blocking = blocking;
    }

    long sessionId() {
        return session.id();
    }

    boolean isInTime() {
        return session.leasesLeftNs() > 0;
    }

    /** The session is gone. Called before its locks are cleared. */
    void onSessionLost() {
        lostSession = session.id();
    }

    /**
     * Returns whether locks of this session are valid. If so, a caller that holds an inode's
     * monitor may add locks to that inode, because a later loss of the session will clear them.
     */
    boolean isCurrent(long sessionId) {
        return sessionId != lostSession && sessionId == session.id();
    }

    /**
     * Sends a request and applies its reply locally. The caller holds the request lock.
     *
     * @return null if the session was lost in the meantime, or the lock belongs to an older session
     * @throws FsException EIO or EINTR, in which case the request is completed and undone later
     */
    @Nullable LockResult request(LockedInode s, LockOp op) {
        finish(s);
        Sent sent = begin(s, op);
        try {
            return send(s, sent);
        } catch (FsException e) {
            finishLater(s);
            throw e;
        }
    }

    private Sent begin(LockedInode s, LockOp op) {
        synchronized (s) {
            Sent sent =
                    op instanceof LockOp.OfRange one
                            ? new Sent(op, sessionOf(one), s.own.held(one.range()))
                            : new Sent(op, session.id(), List.of());
            sent.sequence = sequence.incrementAndGet();
            s.lastSequence = sent.sequence;
            s.setSent(sent);
            boolean _ = s.pendingOps.remove(op);
            if (op instanceof LockOp.Unlock unlock) {
                // From now on no application may rely on this lock.
                s.own.remove(unlock.range());
            }
            return sent;
        }
    }

    /*
     * Uses the owner's session rather than the current one, because the application could never
     * release a lock that was taken in the name of a later session.
     */
    private static long sessionOf(LockOp.OfRange op) {
        return op.range().owner().session().value();
    }

    private @Nullable LockResult send(LockedInode s, Sent sent) {
        barrier.await(s);
        while (true) {
            // When the session is lost, this waits until there is a new one.
            LockReply reply = call(s, sent);
            synchronized (s) {
                if (!isCurrent(sent.session)) {
                    s.setSent(s.sent == sent ? null : s.sent);
                    return null;
                }
                LockResult answer = reply == null ? null : LockCodec.decode(reply);
                if (reply != null
                        && answer != null
                        && answer.status() != Status.STALE
                        && reply.getServerIncarnation() == session.serverIncarnation()) {
                    note(s, sent.op, answer);
                    s.onProof(reply.getProof());
                    s.setSent(null);
                    return answer;
                }
                // The server has not done this, or has restarted since and forgotten it.
                sent.sequence = sequence.incrementAndGet();
                s.lastSequence = sent.sequence;
            }
            pause(PAUSE_MS);
        }
    }

    private @Nullable LockReply call(LockedInode s, Sent sent) {
        LockRequest.Builder request =
                LockRequest.newBuilder()
                        .setSession(sent.session)
                        .setSequence(sent.sequence)
                        .setInode(s.inode.value());
        LockCodec.encode(sent.op, request);
        boolean endsTurn = sent.op instanceof LockOp.Unlock && s.endTurn();
        try (CarriedReturn lease = endsTurn ? barrier.changes().passLeaseOn(s.inode) : null) {
            if (lease != null && lease.awaitRequest() instanceof ReturnLeaseRequest returned) {
                request.setReturned(returned);
            }
            return session.callWithin(
                    sent.session,
                    Rpcs.LOCK,
                    request.build(),
                    reply -> {
                        if (lease != null && reply.hasReturned()) {
                            lease.onReply(reply.getReturned());
                        }
                    });
        }
    }

    /** Applies the server's reply to the state of this mount. */
    private static void note(LockedInode s, LockOp op, LockResult answer) {
        boolean done = answer.status() == Status.DONE;
        switch (op) {
            case LockOp.Lock lock -> {
                RangeLock wanted = lock.range();
                boolean refused =
                        answer.status() == Status.CONFLICT || answer.status() == Status.WAITING;
                if (done) {
                    s.own.put(wanted);
                    s.delegated = answer.delegated();
                } else if (refused && wanted.owner().kind() == LockKind.FLOCK) {
                    s.own.remove(wanted.owner()); // A conversion releases the old lock first.
                }
            }
            case LockOp.Cancel cancel -> {
                if (done) {
                    s.own.put(cancel.range());
                }
            }
            case LockOp.Unlock unlock -> s.own.remove(unlock.range());
            case LockOp.Test _, LockOp.HandOver _, LockOp.Keep _, LockOp.Reclaim _ -> {}
        }
    }

    /**
     * Reclaims locks, bypassing the usual order of requests. Returns null if there was no reply, in
     * which case the caller reclaims again.
     *
     * @param onlyShared whether no job relies on an exclusive lock of this inode
     */
    @Nullable LockResult reclaim(
            LockedInode s, LockOp.Reclaim op, boolean onlyShared, RestartedServer server) {
        LockRequest.Builder request =
                LockRequest.newBuilder()
                        .setSession(server.session())
                        .setSequence(sequence.incrementAndGet())
                        .setInode(s.inode.value())
                        .setServerIncarnation(server.incarnation())
                        .setOnlyShared(onlyShared)
                        .setProof(s.proof);
        LockCodec.encode(op, request);
        LockReply reply = server.ask(Rpcs.LOCK, request.build());
        return reply == null ? null : LockCodec.decode(reply);
    }

    // ---- abandoned requests ----

    /** Queues an operation for the server without waiting for it. The caller has the lock. */
    void sendLater(LockedInode s, LockOp op) {
        s.pendingOps.add(op);
        finishLater(s);
    }

    /** Lets another thread finish the open requests. */
    void finishLater(LockedInode s) {
        blocking.execute(() -> finishInBackground(s));
    }

    /** Only the shutdown of the client interrupts this. */
    void finishInBackground(LockedInode s) {
        while (!Thread.currentThread().isInterrupted()) {
            s.requestLock.lock();
            try {
                finish(s);
                return;
            } catch (FsException e) {
                LOG.debug("{}: a lock request waits for the server: {}", s.inode, e.getMessage());
            } finally {
                s.endRequests();
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_PAUSE_MS));
        }
    }

    /** Finishes all open requests. The caller has the request lock. */
    void finish(LockedInode s) {
        Sent left;
        while ((left = nextOpen(s)) != null) {
            LockResult answer = send(s, left);
            if (answer != null) {
                undo(s, left, answer);
            }
        }
    }

    private @Nullable Sent nextOpen(LockedInode s) {
        synchronized (s) {
            if (s.sent == null && s.delegated) {
                // The last reply delegated the locks, so no call waits at the server any more.
                s.pendingOps.removeIf(LockOp.Cancel.class::isInstance);
                s.pendingOps.forEach(op -> note(s, op, new LockResult(Status.DONE, null, true)));
                s.pendingOps.clear();
            }
            LockOp pendingChanges = s.pendingOps.peek();
            return s.sent != null || pendingChanges == null ? s.sent : begin(s, pendingChanges);
        }
    }

    /** Undoes an abandoned request. */
    private static void undo(LockedInode s, Sent left, LockResult answer) {
        boolean done = answer.status() == Status.DONE;
        synchronized (s) {
            switch (left.op) {
                case LockOp.Lock lock when answer.status() == Status.WAITING ->
                        s.pendingOps.add(new LockOp.Cancel(lock.range(), lock.waiter()));
                case LockOp.Lock lock when done -> giveUp(s, lock.range(), left.before);
                case LockOp.Cancel cancel when done -> giveUp(s, cancel.range(), left.before);
                default -> {}
            }
        }
    }

    /**
     * Restores the locks that the owner held before the request, as far as this needs no new grant.
     */
    private static void giveUp(LockedInode s, RangeLock got, List<RangeLock> before) {
        long from = got.start();
        if (got.owner().kind() == LockKind.POSIX) {
            for (RangeLock held : before) {
                if (held.start() > from) {
                    s.pendingOps.add(new LockOp.Unlock(got.owner(), from, held.start() - 1));
                }
                if (!held.exclusive() && got.exclusive()) {
                    s.pendingOps.add(new LockOp.Lock(held, false, 0));
                }
                if (held.end() == RangeLock.END_MAX) {
                    return;
                }
                from = held.end() + 1;
            }
        }
        if (from <= got.end()) {
            s.pendingOps.add(new LockOp.Unlock(got.owner(), from, got.end()));
        }
    }

    private static void pause(long ms) {
        try {
            TimeUnit.MILLISECONDS.sleep(ms);
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted");
        }
    }
}
