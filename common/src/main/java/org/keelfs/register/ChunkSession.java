package org.keelfs.register;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant.Mode;

/**
 * Tracks what one session knows about the replicas of one OPEN chunk in one epoch (R1). A write
 * needs only a majority, so some replicas may lack it, and a read must avoid those. This class
 * records which replicas are sealed, which runs of sectors each has missed, and which writes have
 * not yet reached a majority. The rounds update it. Confined to the lock or thread of its chunk.
 */
public class ChunkSession {
    /*
     * Each replica has a list of the runs of this epoch that it has not acknowledged. A run enters
     * the list when its write starts, so timeouts, refusals and lost messages need no bookkeeping.
     * An OK to the WRITE removes the run. After a catch-up is APPLIED, the target misses the runs
     * that its source missed at the time of the STAMPS, and all runs written since (R5, R7). A
     * newer write of a sector replaces the older ones in the list. A holder of WRITE must keep
     * this object as long as its epoch, because without it a read could come from a replica that
     * missed a run. If it is lost, ask for a fresh epoch.
     */

    /**
     * Maximum number of missed runs that are tracked for one replica. A run takes about 100 bytes;
     * beyond this number, comparing STAMPS is cheaper.
     */
    public static final int MISSED_RUNS_MAX = 1024;

    private final ChunkGrant grant;
    private final CounterSource counters;
    private final int missedRunsMax;
    private final boolean created;

    /** Greatest counter of the epoch's timestamps before this session. */
    private final long countersBefore;

    private final List<ReplicaView> replicas = new ArrayList<>();
    private final StampMap unsettled = new StampMap();
    private boolean written;
    private long stale;

    /** Greatest counter of the epoch's timestamps. */
    private long lastCounter;

    private long sectorsWritten;

    /** The last write, if no replica had missed anything before it. */
    private @Nullable Timestamp lastAlone;

    /** Digest of a replica that missed nothing, or null if it is unknown. */
    private @Nullable Digest digest;

    /**
     * The sectors written so far, as long as the chunk is new and no sector was written twice.
     * Otherwise null.
     */
    private @Nullable BitSet writtenOnce;

    /** Null from the start of a write until the next call of {@link #version}. */
    private @Nullable ChunkVersion version;

    private static final class ReplicaView {
        final NodeId node;
        boolean sealed;
        boolean lagging;
        StampMap missed = new StampMap();

        /**
         * The runs that the replica will still lack after its catch-up. Null without a catch-up.
         */
        @Nullable StampMap missedByCatchUp;

        ReplicaView(NodeId node) {
            this.node = node;
        }

        boolean missedNothing() {
            return !lagging && missed.isEmpty();
        }
    }

    protected ChunkSession(
            ChunkGrant grant,
            CounterSource counters,
            int missedRunsMax,
            boolean created,
            List<NodeId> sealed,
            @Nullable WholeChunk before) {
        this.grant = grant;
        this.counters = counters;
        this.missedRunsMax = missedRunsMax;
        this.created = created;
        this.countersBefore = before == null ? 0 : before.counter();
        this.lastCounter = countersBefore;
        this.sectorsWritten = before == null ? 0 : before.sectors();
        this.digest = before == null ? null : before.digest();
        this.writtenOnce = created ? new BitSet() : null;
        for (NodeId node : grant.set().nodes()) {
            var replica = new ReplicaView(node);
            replica.sealed = sealed.contains(node);
            replicas.add(replica);
        }
    }

    /**
     * For a chunk that was created for this session in this epoch. Such a chunk needs no seal
     * (R11).
     */
    public static ChunkSession created(ChunkGrant grant, CounterSource counters) {
        return new ChunkSession(grant, counters, MISSED_RUNS_MAX, true, grant.set().nodes(), null);
    }

    /** For a chunk that this session's own {@link SealRound} opened. */
    public static ChunkSession opened(
            ChunkGrant grant, SealOutcome.Sealed opened, CounterSource counters) {
        Invariant.check(opened.epoch() == grant.epoch(), "opened in the granted epoch");
        var session =
                new ChunkSession(grant, counters, MISSED_RUNS_MAX, false, opened.sealed(), null);
        session.digest = opened.digest();
        return session;
    }

