package org.keelfs.replica;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.SealPermits;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.RequestsInFlight;
import org.keelfs.register.Round;
import org.keelfs.register.RoundEffects;
import org.keelfs.replica.PeerFrames.PeerAnswer;

/**
 * Drives one round to completion on the calling thread. Replies arrive on event loops, and are
 * queued for this thread.
 *
 * @param <O> the round's outcome
 */
final class RoundCaller<O> implements RoundEffects<O> {
    /** Polling interval for a round that waits for a slow link. */
    private static final long POLL_INTERVAL_NS = 250_000_000;

    /** Longest wait for a permit, because applications may be waiting for the round. */
    private static final long PERMIT_MS = 2_000;

    /** Longer than a whole chunk takes at 100 Mbit/s. */
    private static final long SLOW_NS = 10_000_000_000L;

    /**
     * Maximum timestamp runs that a round may keep without a permit. An application may have
     * written since the copy.
     */
    private static final int SMALL_RUNS_MAX = 512;

    private final ReplicaCalls calls;

    private final SealPermits permits;
    private final boolean isSmall;
    private final RequestsInFlight inFlight = new RequestsInFlight();

    /** Guarded by itself. */
    private final Queue<Arrived> arrived = new ArrayDeque<>();

    /** Replies with values that the round may still send on. */
    private final List<Arrived> kept = new ArrayList<>();

    private @Nullable O outcome;
    private int unanswered;
    private @Nullable CompletableFuture<Void> permit;
    private @Nullable NodeId full;
    private volatile boolean over;

    private record Arrived(NodeId from, RegisterRequest request, @Nullable PeerAnswer reply) {}

    /**
     * @param isSmall whether a node has reported the chunk as small. Such a chunk needs a permit
     *     only to transfer data
     */
    RoundCaller(ReplicaCalls calls, SealPermits permits, boolean isSmall) {
        this.isSmall = isSmall;
        this.permits = permits;

        this.calls = calls;
    }

    /**
     * @param lateNs how long to wait for replies that are still outstanding when the round has
     *     finished
     */
    O run(Round<O> round, long lateNs) throws InterruptedException {
        try {
            long beganNs = System.nanoTime();
            round.start(beganNs, this);
            O result = outcome;
            boolean paused = false;
            while (result == null) {
                FsException.require(
                        permit == null
                                || System.nanoTime() - beganNs < SLOW_NS
                                || permits.mayKeep(permit),
                        Errno.EAGAIN,
                        "too many seals are slow");
                Arrived next = next(inFlight.dueNs(round) + (paused ? POLL_INTERVAL_NS : 0));
                paused =
                        next == null
                                && !inFlight.tick(
                                        round, System.nanoTime(), calls::isTransferring, this);
                if (next != null) {
                    take(round, next);
                }
                result = outcome;
            }
            awaitLate(System.nanoTime() + lateNs);
            return result;
        } finally {
            end();
        }
    }

    private void awaitLate(long deadlineNs) throws InterruptedException {
        while (unanswered > 0 && next(deadlineNs) instanceof Arrived late) {
            free(late.reply);
        }
    }

    private @Nullable Arrived next(long deadlineNs) throws InterruptedException {
        synchronized (arrived) {
            long leftNs = deadlineNs - System.nanoTime();
            while (arrived.isEmpty() && leftNs > 0) {
                TimeUnit.NANOSECONDS.timedWait(arrived, leftNs);
                leftNs = deadlineNs - System.nanoTime();
            }
            unanswered -= arrived.isEmpty() ? 0 : 1;
            return arrived.poll();
        }
    }

    private void take(Round<O> round, Arrived next) {
        inFlight.remove(next.from, next.request);
        RegisterReply reply =
                next.reply != null && fits(next.request, next.reply.reply())
                        ? next.reply.reply()
                        : null;
        if (reply instanceof RegisterReply.Values) {
            kept.add(next);
        } else {
            free(next.reply);
        }
        if (reply != null) {
            inFlight.onReply(reply, System.nanoTime());
        }
        long nowNs = inFlight.roundTimeNs(System.nanoTime());
        if (reply == null) {
            round.onFailure(next.from, next.request, nowNs, this);
            return;
        }
        FsException.require(
                !(isSmall
                        && reply instanceof RegisterReply.StampsAnswer answer
                        && answer.stamps().size() > SMALL_RUNS_MAX),
                Errno.EAGAIN,
                "the chunk is not small");
        if (reply instanceof RegisterReply.Refused(var reason)
                && reason == RegisterReply.Reason.NO_SPACE) {
            full = next.from;
        }
        round.onReply(next.from, next.request, reply, nowNs, this);
    }

    /** A malicious node must not make this process keep more than it has asked for. */
    private static boolean fits(RegisterRequest request, RegisterReply reply) {
        return switch (reply) {
            case RegisterReply.Values(var values) ->
                    request instanceof RegisterRequest.Fetch fetch
                            && values.stream().mapToLong(value -> value.run().count()).sum()
                                    <= fetch.run().count();
            case RegisterReply.StampsAnswer _ -> request instanceof RegisterRequest.Stamps;
            default -> true;
        };
    }

    private void end() {
        synchronized (arrived) {
            over = true;
            arrived.forEach(late -> free(late.reply));
            arrived.clear();
        }
        if (permit != null) {
            permits.release(permit);
        }
        kept.forEach(each -> free(each.reply));
        kept.clear();
    }

    private static void free(@Nullable PeerAnswer reply) {
        if (reply != null) {
            reply.release();
        }
    }

    @Override
    public void send(NodeId to, RegisterRequest request) {
        if (!inFlight.add(to, request)) {
            return;
        }
        if ((isSmall
                        ? request instanceof RegisterRequest.Fetch
                        : request instanceof RegisterRequest.Stamps)
                && permit == null) {
            permit = permits.acquire();
            boolean granted =
                    permit.thenApply(_ -> true)
                            .completeOnTimeout(false, PERMIT_MS, TimeUnit.MILLISECONDS)
                            .join();
            FsException.require(granted, Errno.EAGAIN, "too many seals carry bytes");
        }
        unanswered++;
        var _ =
                calls.send(to, request)
                        .whenComplete((reply, _) -> arrive(new Arrived(to, request, reply)));
    }

    private void arrive(Arrived answer) {
        synchronized (arrived) {
            if (over) {
                free(answer.reply);
            } else {
                arrived.add(answer);
                arrived.notifyAll();
            }
        }
    }

    @Override
    public void finish(O result) {
        outcome = result;
    }

    @Override
    @SuppressWarnings("ReferenceEquality") // Another transfer may have sent an equal FETCH.
    public void release(RegisterRequest fetch) {
        for (var replies = kept.iterator(); replies.hasNext(); ) {
            Arrived each = replies.next();
            if (each.request == fetch) {
                free(each.reply);
                replies.remove();
                return;
            }
        }
    }

    /** Returns a node that has refused data for lack of space, or null. */
    @Nullable NodeId fullNode() {
        return full;
    }
}
