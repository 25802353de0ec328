package org.keelfs.register;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.keelfs.model.NodeId;

/**
 * Adapts a round's retries and timeouts to a driver that uses TCP. There, every request ends with a
 * reply or a failure, so a duplicate could only queue behind the original; this class tracks the
 * requests in flight to suppress duplicates. It also keeps the round's own clock, which stands
 * still while one of these requests waits for a slow link. Confined to its round's thread or lock.
 */
public final class RequestsInFlight {
    /**
     * The number of steps for four whole chunks. The limit prevents a malicious node from
     * prolonging a round indefinitely.
     */
    private static final int STAGED_STEPS_MAX = 512;

    private record Sent(NodeId node, RegisterRequest request) {
        @SuppressWarnings("ReferenceEquality") // An equal request may be a new, separate one.
        boolean is(NodeId otherNode, RegisterRequest other) {
            return request == other && node.equals(otherNode);
        }
    }

    private final List<Sent> sent = new ArrayList<>();
    private long pausedNs;

    /** The round's time at its first STAGED. */
    private long stagedAtNs;

    private int stagedSteps;

    /** Records a request. Returns false if it is already in flight, and must not be sent. */
    public boolean add(NodeId node, RegisterRequest request) {
        for (Sent each : sent) {
            if (each.is(node, request)) {
                return false;
            }
        }
        sent.add(new Sent(node, request));
        return true;
    }

    /** Removes a request that got a reply or has failed. */
    public void remove(NodeId node, RegisterRequest request) {
        sent.removeIf(each -> each.is(node, request));
    }

    /**
     * Records a reply. A STAGED resets the round's clock to the time of the first STAGED, so that
     * only time without progress is charged against the deadline.
     */
    public void onReply(RegisterReply reply, long nowNs) {
        if (!(reply instanceof RegisterReply.Staged) || stagedSteps == STAGED_STEPS_MAX) {
            return;
        }
        if (stagedSteps++ == 0) {
            stagedAtNs = roundTimeNs(nowNs);
        }
        pausedNs = nowNs - stagedAtNs;
    }

    /** The time to give to the round. */
    public long roundTimeNs(long nowNs) {
        return nowNs - pausedNs;
    }

    /** The driver's time at which the round's next deadline comes. */
    public long dueNs(Round<?> round) {
        long deadlineNs = round.nextDeadlineNs();
        return deadlineNs == Long.MAX_VALUE ? deadlineNs : deadlineNs + pausedNs;
    }

    /**
     * Ticks the round, or holds its clock at its next deadline while a slow transfer is in
     * progress.
     *
     * @param transferring whether a slow transfer to or from this node is in progress
     * @return false if the round waits for such a transfer, and got no tick
     */
    public <O> boolean tick(
            Round<O> round, long nowNs, Predicate<NodeId> transferring, RoundEffects<O> out) {
        if (sent.stream().anyMatch(each -> transferring.test(each.node))) {
            pausedNs += nowNs - Math.min(nowNs, dueNs(round));
            return false;
        }
        round.onTick(roundTimeNs(nowNs), out);
        return true;
    }
}
