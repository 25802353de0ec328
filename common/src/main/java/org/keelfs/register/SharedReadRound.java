package org.keelfs.register;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply.Reason;

/**
 * Reads a run of sectors in SHARED mode (R8), where several hosts may write concurrently. It
 * collects timestamps from a majority, and makes sure that the newest values are stored at a
 * majority before it returns them. Confined to its chunk's thread or lock.
 */
public final class SharedReadRound extends AskingRound<ReadOutcome> {
    /*
     * This is the read of multi-writer ABD [1] with one saving: one replica sends data, the others
     * only timestamps. If a whole majority agrees, the value is already on a majority and need not
     * be written back. Otherwise the greatest value is written back, with its original timestamp,
     * before the round returns it. Returning it first would let a later read see an older value.
     * Only replicas sealed in the epoch are counted. [1] Lynch, Shvartsman: Robust emulation of
     * shared memory using dynamic quorum-acknowledged broadcasts
     */
    private final ChunkSession session;
    private final ChunkGrant grant;
    private final ReplicaSet set;
    private final RegisterRequest.Read read;
    private final RegisterRequest.Stamps query;
    private final TreeMap<NodeId, StampMap> known = new TreeMap<>();
    private final TreeMap<Integer, ValueRun> values = new TreeMap<>();
    private final TreeSet<NodeId> noBytes = new TreeSet<>();
    private final TreeSet<NodeId> damaged = new TreeSet<>();
    private final List<NodeId> order;
    private final Predicate<ValueRun> isAuthentic;
    private @Nullable NodeId reading;

    /** The last replica that sent values: the likely source of a damaged value. */
    private @Nullable NodeId readFrom;

    /**
     * @param order all replicas of the set, in the order in which to ask them for data, nearest
     *     first
     * @param isAuthentic checks the tags of a value, because corrupt data must never be written
     *     back
     */
    public SharedReadRound(
            ChunkSession session,
            SectorRun run,
            List<NodeId> order,
            Predicate<ValueRun> isAuthentic,
            RoundTimes times) {
        super(times);
        this.isAuthentic = isAuthentic;
        this.session = session;
        this.grant = session.grant();
        Invariant.check(grant.mode() == ChunkGrant.Mode.SHARED, "reads of R8 are for SHARED");
        Invariant.check(order.size() == grant.set().size(), "all replicas can be asked");
        this.set = grant.set();
        this.read = new RegisterRequest.Read(grant.chunk(), grant.epoch(), run);
        this.query = new RegisterRequest.Stamps(grant.chunk(), grant.epoch(), run);
        this.order = List.copyOf(order);
    }

