package org.keelfs.register;

import org.keelfs.base.Invariant;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/**
 * Counts the replies of a replica set until a majority has agreed, or no longer can. A replica that
 * failed may still agree to a retried request, but an agreement is final. Confined to its round.
 */
public final class QuorumCount {
    private final ReplicaSet set;
    private int agreed;
    private int failed;

    public QuorumCount(ReplicaSet set) {
        Invariant.check(set.size() < Integer.SIZE, "a replica set has at most 31 members");
        this.set = set;
    }

    /** Records that this replica agreed. A node outside the set is ignored. */
    public void add(NodeId node) {
        int bit = bit(node);
        agreed |= bit;
        failed &= ~bit;
    }

    /** Notes that this replica failed in this attempt, unless it has agreed. */
    public void failed(NodeId node) {
        failed |= bit(node) & ~agreed;
    }

    public boolean has(NodeId node) {
        return (agreed & bit(node)) != 0;
    }

    /** Whether a majority agreed. */
    public boolean reached() {
        return Integer.bitCount(agreed) >= set.majority();
    }

    /** Whether so many failed that a majority cannot agree without one of them. */
    public boolean lost() {
        return set.size() - Integer.bitCount(failed) < set.majority();
    }

    /** Returns whether the outcome is decided, unless a failed replica replies after all. */
    boolean decided() {
        return reached() || lost();
    }

    int count() {
        return Integer.bitCount(agreed);
    }

    private int bit(NodeId node) {
        int index = set.nodes().indexOf(node);
        return index < 0 ? 0 : 1 << index;
    }
}
