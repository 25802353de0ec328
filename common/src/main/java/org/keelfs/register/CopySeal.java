package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;

/**
 * The first seal of a copy of a frozen (copy-on-write) chunk (docs/decisions/0070). A copy begins
 * with the contents of its origin, which a replica without a seal does not have. This round
 * therefore waits for a replica that has copied the origin. Every majority includes one that can.
 */
public final class CopySeal extends SealRound {
    public CopySeal(SealPlan plan) {
        super(plan);
    }

    @Override
    protected boolean suffices(List<NodeId> promised) {
        return super.suffices(promised) && promised.stream().anyMatch(node -> sealedOf(node) > 0);
    }
}
