package org.keelfs.register;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.keelfs.model.NodeId;

/**
 * Tracks the requests of one round that are waiting for a reply, and when to resend each. Confined
 * to its round.
 */
public final class RequestTable {
    private final RoundTimes times;
    private final List<Waiting> waiting = new ArrayList<>();

    private static final class Waiting {
        final NodeId node;
        final RegisterRequest request;
        long againNs;

        Waiting(NodeId node, RegisterRequest request, long againNs) {
            this.node = node;
            this.request = request;
            this.againNs = againNs;
        }
    }

    public RequestTable(RoundTimes times) {
        this.times = times;
    }

    /** Sends a request, and repeats it until {@link #take}. */
    public void ask(NodeId node, RegisterRequest request, long nowNs, RoundEffects<?> out) {
        waiting.add(new Waiting(node, request, nowNs + times.attemptNs()));
        out.send(node, request);
    }

    /** Stops waiting for this request. Returns whether it was pending. */
    public boolean take(NodeId node, RegisterRequest request) {
        return waiting.removeIf(w -> w.node.equals(node) && w.request.equals(request));
    }

    /** Returns whether a reply from this node is outstanding. */
    public boolean waitsFor(NodeId node) {
        return waiting.stream().anyMatch(w -> w.node.equals(node));
    }

    /** The request failed, and is due again after a pause. Returns whether it was pending. */
    public boolean failed(NodeId node, RegisterRequest request, long nowNs) {
        boolean found = false;
        for (Waiting w : waiting) {
            if (w.node.equals(node) && w.request.equals(request)) {
                w.againNs = nowNs + times.retryNs();
                found = true;
            }
        }
        return found;
    }

    /** Resends the requests that are due. Returns the nodes that did not reply in time. */
    public List<NodeId> resend(long nowNs, RoundEffects<?> out) {
        var unresponsive = new ArrayList<NodeId>();
        for (Waiting w : waiting) {
            if (w.againNs <= nowNs) {
                w.againNs = nowNs + times.attemptNs();
                out.send(w.node, w.request);
                unresponsive.add(w.node);
            }
        }
        return unresponsive;
    }

    /** Forgets all outstanding requests. */
    public void clear() {
        waiting.clear();
    }

    public boolean isEmpty() {
        return waiting.isEmpty();
    }

    /** Whether the round's time is over. */
    public boolean over(long nowNs) {
        return nowNs >= times.deadlineNs();
    }

    /** When to send next, at the latest the round's deadline. */
    public long nextDeadlineNs() {
        long next = times.deadlineNs();
        for (Waiting w : waiting) {
            next = Math.min(next, w.againNs);
        }
        return next;
    }

    /** Returns the nodes whose replies are outstanding, in ascending order. */
    public List<NodeId> unresponsive() {
        var nodes = new TreeSet<NodeId>();
        waiting.forEach(w -> nodes.add(w.node));
        return List.copyOf(nodes);
    }
}
