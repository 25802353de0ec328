package org.keelfs.register;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply.Reason;

/**
 * Reads data, or only its timestamps, under a READ or WRITE lease. The round sends READ or STAMPS
 * to one replica that has the run. That reply suffices if the lease is valid when it arrives.
 * Otherwise a majority, including the source, must confirm by an OK to a PROBE that no later epoch
 * has begun. After a failure, a timeout or damage, the round asks the next source, and probes all
 * replicas that it has not asked yet.
 *
 * <p>Confined to its chunk's thread or lock.
 */
public final class ReadRound extends AskingRound<ReadOutcome> {
    /** The replicas that a round asks at its start. */
    public enum FirstAsked {
        /** As few as it needs. If one of them is slow, the round waits for one attempt. */
        FEWEST,
        /** All of them. Only a slow source delays the round. */
        ALL
    }

    /** The lease under which a session got its layout. */
    @FunctionalInterface
    public interface ReadLease {
        /** For a reader that always asks a majority. */
        ReadLease NONE = () -> false;

        /**
         * Returns whether this very lease is still held and unexpired, and its holder has opened no
         * later session of the chunk. Must not block or take a lock.
         */
        boolean isValid();
    }

    /*
     * If a majority had promised no epoch above this one after the read began, no later epoch was
     * open before. Under a valid lease a later epoch may be open, but nothing was written in it.
     * In both cases the newest value of this epoch is the newest of all. When the reply arrives,
     * the round checks again whether the value may be returned, because it may include a new write
     * that has not reached a majority (R5).
     */
    private final ChunkSession session;
    private final ReplicaSet set;
    private final SectorRun run;
    private final RegisterRequest question;
    private final RegisterRequest.Probe probe;
    private final List<NodeId> sources;
    private final List<NodeId> damaged = new ArrayList<>();
    private final QuorumCount votes;
    private final FirstAsked first;
    private final ReadLease lease;
    private int nextSource;
    private @Nullable NodeId answeredBy;
    private @Nullable RegisterReply answer;

    /**
     * @param part a part of a {@link ReadPlan.Ask}
     * @param sources its sources, nearest first
     */
    public ReadRound(
            ChunkSession session,
            SectorRun part,
            List<NodeId> sources,
            FirstAsked first,
            ReadLease lease,
            RoundTimes times) {
        this(
                session,
                part,
                new RegisterRequest.Read(session.grant().chunk(), session.grant().epoch(), part),
                sources,
                first,
                lease,
                times);
    }

    private ReadRound(
            ChunkSession session,
            SectorRun run,
            RegisterRequest question,
            List<NodeId> sources,
            FirstAsked first,
            ReadLease lease,
            RoundTimes times) {
        super(times);
        var grant = session.grant();
        Invariant.check(grant.mode() != ChunkGrant.Mode.SHARED, "SHARED reads by R8");
        Invariant.check(!sources.isEmpty(), "a read needs a source");
        this.session = session;
        this.set = grant.set();
        this.run = run;
        this.question = question;
        this.probe = new RegisterRequest.Probe(grant.chunk(), grant.epoch());
        this.sources = new ArrayList<>(sources);
        this.votes = new QuorumCount(set);
        this.first = first;
        this.lease = lease;
    }

    /**
     * Reads only the timestamps of a part. The round ends with {@link ReadOutcome.Written}, also if
     * a write is not settled. It always asks a majority.
     */
    public static ReadRound ofStamps(
            ChunkSession session, SectorRun part, List<NodeId> sources, RoundTimes times) {
        var grant = session.grant();
        var stamps = new RegisterRequest.Stamps(grant.chunk(), grant.epoch(), part);
        return new ReadRound(session, part, stamps, sources, FirstAsked.ALL, ReadLease.NONE, times);
    }

    /** Like {@link #ofStamps}, but a valid lease replaces the majority, as for a read (R14). */
    public static ReadRound ofLeasedStamps(
            ChunkSession session, ReadPlan.RunPart part, ReadLease lease, RoundTimes times) {
        var grant = session.grant();
        var stamps = new RegisterRequest.Stamps(grant.chunk(), grant.epoch(), part.run());
        return new ReadRound(
                session, part.run(), stamps, part.sources(), FirstAsked.FEWEST, lease, times);
    }

    @Override
    public void start(long nowNs, RoundEffects<ReadOutcome> out) {
        requests().ask(sources.get(nextSource++), question, nowNs, out);
        if (first == FirstAsked.FEWEST && isLeased()) {
            return;
        }
        // Other sources are preferred: a replica that has missed writes may not know the chunk.
        if (first == FirstAsked.FEWEST && sources.size() >= set.majority()) {
            for (NodeId node : sources.subList(1, set.majority())) {
                requests().ask(node, probe, nowNs, out);
            }
        } else {
            probeTheRest(nowNs, out);
        }
    }