    /**
     * Creates the session for a chunk that is OPEN according to its layout.
     *
     * @param before what the last writer, possibly this session, handed over; for a reader only its
     *     digest, or null. A writer continues in an existing epoch only if every replica has all
     *     writes
     */
    public static ChunkSession joined(
            ChunkGrant grant, CounterSource counters, @Nullable WholeChunk before) {
        Invariant.check(
                grant.mode() != Mode.WRITE || before != null,
                "a writer joins an epoch only after a hand-over");
        return new ChunkSession(
                grant, counters, MISSED_RUNS_MAX, false, grant.set().nodes(), before);
    }

    public ChunkGrant grant() {
        return grant;
    }

    /** An unused timestamp for a new value. */
    public Timestamp nextTimestamp() {
        return nextTimestampAbove(0);
    }

    /** Returns an unused timestamp whose counter is above one that was seen in this epoch. */
    Timestamp nextTimestampAbove(long counterSeen) {
        long seen = Math.max(countersBefore, counterSeen);
        return new Timestamp(grant.epoch(), counters.nextAbove(seen), grant.session().value());
    }

    // ---- what the rounds learn ----

    /** Records that a write is being sent for the first time. */
    public void onWriteStarted(SectorRun run, Timestamp timestamp, boolean hole) {
        written = true;
        version = null;
        lastCounter = Math.max(lastCounter, timestamp.counter());
        sectorsWritten += run.count();
        // A replica that acknowledges the write is sealed.
        boolean alone = replicas.stream().allMatch(ReplicaView::missedNothing);
        var once = writtenOnce;
        if (once != null && once.get(run.first(), run.end()).isEmpty()) {
            // The digest is computed from the writes, so no replica has to be trusted for it.
            once.set(run.first(), run.end());
            digest = SectorHash.of(run, timestamp).xor(digest == null ? Digest.EMPTY : digest);
        } else {
            writtenOnce = null;
            lastAlone = alone ? timestamp : null;
            digest = null;
        }
        unsettled.put(run, timestamp, hole);
        for (ReplicaView replica : replicas) {
            if (!replica.lagging) {
                replica.missed.put(run, timestamp, hole);
                boundMissed(replica);
            }
            if (replica.missedByCatchUp != null) {
                replica.missedByCatchUp.put(run, timestamp, hole);
            }
        }
    }

    /** Limits the missed runs. Runs in flight do not count: the writer limits those. */
    private void boundMissed(ReplicaView replica) {
        if (replica.missed.size() > missedRunsMax + unsettled.size()) {
            replica.lagging = true;
            replica.missed.clear();
        }
    }

    /** Returns the number of sectors written in the epoch, including those of earlier writers. */
    public long sectorsWritten() {
        return sectorsWritten;
    }

    /** Records that a replica has stored this write, or has something newer. */
    public void onAcknowledged(NodeId node, SectorRun run, Timestamp timestamp) {
        var replica = replica(node);
        replica.sealed = true;
        replica.missed.removeUpTo(run, timestamp);
        boundMissed(replica); // a run may have been split
        if (replica.missedByCatchUp != null) {
            replica.missedByCatchUp.removeUpTo(run, timestamp);
        }
    }

    /**
     * Records the digest that a replica reported in its reply to this write. It is used only if no
     * other replica reports a different one.
     */
    public void onDigest(Timestamp write, Digest told) {
        if (!write.equals(lastAlone)) {
            return;
        }
        if (digest == null || digest.equals(told)) {
            digest = told;
        } else {
            digest = null;
            lastAlone = null;
        }
    }

    /** Records that the write has reached a majority. */
    public void onSettled(SectorRun run, Timestamp timestamp) {
        unsettled.removeUpTo(run, timestamp);
        replicas.forEach(this::boundMissed);
    }

