package org.keelfs.register;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;

/**
 * Base class of rounds over a replica set. A round repeats unanswered requests until its deadline,
 * and finishes exactly once. Confined to its chunk's thread or lock.
 *
 * @param <O> its outcome
 */
public abstract class AskingRound<O> implements Round<O> {
    private RequestTable requests;
    private boolean finished;

    /**
     * @param times of its attempts, and its deadline
     */
    protected AskingRound(RoundTimes times) {
        this.requests = new RequestTable(times);
    }

    /** The requests that wait for an answer. */
    protected final RequestTable requests() {
        return requests;
    }

    protected final boolean isFinished() {
        return finished;
    }

    /** Ends the round; only the first call counts. */
    protected void finish(O outcome, RoundEffects<O> out) {
        if (!finished) {
            finished = true;
            requests.clear();
            out.finish(outcome);
        }
    }

    /** Goes on after a finish, with a new deadline. */
    protected final void goOn(RoundTimes times) {
        finished = false;
        requests = new RequestTable(times);
    }

    /**
     * The outcome at the deadline.
     *
     * @param silent the nodes that did not answer
     */
    protected abstract O timedOut(List<NodeId> silent);

    /** The outcome if the epoch is known to be over, or null. No answer can help then. */
    protected @Nullable O passed() {
        return null;
    }

    /** These nodes did not answer within one attempt, and were asked again. */
    protected void onSilent(List<NodeId> nodes, long nowNs, RoundEffects<O> out) {}

    @Override
    public void onFailure(NodeId from, RegisterRequest request, long nowNs, RoundEffects<O> out) {
        var _ = requests.failed(from, request, nowNs);
    }

    @Override
    public void onTick(long nowNs, RoundEffects<O> out) {
        if (finished) {
            return;
        }
        O passed = passed();
        if (passed != null) {
            finish(passed, out);
        } else if (requests.over(nowNs)) {
            finish(timedOut(requests.silent()), out);
        } else {
            onSilent(requests.resend(nowNs, out), nowNs, out);
        }
    }

    @Override
    public long nextDeadlineNs() {
        return finished ? Long.MAX_VALUE : requests.nextDeadlineNs();
    }
}
