package org.keelfs.register;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply.Reason;

/**
 * Writes a run of sectors in SHARED mode (R8), with the two phases of the multi-writer ABD
 * algorithm. The round first collects timestamps from a majority. It then stores the value at a
 * majority, with a counter above all that it has seen and all of this session's own. Only replicas
 * sealed in the epoch are counted. Confined to its chunk's thread or lock.
 */
public final class SharedWriteRound extends AskingRound<WriteOutcome> {
    private final ChunkSession session;
    private final ChunkGrant grant;
    private final ReplicaSet set;
    private final SectorRun run;
    private final PayloadSource payload;
    private final RegisterRequest.Stamps query;
    private final QuorumCount asked;
    private final QuorumCount stored;
    private long counterSeen;
    private boolean repeats;
    private RegisterRequest.@Nullable Write write;
    private @Nullable Integer allocatedDelta;

    /** Creates a round that writes a new value. */
    public SharedWriteRound(
            ChunkSession session, SectorRun run, PayloadSource payload, RoundTimes times) {
        super(times);
        this.session = session;
        this.grant = session.grant();
        Invariant.check(grant.mode() == ChunkGrant.Mode.SHARED, "two-round writes are for SHARED");
        this.set = grant.set();
        this.run = run;
        this.payload = payload;
        this.query = new RegisterRequest.Stamps(grant.chunk(), grant.epoch(), run);
        this.asked = new QuorumCount(set);
        this.stored = new QuorumCount(set);
    }

    /**
     * Creates a round that repeats the second phase, for a value whose outcome is unknown (R6). The
     * epoch may be a later one, and the chunk a copy. The timestamp and data stay the same, because
     * a read may already have seen the value.
     */
    public static SharedWriteRound repeating(
            ChunkSession session, ValueRun sent, RoundTimes times) {
        var round = new SharedWriteRound(session, sent.run(), _ -> sent.payload(), times);
        round.write =
                new RegisterRequest.Write(
                        round.grant.chunk(),
                        round.grant.epoch(),
                        sent.run(),
                        sent.timestamp(),
                        sent.payload());
        round.repeats = true;
        return round;
    }

    /**
     * Returns the value of the second phase, or null if that phase has not begun and the round has
     * therefore changed nothing.
     */
    public @Nullable ValueRun sent() {
        return write == null ? null : new ValueRun(run, write.timestamp(), write.payload());
    }

    @Override
    public void start(long nowNs, RoundEffects<WriteOutcome> out) {
        if (write == null) {
            set.nodes().forEach(node -> requests().ask(node, query, nowNs, out));
        } else {
            sendWrite(write, nowNs, out);
        }
    }

    @Override
    public void onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<WriteOutcome> out) {
        if (isFinished()) {
            return;
        }
        session.onSharedReply(from, reply);
        switch (reply) {
            case RegisterReply.StampsAnswer(var stamps, long sealed, _)
                    when sealed == grant.epoch() ->
                    onStamps(from, stamps, nowNs, out);
            case RegisterReply.Stored(int delta, _) when request.equals(write) ->
                    onStored(from, request, delta, out);
            case RegisterReply.Stale(long promised) when promised >= grant.epoch() -> {
                session.onStale(promised);
                finish(new StaleEpoch(promised), out);
            }
            case RegisterReply.Refused(Reason reason) when reason == Reason.NO_SPACE -> {
                onFailure(from, request, nowNs, out);
                stored.failed(from);
                if (stored.lost()) {
                    finish(new WriteOutcome.NoSpace(unstored()), out);
                }
            }
            default -> onFailure(from, request, nowNs, out);
        }
    }

    private void onStamps(
            NodeId from, List<StampRun> stamps, long nowNs, RoundEffects<WriteOutcome> out) {
        if (!requests().take(from, query)) {
            return;
        }
        for (StampRun stamp : stamps) {
            if (stamp.timestamp().epoch() == grant.epoch()) {
                counterSeen = Math.max(counterSeen, stamp.timestamp().counter());
            }
        }
        asked.add(from);
        if (write == null && asked.reached()) {
            var timestamp = session.nextTimestampAbove(counterSeen);
            var request =
                    new RegisterRequest.Write(
                            grant.chunk(), grant.epoch(), run, timestamp, payload.under(timestamp));
            write = request;
            requests().clear();
            sendWrite(request, nowNs, out);
        }
    }

    private void sendWrite(
            RegisterRequest.Write request, long nowNs, RoundEffects<WriteOutcome> out) {
        unstored().forEach(node -> requests().ask(node, request, nowNs, out));
    }

    private List<NodeId> unstored() {
        return set.nodes().stream().filter(node -> !stored.has(node)).toList();
    }

    private void onStored(
            NodeId from, RegisterRequest request, int delta, RoundEffects<WriteOutcome> out) {
        if (requests().take(from, request)
                && (allocatedDelta == null || Math.abs(delta) > Math.abs(allocatedDelta))) {
            allocatedDelta = delta; // a node replies 0 to a repeated WRITE
        }
        stored.add(from);
        var written = write;
        if (stored.reached() && written != null) {
            finish(
                    new WriteOutcome.Stored(
                            written.timestamp(),
                            set.nodes().stream().filter(stored::has).toList(),
                            unstored(),
                            allocatedDelta == null ? 0 : allocatedDelta),
                    out);
        }
    }

    @Override
    protected @Nullable WriteOutcome passed() {
        return session.passed();
    }

    @Override
    protected WriteOutcome timedOut(List<NodeId> unresponsive) {
        return new QuorumLost(unresponsive);
    }

    @Override
    public void invariants() {
        Invariant.check(
                write == null || repeats || asked.reached(), "a timestamp is above a majority's");
        Invariant.check(!stored.reached() || isFinished(), "a write at a majority has finished");
    }
}