    /** A replica says that it is sealed in this epoch. Its missed runs stay on record. */
    public void onSealed(NodeId node) {
        replica(node).sealed = true;
    }

    /** A replica says that it is not sealed in this epoch. */
    public void onUnsealed(NodeId node) {
        replica(node).sealed = false;
    }

    /** Records what a reply in a SHARED epoch shows about the replica's seal. */
    void onSharedReply(NodeId node, RegisterReply reply) {
        if (reply instanceof RegisterReply.StampsAnswer(_, long sealed, _)) {
            replica(node).sealed = sealed == grant.epoch();
        } else if (reply instanceof RegisterReply.Unsealed) {
            replica(node).sealed = false;
        }
    }

    /** A replica has promised a later epoch, so this epoch is over. */
    public void onStale(long promised) {
        stale = Math.max(stale, promised);
    }

    /** The epoch that ended this one, 0 while none is known. */
    public long stale() {
        return stale;
    }

    /** The outcome of rounds in this epoch if a later one is known, else null. */
    public @Nullable StaleEpoch passed() {
        return stale > grant.epoch() ? new StaleEpoch(stale) : null;
    }

    // ---- catching up (R7) ----

    /**
     * Begins a catch-up of the target. Called just before the STAMPS of the source are requested.
     */
    public void beginCatchUp(NodeId target, NodeId source) {
        var from = replica(source);
        Invariant.check(from.sealed && !from.lagging, "a source knows what it missed");
        replica(target).missedByCatchUp = inheritedMisses(source);
    }

    /** The missed runs that a target inherits from its source. */
    protected StampMap inheritedMisses(NodeId source) {
        return replica(source).missed.copy();
    }

    /**
     * Records that the target has confirmed, by an APPLIED or by OKs, everything that the source's
     * STAMPS showed.
     */
    public void onCaughtUp(NodeId target) {
        var replica = replica(target);
        var missed = replica.missedByCatchUp;
        Invariant.check(missed != null, "a catch-up that ends has begun");
        replica.sealed = true;
        replica.missed = missed;
        replica.lagging = false;
        boundMissed(replica);
        replica.missedByCatchUp = null;
    }

    /** The catch-up failed. The target's missed runs stay on record. */
    public void abandonCatchUp(NodeId target) {
        replica(target).missedByCatchUp = null;
    }

    /**
     * Returns the replicas that need a catch-up because they are not sealed, lag, or missed a run,
     * in ascending order.
     */
    public List<NodeId> behind() {
        return replicas.stream().filter(r -> !clean(r)).map(r -> r.node).toList();
    }

    /**
     * Replicas to copy from: sealed, not lagging, those that missed least first; never {@code
     * except}.
     */
    public List<NodeId> copySources(NodeId except) {
        return replicas.stream()
                .filter(r -> r.sealed && !r.lagging && !r.node.equals(except))
                .sorted((a, b) -> Integer.compare(a.missed.size(), b.missed.size()))
                .map(r -> r.node)
                .toList();
    }

    /**
     * Whether every replica lags or is unsealed. Reads and catch-ups then find no source. A fresh
     * epoch helps, because its seal compares the replicas.
     */
    public boolean needsFreshEpoch() {
        return replicas.stream().noneMatch(r -> r.sealed && !r.lagging);
    }

    /** Whether this replica missed too many runs to list. Only its STAMPS show which. */
    public boolean lagging(NodeId node) {
        return replica(node).lagging;
    }

    /** Whether this replica is known to be sealed in the epoch. */
    public boolean sealed(NodeId node) {
        return replica(node).sealed;
    }

    /** The missed runs of a replica that does not lag. */
    public List<StampRun> missed(NodeId node) {
        return List.copyOf(replica(node).missed.runs());
    }

    /** Number of missed runs on record, for all replicas together. */
    public int missedCount() {
        int count = 0;
        for (ReplicaView replica : replicas) {
            count += replica.missed.size();
        }
        return count;
    }

    private static boolean clean(ReplicaView replica) {
        return replica.sealed && replica.missedNothing();
    }

    // ---- reading (R5) ----

