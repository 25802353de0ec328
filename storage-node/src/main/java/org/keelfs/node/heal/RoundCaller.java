package org.keelfs.node.heal;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.node.heal.PeerFrames.PeerAnswer;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.RequestsInFlight;
import org.keelfs.register.Round;
import org.keelfs.register.RoundEffects;

/**
 * Runs one round on the calling thread. Answers arrive on event loops and wait for this thread.
 *
 * @param <O> the round's outcome
 */
final class RoundCaller<O> implements RoundEffects<O> {
    /** Pause between looks at a round that waits for a narrow line. */
    private static final long LOOK_AGAIN_NS = 250_000_000;

    private final ReplicaCalls calls;
    private final Runnable onProgress;
    private final RequestsInFlight inFlight = new RequestsInFlight();

    /** Guarded by itself. */
    private final Queue<Arrived> arrived = new ArrayDeque<>();

    /** Replies with values that the round may still send on. */
    private final List<PeerAnswer> kept = new ArrayList<>();

    private @Nullable O outcome;
    private int unanswered;
    private volatile boolean over;

    private record Arrived(NodeId from, RegisterRequest request, @Nullable PeerAnswer reply) {}

    /**
     * @param onProgress runs now and then while the round waits for a narrow line
     */
    RoundCaller(ReplicaCalls calls, Runnable onProgress) {
        this.onProgress = onProgress;
        this.calls = calls;
    }

    /**
     * @param lateNs time that the answers which the round does not need may take
     */
    O run(Round<O> round, long lateNs) throws InterruptedException {
        try {
            round.start(System.nanoTime(), this);
            O result = outcome;
            boolean paused = false;
            while (result == null) {
                Arrived next = next(inFlight.dueNs(round) + (paused ? LOOK_AGAIN_NS : 0));
                paused =
                        next == null
                                && !inFlight.tick(
                                        round, System.nanoTime(), calls::isTransferring, this);
                if (paused) {
                    onProgress.run();
                } else if (next != null) {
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
            release(late.reply);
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
        long nowNs = inFlight.roundTimeNs(System.nanoTime());
        if (next.reply == null) {
            round.onFailure(next.from, next.request, nowNs, this);
        } else {
            kept.add(next.reply);
            round.onReply(next.from, next.request, next.reply.reply(), nowNs, this);
        }
    }

    private void end() {
        synchronized (arrived) {
            over = true;
            arrived.forEach(late -> release(late.reply));
            arrived.clear();
        }
        kept.forEach(PeerAnswer::release);
        kept.clear();
    }

    private static void release(@Nullable PeerAnswer reply) {
        if (reply != null) {
            reply.release();
        }
    }

    @Override
    public void send(NodeId to, RegisterRequest request) {
        if (!inFlight.add(to, request)) {
            return;
        }
        unanswered++;
        var _ =
                calls.send(to, request)
                        .whenComplete((reply, _) -> arrive(new Arrived(to, request, reply)));
    }

    private void arrive(Arrived answer) {
        synchronized (arrived) {
            if (over) {
                release(answer.reply);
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
}
