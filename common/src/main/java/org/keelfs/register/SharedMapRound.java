package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;

/**
 * Finds the sectors of a chunk in SHARED mode that may hold data (R8). It writes nothing back to
 * the replicas, so it treats a sector as a hole only if no replica of a majority has data for it.
 * Confined to its chunk's thread or lock.
 */
public final class SharedMapRound extends AskingRound<ReadOutcome> {
    private final ChunkSession session;
    private final RegisterRequest.Stamps query;
    private final QuorumCount answered;
    private final StampMap data = new StampMap();

    public SharedMapRound(ChunkSession session, SectorRun range, RoundTimes times) {
        super(times);
        ChunkGrant grant = session.grant();
        this.session = session;
        this.query = new RegisterRequest.Stamps(grant.chunk(), grant.epoch(), range);
        this.answered = new QuorumCount(grant.set());
    }

    @Override
    public void start(long nowNs, RoundEffects<ReadOutcome> out) {
        session.grant().set().nodes().forEach(node -> requests().ask(node, query, nowNs, out));
    }

    @Override
    public void onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<ReadOutcome> out) {
        session.onSharedReply(from, reply);
        switch (reply) {
            case RegisterReply.StampsAnswer(var stamps, long sealed, _)
                    when sealed == query.epoch() -> {
                var _ = requests().take(from, query);
                stamps.stream()
                        .filter(stamp -> !stamp.hole())
                        .forEach(stamp -> data.putGreater(stamp.run(), stamp.timestamp(), false));
                answered.add(from);
                if (answered.reached()) {
                    finish(new ReadOutcome.Written(List.copyOf(data.runs())), out);
                }
            }
            case RegisterReply.Stale(long promised) when promised >= query.epoch() -> {
                session.onStale(promised);
                finish(new StaleEpoch(promised), out);
            }
            default -> onFailure(from, request, nowNs, out);
        }
    }

    @Override
    protected ReadOutcome timedOut(List<NodeId> unresponsive) {
        return new QuorumLost(unresponsive);
    }

    @Override
    public void invariants() {
        data.invariants();
    }
}
