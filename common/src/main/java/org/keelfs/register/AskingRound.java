package org.keelfs.register;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;

/**
 * Base class of rounds, each of which performs one quorum operation on a replica set. A round
 * resends requests that got no reply until its deadline, and finishes exactly once. Confined to its
 * chunk's thread or lock.
 *
 * @param <O> its outcome
 */
public abstract class AskingRound<O> implements Round<O> {
    private RequestTable requests;
    private boolean finished;

    /**
     * @param times the timing of its attempts, and its deadline
     */
    protected AskingRound(RoundTimes times) {
        this.requests = new RequestTable(times);
    }

    /** Returns the requests that are waiting for a reply. */
    protected final RequestTable requests() {
        return requests;
    }

    protected final boolean isFinished() {
        return finished;
    }

    /** Finishes the round. Only the first call has an effect. */
    protected void finish(O outcome, RoundEffects<O> out) {
        if (!finished) {
            finished = true;
            requests.clear();
            out.finish(outcome);
        }
    }

    /** Resumes a finished round, with a new deadline. */
    protected final void goOn(RoundTimes times) {
        finished = false;
        requests = new RequestTable(times);
    }

    /**
     * Returns the outcome when the deadline expires.
     *
     * @param unresponsive the nodes that did not reply
     */
    protected abstract O timedOut(List<NodeId> unresponsive);

    /**
     * Returns the outcome if the epoch is known to be over, in which case no reply can help.
     * Otherwise returns null.
     */
    protected @Nullable O passed() {
        return null;
    }

    /** Called for nodes that did not reply within one attempt, after their requests were resent. */
    protected void onUnresponsive(List<NodeId> nodes, long nowNs, RoundEffects<O> out) {}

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
            finish(timedOut(requests.unresponsive()), out);
        } else {
            onUnresponsive(requests.resend(nowNs, out), nowNs, out);
        }
    }

    @Override
    public long nextDeadlineNs() {
        return finished ? Long.MAX_VALUE : requests.nextDeadlineNs();
    }
}
