package org.keelfs.register;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.keelfs.model.NodeId;

/**
 * The state of one round in a driver over TCP: the requests that are on their way, and the round's
 * own time. Each request ends with an answer or a failure, so a second copy could only wait behind
 * the first. The round's time stands still while one of these requests waits for a slow link.
 * Confined to its round's thread or lock.
 */
public final class RequestsInFlight {
    /** The steps of four whole chunks. A lying node cannot prolong a round for ever. */
    private static final int STAGED_STEPS_MAX = 512;

    private record Sent(NodeId node, RegisterRequest request) {
        @SuppressWarnings("ReferenceEquality") // An equal request may be a new question.
        boolean is(NodeId otherNode, RegisterRequest other) {
            return request == other && node.equals(otherNode);
        }
    }

    private final List<Sent> sent = new ArrayList<>();
    private long pausedNs;

    /** The round's time at its first STAGED. */
    private long stagedAtNs;

    private int stagedSteps;

    /** Notes a request. Returns false if it is on its way already, and must not be sent. */
    public boolean add(NodeId node, RegisterRequest request) {
        for (Sent each : sent) {
            if (each.is(node, request)) {
                return false;
            }
        }
        sent.add(new Sent(node, request));
        return true;
    }

    /** The request is answered or has failed. */
    public void remove(NodeId node, RegisterRequest request) {
        sent.removeIf(each -> each.is(node, request));
    }

    /**
     * Notes a reply. A STAGED puts the round's time back to that of the first one, so that only
     * time without progress counts.
     *
     * @return whether the reply is such progress
     */
    public boolean onReply(RegisterReply reply, long nowNs) {
        if (!(reply instanceof RegisterReply.Staged) || stagedSteps == STAGED_STEPS_MAX) {
            return false;
        }
        if (stagedSteps++ == 0) {
            stagedAtNs = roundTimeNs(nowNs);
        }
        pausedNs = nowNs - stagedAtNs;
        return true;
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
     * Gives the round its tick, or keeps its time at its next deadline.
     *
     * @param transferring whether a slow transfer to or from this node is going on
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