    /** Plans a read of this run under READ or WRITE. SHARED mode uses {@link SharedReadRound}. */
    public ReadPlan readPlan(SectorRun run) {
        var open = unsettled(run);
        if (!open.isEmpty()) {
            return new ReadPlan.Settle(open);
        }
        if (created && !written) {
            return new ReadPlan.Zeros();
        }
        return sourcesOf(run);
    }

    /**
     * Finds the replicas that have each part of the run: {@link ReadPlan.Ask}. Returns {@link
     * ReadPlan.NoSource} if no replica has some sector, perhaps because its write is still in
     * flight.
     */
    public ReadPlan sourcesOf(SectorRun run) {
        var parts = new ArrayList<ReadPlan.RunPart>();
        int at = run.first();
        while (at < run.end()) {
            var part = partFrom(at, run.end());
            if (part.sources().isEmpty()) {
                return new ReadPlan.NoSource(part.run());
            }
            parts.add(part);
            at = part.run().end();
        }
        return new ReadPlan.Ask(parts);
    }

    /** The longest part from {@code at} that some replica has in full, and its sources. */
    private ReadPlan.RunPart partFrom(int at, int end) {
        int longest = at;
        for (ReplicaView replica : replicas) {
            if (replica.sealed && !replica.lagging) {
                var missed = replica.missed.within(SectorRun.between(at, end));
                longest =
                        Math.max(longest, missed.isEmpty() ? end : missed.getFirst().run().first());
            }
        }
        if (longest == at) {
            return new ReadPlan.RunPart(new SectorRun(at, 1), List.of());
        }
        var part = SectorRun.between(at, longest);
        return new ReadPlan.RunPart(
                part, replicas.stream().map(r -> r.node).filter(n -> readable(n, part)).toList());
    }

    /** Whether this replica is known to have all of the run. */
    public boolean readable(NodeId node, SectorRun run) {
        var replica = replica(node);
        return replica.sealed && !replica.lagging && !replica.missed.overlaps(run);
    }

    /**
     * Returns the writes to this run that are in flight or in doubt. Their values must not be
     * returned to a reader.
     */
    public List<StampRun> unsettled(SectorRun run) {
        return unsettled.within(run);
    }

    /**
     * Returns the same object until the next write begins. Returns null while a write is in flight
     * or in doubt, in a SHARED epoch, and after the end of the epoch (R14).
     */
    public @Nullable ChunkVersion version() {
        if (stale != 0 || inDoubt() || grant.mode() == Mode.SHARED) {
            return null;
        }
        if (version == null) {
            version = new ChunkVersion(digest);
        }
        return version;
    }

    // ---- handing over (R4) ----

    /** Whether some write is in flight or in doubt, also one already reported as EIO. */
    public boolean inDoubt() {
        return !unsettled.isEmpty();
    }

    /**
     * Returns the state that the holder of WRITE hands over when no write will follow, or null if
     * some replica may have missed a run.
     */
    public @Nullable WholeChunk handOver() {
        // The nodes do not know a new chunk before its first write.
        boolean known = written || !created;
        return grant.mode() == Mode.WRITE && stale == 0 && known && behind().isEmpty()
                ? new WholeChunk(
                        grant.chunk(),
                        grant.epoch(),
                        digest,
                        Math.max(1, lastCounter),
                        sectorsWritten)
                : null;
    }

    private ReplicaView replica(NodeId node) {
        int index = grant.set().nodes().indexOf(node);
        Invariant.check(index >= 0, "%s is not in %s", node, grant);
        return replicas.get(index);
    }

    /** Checks that runs are disjoint, and that the lists of missed runs are within their limit. */
    public void invariants() {
        unsettled.invariants();
        for (ReplicaView replica : replicas) {
            replica.missed.invariants();
            Invariant.check(
                    replica.missed.size() <= missedRunsMax + unsettled.size(),
                    "missed runs of a replica are bounded");
            Invariant.check(
                    !replica.lagging || replica.missed.isEmpty(),
                    "a lagging replica has no list of missed runs");
        }
    }
}
