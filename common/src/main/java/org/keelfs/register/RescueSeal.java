package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;

/**
 * The seal of a chunk that has no majority of votes (R12). The metadata server chooses the voters.
 * All of them have to promise, so that the chunk gets the newest sectors of each.
 */
public class RescueSeal extends SealRound {
    private final int voters;

    public RescueSeal(SealPlan plan) {
        super(plan, plan.whole());
        this.voters = plan.voters().size();
    }

    @Override
    protected boolean suffices(List<NodeId> promised) {
        return promised.size() == voters;
    }
}
