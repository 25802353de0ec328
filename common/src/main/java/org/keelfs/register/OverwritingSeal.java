package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.Timestamp;

/**
 * A seal that copies all sectors from the voters to the other members, even sectors whose
 * timestamps already match. This is needed because a malicious writer can store different bytes
 * under one timestamp. Each replica changes atomically at its INSTALL.
 */
public final class OverwritingSeal extends RescueSeal {
    private final ReplicaSet voters;

    /**
     * Timestamps that differ from those of every sector, because nothing was written in the epoch
     * of the seal.
     */
    private final List<StampRun> unknown;

    /** Ignores the hint of the plan, because it would make all members appear equal. */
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
