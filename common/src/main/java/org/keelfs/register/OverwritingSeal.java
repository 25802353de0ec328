package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.Timestamp;

/**
 * A seal that gives the other members all sectors of the voters, also those whose timestamps they
 * have. A malicious writer can store different bytes under one timestamp. Each replica changes at
 * its INSTALL, all or nothing.
 */
public final class OverwritingSeal extends RescueSeal {
    private final ReplicaSet voters;

    /** Differs from every sector: nothing was written in the epoch of the seal. */
    private final List<StampRun> unknown;

    /** The hint of the plan is not used: it would show all members as equal. */
    public OverwritingSeal(SealPlan plan) {
        super(new SealPlan(plan.grant(), plan.voters(), plan.whole(), null, plan.times()));
        this.voters = plan.voters();
        this.unknown =
                List.of(
                        new StampRun(
                                plan.grant().whole(),
                                new Timestamp(plan.grant().epoch(), 1, 0),
                                true));
    }

    @Override
    public void onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<SealOutcome> out) {
        RegisterReply taken =
                reply instanceof RegisterReply.StampsAnswer stamps && !voters.contains(from)
                        ? new RegisterReply.StampsAnswer(
                                unknown, stamps.sealed(), StampMap.of(unknown).digest())
                        : reply;
        super.onReply(from, request, taken, nowNs, out);
    }
}
