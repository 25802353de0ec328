package org.keelfs.register;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.RegisterReply.Reason;

/**
 * Writes a run of sectors under a WRITE lease (R5). The write is sent to all replicas in a single
 * phase, and is stored once a majority has replied OK. Pass late replies to a finished round too,
 * because they tell the session which replicas have the run. Confined to its chunk's thread or
 * lock.
 */
public class WriteRound extends AskingRound<WriteOutcome> {
    private final ChunkSession session;
    private final ReplicaSet set;
    private final RegisterRequest.Write write;
    private final QuorumCount stored;
    private final QuorumCount full;
    private boolean started;
    private boolean reported;

    /**
     * The replicas that had all earlier writes of the run, and were asked only once. Their count of
     * newly allocated sectors is exact for the chunk, whereas a replica that missed a write would
     * count that write again.
     */
    private final List<NodeId> exact = new ArrayList<>();

    private int allocatedDelta;
    private boolean isDeltaExact;
    private boolean isOutcomeExact;

    /**
     * @param timestamp a fresh one from {@link ChunkSession#nextTimestamp}, used for this value
     *     only
     * @param payload encrypted under it, or null to trim
     */
    public WriteRound(
            ChunkSession session,
            SectorRun run,
            Timestamp timestamp,
            @Nullable Payload payload,
            RoundTimes times) {
        super(times);
        var grant = session.grant();
        Invariant.check(
                timestamp.epoch() == grant.epoch()
                        && timestamp.session() == grant.session().value(),
                "a new value has a timestamp of its session and epoch");
        Invariant.check(grant.mode() == ChunkGrant.Mode.WRITE, "one-round writes need WRITE");
        this.session = session;
        this.set = grant.set();
        this.write =
                new RegisterRequest.Write(grant.chunk(), grant.epoch(), run, timestamp, payload);
        this.stored = new QuorumCount(set);
        this.full = new QuorumCount(set);
    }

    /** Returns the request that goes to every replica. It never changes (R6). */
    public RegisterRequest.Write request() {
        return write;
    }

    @Override
    public void start(long nowNs, RoundEffects<WriteOutcome> out) {
        Invariant.check(!started, "a round starts once");
        started = true;
        for (NodeId node : set.nodes()) {
            if (session.readable(node, write.run())) {
                exact.add(node);
            }
        }
        session.onWriteStarted(write.run(), write.timestamp(), write.payload() == null);
        set.nodes().forEach(node -> requests().ask(node, write, nowNs, out));
    }

    /**
     * Repeats a write that ended without {@code Stored}. Only replicas without an acknowledgement
     * are asked (R6). Finishes at once if late replies have completed a majority.
     */
    public void resume(RoundTimes times, long nowNs, RoundEffects<WriteOutcome> out) {
        Invariant.check(isFinished() && !reported, "only what is in doubt is sent again");
        goOn(times);
        exact.clear();
        if (stored.reached()) {
            report(out);
            return;
        }
        for (NodeId node : set.nodes()) {
            if (!stored.has(node)) {
                requests().ask(node, write, nowNs, out);
            }
        }
    }

    @Override
    public void onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<WriteOutcome> out) {
        switch (reply) {
            case RegisterReply.Stored(int delta, var digest) -> {
                session.onDigest(write.timestamp(), digest);
                onStored(from, delta, out);
            }
            case RegisterReply.Stale(long promised) when promised >= write.epoch() -> {
                session.onStale(promised);
                finish(new StaleEpoch(promised), out);
            }
            case RegisterReply.Unsealed(_) -> {
                session.onUnsealed(from);
                onFailure(from, request, nowNs, out);
            }
            case RegisterReply.Refused(Reason reason) -> {
                onFailure(from, request, nowNs, out);
                if (reason == Reason.NO_SPACE) {
                    onFull(from, out);
                }
            }
            default -> onFailure(from, request, nowNs, out);
        }
    }

    private void onStored(NodeId from, int delta, RoundEffects<WriteOutcome> out) {
        boolean again = !requests().take(from, write) && stored.has(from);
        if (!again) {
            count(delta, exact.contains(from));
        }
        stored.add(from);
        session.onAcknowledged(from, write.run(), write.timestamp());
        if (stored.reached()) {
            session.onSettled(write.run(), write.timestamp());
            report(out);
        }
    }

    /**
     * Updates the allocation delta. An exact reply takes precedence. Among replies of the same kind
     * the greatest is used, because a node replies 0 to a repeated WRITE.
     */
    private void count(int delta, boolean isExact) {
        if (isExact == isDeltaExact ? Math.abs(delta) > Math.abs(allocatedDelta) : isExact) {
            allocatedDelta = delta;
            isDeltaExact = isExact;
        }
    }

    private void report(RoundEffects<WriteOutcome> out) {
        if (!isFinished()) {
            reported = true;
            isOutcomeExact = isDeltaExact;
            finish(outcome(), out);
        }
    }

    /** Whether the write is stored, and the change in allocated sectors in its outcome is exact. */
    public boolean isOutcomeExact() {
        return isOutcomeExact;
    }

    private WriteOutcome outcome() {
        var acknowledged = new TreeSet<NodeId>();
        var missing = new TreeSet<NodeId>();
        set.nodes().forEach(node -> (stored.has(node) ? acknowledged : missing).add(node));
        return new WriteOutcome.Stored(
                write.timestamp(), List.copyOf(acknowledged), List.copyOf(missing), allocatedDelta);
    }

    private void onFull(NodeId from, RoundEffects<WriteOutcome> out) {
        full.failed(from);
        if (full.lost()) {
            finish(
                    new WriteOutcome.NoSpace(
                            set.nodes().stream().filter(node -> !stored.has(node)).toList()),
                    out);
        }
    }

    @Override
    public void onFailure(
            NodeId from, RegisterRequest request, long nowNs, RoundEffects<WriteOutcome> out) {
        exact.remove(from);
        boolean waited = requests().failed(from, request, nowNs);
        Invariant.check(!waited || !isFinished(), "a finished round waits for nobody");
    }

    @Override
    protected void onUnresponsive(List<NodeId> nodes, long nowNs, RoundEffects<WriteOutcome> out) {
        exact.removeAll(nodes);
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
                !stored.reached() || isFinished(), "a write at a majority has finished: %s", write);
        session.invariants();
    }
}