    private boolean isLeased() {
        return session.stale() == 0 && lease.isValid();
    }

    private void probeTheRest(long nowNs, RoundEffects<ReadOutcome> out) {
        for (NodeId node : set.nodes()) {
            if (!votes.has(node) && !requests().waitsFor(node)) {
                requests().ask(node, probe, nowNs, out);
            }
        }
    }

    @Override
    public void onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<ReadOutcome> out) {
        if (isFinished()) {
            return;
        }
        switch (reply) {
            case RegisterReply.Values _ when request.equals(question) ->
                    onAnswer(from, reply, nowNs, out);
            case RegisterReply.StampsAnswer(_, long sealed, _) when sealed == question.epoch() ->
                    onAnswer(from, reply, nowNs, out);
            case RegisterReply.ProbeOk() -> {
                var _ = requests().take(from, request);
                vote(from, nowNs, out);
            }
            case RegisterReply.Stale(long promised) when promised >= question.epoch() -> {
                session.onStale(promised);
                finish(new StaleEpoch(promised), out);
            }
            case RegisterReply.Unsealed _, RegisterReply.StampsAnswer _ -> {
                session.onUnsealed(from);
                dropSource(from, nowNs, out);
            }
            case RegisterReply.Refused(Reason reason) when request.equals(question) -> {
                if (reason == Reason.DAMAGED && !damaged.contains(from)) {
                    damaged.add(from);
                }
                dropSource(from, nowNs, out);
            }
            default -> onFailure(from, request, nowNs, out);
        }
    }

    private void onAnswer(
            NodeId from, RegisterReply reply, long nowNs, RoundEffects<ReadOutcome> out) {
        if (requests().take(from, question) && answeredBy == null) {
            answeredBy = from;
            answer = reply;
        }
        vote(from, nowNs, out);
    }

    private void vote(NodeId from, long nowNs, RoundEffects<ReadOutcome> out) {
        votes.add(from);
        var source = answeredBy;
        if (source == null) {
            return;
        }
        if (!votes.reached() && !isLeased()) {
            if (requests().isEmpty()) {
                // The lease was valid at the start.
                probeTheRest(nowNs, out);
            }
            return;
        }
        var unsettled = session.unsettled(run);
        if (answer instanceof RegisterReply.StampsAnswer(var stamps, _, _)) {
            finish(new ReadOutcome.Written(stamps), out);
        } else if (!unsettled.isEmpty()) {
            finish(new ReadOutcome.InDoubt(unsettled), out);
        } else if (answer instanceof RegisterReply.Values(var values)) {
            finish(new ReadOutcome.Answered(values, source, List.copyOf(damaged)), out);
        }
    }

    /** Drops a replica as a source of the data. It may still vote. */
    private void dropSource(NodeId node, long nowNs, RoundEffects<ReadOutcome> out) {
        if (requests().take(node, question)) {
            int index = sources.indexOf(node);
            sources.remove(index);
            nextSource = Math.max(0, nextSource - 1);
        }
        if (answeredBy == null && sources.isEmpty()) {
            finish(new ReadOutcome.NoSource(List.copyOf(damaged)), out);
        } else {
            askMore(nowNs, out);
        }
    }

    /** Asks one more source, if there is one that is not being asked, and all for their votes. */
    private void askMore(long nowNs, RoundEffects<ReadOutcome> out) {
        if (answeredBy == null && nextSource < sources.size()) {
            requests().ask(sources.get(nextSource++), question, nowNs, out);
        }
        probeTheRest(nowNs, out);
    }

    @Override
    public void onFailure(
            NodeId from, RegisterRequest request, long nowNs, RoundEffects<ReadOutcome> out) {
        if (isFinished() || !requests().failed(from, request, nowNs)) {
            return;
        }
        if (request.equals(question)) {
            askMore(nowNs, out);
        } else {
            probeTheRest(nowNs, out);
        }
    }

    @Override
    protected @Nullable ReadOutcome passed() {
        return session.passed();
    }

    @Override
    protected ReadOutcome timedOut(List<NodeId> unresponsive) {
        return new QuorumLost(unresponsive);
    }

    @Override
    protected void onUnresponsive(List<NodeId> nodes, long nowNs, RoundEffects<ReadOutcome> out) {
        if (!nodes.isEmpty()) {
            askMore(nowNs, out);
        }
    }

    @Override
    public void invariants() {
        Invariant.check(
                isFinished() || answeredBy == null || !votes.reached(),
                "a read with bytes and a majority has finished: %s",
                question);
    }
}