    @Override
    public void start(long nowNs, RoundEffects<ReadOutcome> out) {
        for (NodeId node : order) {
            if (reading == null) {
                reading = node;
                requests().ask(node, read, nowNs, out);
            } else {
                requests().ask(node, query, nowNs, out);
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
        session.onSharedReply(from, reply);
        switch (reply) {
            case RegisterReply.Values(var found) when !found.stream().allMatch(isAuthentic) -> {
                damaged.add(from);
                onFailure(from, request, nowNs, out);
            }
            case RegisterReply.Values(var found) -> {
                if (requests().take(from, request)) {
                    reading = null;
                    onValues(from, found);
                }
            }
            case RegisterReply.StampsAnswer(var stamps, long sealed, _)
                    when sealed == grant.epoch() -> {
                if (requests().take(from, request)) {
                    known.put(from, StampMap.of(stamps));
                }
            }
            case RegisterReply.Stored _ -> onImposed(from, request);
            case RegisterReply.Stale(long promised) when promised >= grant.epoch() -> {
                session.onStale(promised);
                finish(new StaleEpoch(promised), out);
            }
            case RegisterReply.Refused(Reason reason)
                    when reason == Reason.DAMAGED && request.equals(read) -> {
                damaged.add(from);
                onFailure(from, request, nowNs, out);
            }
            default -> onFailure(from, request, nowNs, out);
        }
        advance(nowNs, out);
    }

    private void onValues(NodeId from, List<ValueRun> found) {
        readFrom = from;
        var stamps = new StampMap();
        for (ValueRun value : found) {
            stamps.put(value.run(), value.timestamp(), value.isHole());
            for (int sector = value.run().first(); sector < value.run().end(); sector++) {
                var one = value.within(new SectorRun(sector, 1));
                values.merge(sector, one, (a, b) -> b.timestamp().isAfter(a.timestamp()) ? b : a);
            }
        }
        known.put(from, stamps);
    }

    private void onImposed(NodeId from, RegisterRequest request) {
        var stamps = known.get(from);
        if (stamps != null
                && requests().take(from, request)
                && request instanceof RegisterRequest.Write write) {
            stamps.putGreater(write.run(), write.timestamp(), write.payload() == null);
        }
    }

    /** Takes the next steps that the replies so far allow. */
    private void advance(long nowNs, RoundEffects<ReadOutcome> out) {
        if (isFinished() || known.size() < set.majority()) {
            return;
        }
        var greatest = new StampMap();
        for (StampMap stamps : known.values()) {
            for (StampRun stamp : stamps.runs()) {
                greatest.putGreater(stamp.run(), stamp.timestamp(), stamp.hole());
            }
        }
        int lackingAt = firstWithoutBytes(greatest);
        if (lackingAt >= 0) {
            onLacking(lackingAt, greatest, nowNs, out);
            return;
        }
        long agreeing =
                known.values().stream().filter(has -> lacking(has, greatest).isEmpty()).count();
        if (agreeing >= set.majority()) {
            answer(greatest, out);
        } else {
            known.forEach((node, has) -> impose(node, lacking(has, greatest), nowNs, out));
        }
    }

    private List<StampRun> lacking(StampMap has, StampMap greatest) {
        var lacking = new ArrayList<StampRun>();
        greatest.forEachDifference(has, read.run(), lacking::add);
        return lacking;
    }

    /** The first sector whose greatest timestamp came without its bytes so far; -1 when none. */
    private int firstWithoutBytes(StampMap greatest) {
        for (StampRun stamp : greatest.runs()) {
            for (int sector = stamp.run().first();
                    !stamp.hole() && sector < stamp.run().end();
                    sector++) {
                var value = values.get(sector);
                if (value == null || !value.timestamp().equals(stamp.timestamp())) {
                    return sector;
                }
            }
        }
        return -1;
    }

    /**
     * Handles a sector whose newest data is still missing. Any majority will do, so a version that
     * only damaged replicas have need not block the read.
     */
    private void onLacking(
            int sector, StampMap greatest, long nowNs, RoundEffects<ReadOutcome> out) {
        List<NodeId> holders =
                known.keySet().stream()
                        .filter(
                                node ->
                                        known.get(node) instanceof StampMap has
                                                && has.at(sector).equals(greatest.at(sector)))
                        .toList();
        if (!damaged.containsAll(holders)) {
            askBytes(sector, greatest, nowNs, out);
        } else if (known.size() - holders.size() >= set.majority()) {
            holders.forEach(known::remove);
            values.clear(); // They may have a version that no known replica has.
            advance(nowNs, out);
        } else if (known.size() == set.size()) {
            finish(new ReadOutcome.NoSource(List.copyOf(damaged)), out);
        }
    }

    /** Asks a replica that has the greatest timestamp of this sector for the run; one at a time. */
    private void askBytes(
            int sector, StampMap greatest, long nowNs, RoundEffects<ReadOutcome> out) {
        for (NodeId node : order) {
            var has = known.get(node);
            if (reading == null
                    && has != null
                    && !noBytes.contains(node)
                    && has.at(sector).equals(greatest.at(sector))) {
                reading = node;
                requests().ask(node, read, nowNs, out);
            }
        }
    }

    private void impose(
            NodeId node, List<StampRun> lacking, long nowNs, RoundEffects<ReadOutcome> out) {
        if (requests().waitsFor(node)) {
            return;
        }
        for (StampRun stamp : lacking) {
            if (stamp.hole()) {
                send(node, new ValueRun(stamp.run(), stamp.timestamp(), null), nowNs, out);
            } else {
                values.subMap(stamp.run().first(), stamp.run().end())
                        .values()
                        .forEach(value -> send(node, value, nowNs, out));
            }
        }
    }

    private void send(NodeId node, ValueRun value, long nowNs, RoundEffects<ReadOutcome> out) {
        var write =
                new RegisterRequest.Write(
                        grant.chunk(),
                        grant.epoch(),
                        value.run(),
                        value.timestamp(),
                        value.payload());
        requests().ask(node, write, nowNs, out);
    }

    private void answer(StampMap greatest, RoundEffects<ReadOutcome> out) {
        var answer = new ArrayList<ValueRun>();
        for (StampRun stamp : greatest.runs()) {
            if (stamp.hole()) {
                answer.add(new ValueRun(stamp.run(), stamp.timestamp(), null));
            } else {
                answer.addAll(values.subMap(stamp.run().first(), stamp.run().end()).values());
            }
        }
        NodeId source = readFrom == null ? known.firstKey() : readFrom;
        finish(new ReadOutcome.Answered(answer, source, List.copyOf(damaged)), out);
    }

    @Override
    public void onFailure(
            NodeId from, RegisterRequest request, long nowNs, RoundEffects<ReadOutcome> out) {
        if (isFinished()) {
            return;
        }
        if (request.equals(read) && from.equals(reading)) {
            stopReadingFrom(from, nowNs, out);
            advance(nowNs, out);
        } else {
            var _ = requests().failed(from, request, nowNs);
        }
    }

    /** Stops asking this replica for bytes. Asks for its timestamps, if they are unknown. */
    private void stopReadingFrom(NodeId node, long nowNs, RoundEffects<ReadOutcome> out) {
        var _ = requests().take(node, read);
        noBytes.add(node);
        reading = null;
        if (!known.containsKey(node)) {
            requests().ask(node, query, nowNs, out);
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
        if (reading == null) {
            noBytes.clear(); // replicas that failed may be back
        } else if (nodes.contains(reading)) {
            stopReadingFrom(reading, nowNs, out);
        }
        advance(nowNs, out);
    }

    @Override
    public void invariants() {
        known.values().forEach(StampMap::invariants);
    }
}
