package org.keelfs.register;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.RegisterReply.Reason;

/**
 * Brings one replica to a given set of sector versions, by copying only the sectors that differ
 * (the fixes). It FETCHes them from other replicas, STAGEs them at the target in steps, and sends
 * the rest with the final INSTALL. Confined to a round, which forwards replies and ticks to it.
 */
public final class FixTransfer {
    /**
     * Maximum sectors of one FETCH or STAGE. With their envelopes they fill half of the largest
     * frame.
     */
    private static final int STEP_SECTORS = 128;

    /**
     * Maximum fixes of one STAGE. Holes and removals have no data, but take space in the message.
     */
    private static final int STEP_FIXES = 1024;

    /** Number of unneeded sectors that may be fetched to save a request. */
    private static final int GAP_SECTORS = 8;

    /** FETCHes and STAGEs in flight. The STAGEs share the syncs of the target. */
    private static final int STEPS_MAX = 8;

    /** A replica to copy from, and its timestamps. */
    public record Source(NodeId node, StampMap stamps) {}

    /** Result of the transfer. */
    public sealed interface Result {
        /** The target is sealed in the epoch with exactly these contents. */
        record Applied(int allocatedDelta) implements Result {}

        /** The target was sealed already; nothing of this transfer is in place. */
        record Have(long sealed, Digest digest) implements Result {}

        /**
         * Fixes that were staged earlier caused a digest mismatch, and have been dropped. Start
         * again from the target's STAMPS.
         */
        record Mismatch() implements Result {}

        /** No source has the wanted values any more. */
        record NoSource() implements Result {}

        /** A replica has promised a later epoch. */
        record Stale(long promised) implements Result {}
    }

    private final ChunkId chunk;
    private final long epoch;
    private final NodeId target;
    private final StampMap have;
    private final List<Source> sources;
    private final Set<NodeId> dropped = new TreeSet<>();
    private final @Nullable Digest wanted;
    private final RequestTable requests;
    private final ArrayDeque<Need> needs = new ArrayDeque<>();
    private final List<ValueRun> batch = new ArrayList<>();
    private final List<RegisterRequest> batchFetches = new ArrayList<>();
    private final Map<RegisterRequest, Need> fetching = new LinkedHashMap<>();
    private final List<StagedStep> staging = new ArrayList<>();
    private int batchSectors;
    private Digest digest;
    private boolean installing;
    private boolean targetFull;
    private @Nullable Result result;

    /** Runs to be fetched in one request from one source; without a source they carry no bytes. */
    private record Need(List<StampRun> wanted, @Nullable NodeId source) {
        SectorRun span() {
            return SectorRun.between(wanted.getFirst().run().first(), wanted.getLast().run().end());
        }
    }

    /** A STAGE in flight, and the FETCHes whose replies hold its bytes. */
    private record StagedStep(RegisterRequest stage, List<RegisterRequest> fetches) {}

    private FixTransfer(
            RegisterRequest.Probe in,
            NodeId target,
            StampMap have,
            List<Source> sources,
            @Nullable Digest wanted,
            Digest digest,
            RoundTimes times) {
        this.chunk = in.chunk();
        this.epoch = in.epoch();
        this.target = target;
        this.have = have;
        this.sources = new ArrayList<>(sources);
        this.wanted = wanted;
        this.digest = digest;
        this.requests = new RequestTable(times);
    }

    /**
     * Creates a transfer for a target that already has these contents, and needs only an INSTALL
     * without fixes.
     */
    static FixTransfer nothing(
            ChunkId chunk, long epoch, NodeId target, Digest digest, RoundTimes times) {
        return new FixTransfer(
                new RegisterRequest.Probe(chunk, epoch),
                target,
                new StampMap(),
                List.of(),
                digest,
                digest,
                times);
    }

    /**
     * Creates a transfer of exactly these contents. A source's value is accepted only if it has the
     * expected timestamp.
     */
    static FixTransfer exactly(
            ChunkGrant in,
            NodeId target,
            StampMap have,
            StampMap contents,
            List<Source> sources,
            RoundTimes times) {
        var transfer =
                new FixTransfer(
                        new RegisterRequest.Probe(in.chunk(), in.epoch()),
                        target,
                        have,
                        sources,
                        contents.digest(),
                        have.digest(),
                        times);
        contents.forEachDifference(have, in.whole(), transfer::need);
        return transfer;
    }

    /**
     * Creates a transfer of one source's current values. The source may be written during the
     * transfer.
     */
    public static FixTransfer fromLiveSource(
            ChunkGrant in, NodeId target, StampMap have, Source source, RoundTimes times) {
        var transfer =
                new FixTransfer(
                        new RegisterRequest.Probe(in.chunk(), in.epoch()),
                        target,
                        have,
                        List.of(source),
                        null,
                        have.digest(),
                        times);
        source.stamps().forEachDifference(have, in.whole(), transfer::need);
        return transfer;
    }

    private void need(StampRun stamp) {
        if (stamp.hole()) {
            needs.add(new Need(List.of(stamp), null));
            return;
        }
        var run = stamp.run();
        for (int at = run.first(); at < run.end(); at += STEP_SECTORS) {
            var part = SectorRun.between(at, Math.min(at + STEP_SECTORS, run.end()));
            addNeed(new StampRun(part, stamp.timestamp(), false));
        }
    }

    private void addNeed(StampRun stamp) {
        var source = sourceOf(stamp);
        var last = needs.peekLast();
        if (last != null
                && source != null
                && source.equals(last.source)
                && stamp.run().first() - last.span().end() <= GAP_SECTORS
                && stamp.run().end() - last.span().first() <= STEP_SECTORS) {
            last.wanted.add(stamp);
        } else if (source == null) {
            result = new Result.NoSource();
        } else {
            needs.add(new Need(new ArrayList<>(List.of(stamp)), source));
        }
    }

    private @Nullable NodeId sourceOf(StampRun stamp) {
        for (Source source : sources) {
            var there = source.stamps().within(stamp.run());
            if (there.size() == 1
                    && there.getFirst().run().equals(stamp.run())
                    && there.getFirst().timestamp().equals(stamp.timestamp())) {
                return source.node();
            }
        }
        return null;
    }

    /** The result, or null while the transfer goes on. */
    public @Nullable Result result() {
        return result;
    }

    /** Sends the first request. */
    public void start(long nowNs, RoundEffects<?> out) {
        advance(nowNs, out);
    }

    private void advance(long nowNs, RoundEffects<?> out) {
        // The steps have different sectors, so their order does not matter.
        while (result == null && !installing) {
            int steps = fetching.size() + staging.size();
            if (batchSectors >= STEP_SECTORS || batch.size() >= STEP_FIXES) {
                stage(nowNs, out);
            } else if (steps == 0 && needs.isEmpty()) {
                install(nowNs, out);
            } else if (steps >= STEPS_MAX || needs.isEmpty()) {
                return;
            } else {
                begin(needs.remove(), nowNs, out);
            }
        }
    }

    private void begin(Need need, long nowNs, RoundEffects<?> out) {
        if (need.source == null) {
            need.wanted.forEach(stamp -> fix(new ValueRun(stamp.run(), stamp.timestamp(), null)));
        } else {
            var fetch = new RegisterRequest.Fetch(chunk, epoch, need.span());
            fetching.put(fetch, need);
            requests.ask(need.source, fetch, nowNs, out);
        }
    }

    private void stage(long nowNs, RoundEffects<?> out) {
        var stage = new RegisterRequest.Stage(chunk, epoch, List.copyOf(batch));
        staging.add(new StagedStep(stage, List.copyOf(batchFetches)));
        batch.clear();
        batchFetches.clear();
        batchSectors = 0;
        requests.ask(target, stage, nowNs, out);
    }

    private void onStaged(RegisterRequest stage, RoundEffects<?> out) {
        for (var steps = staging.iterator(); steps.hasNext(); ) {
            StagedStep step = steps.next();
            if (step.stage.equals(stage)) {
                step.fetches.forEach(out::release);
                steps.remove();
            }
        }
    }

    /**
     * Returns whether the target has refused data for lack of space. The transfer keeps retrying.
     */
    public boolean isTargetFull() {
        return targetFull && result == null;
    }

    private void install(long nowNs, RoundEffects<?> out) {
        installing = true;
        Invariant.check(
                wanted == null || wanted.equals(digest), "what is installed is what was wanted");
        requests.ask(
                target,
                new RegisterRequest.Install(chunk, epoch, List.copyOf(batch), digest),
                nowNs,
                out);
    }

    private void fix(ValueRun value) {
        batch.add(value);
        batchSectors += value.isHole() ? 0 : value.run().count();
        for (StampRun old : have.within(value.run())) {
            digest = digest.xor(SectorHash.of(old.run(), old.timestamp()));
        }
        digest = digest.xor(SectorHash.of(value.run(), value.timestamp()));
    }

    /** Handles a reply, and returns whether it belonged to this transfer. */
    public boolean onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<?> out) {
        if (reply instanceof RegisterReply.Refused(Reason reason)
                && reason != Reason.DIGEST_MISMATCH
                && !(request instanceof RegisterRequest.Fetch)) {
            targetFull |= reason == Reason.NO_SPACE && from.equals(target);
            return onFailure(from, request, nowNs);
        }
        if (!requests.take(from, request)) {
            return false;
        }
        if (result != null) {
            return true;
        }
        switch (reply) {
            case RegisterReply.Values(var values) when fetching.containsKey(request) ->
                    onValues(from, request, values);
            case RegisterReply.Staged() when request instanceof RegisterRequest.Stage ->
                    onStaged(request, out);
            case RegisterReply.Applied(int delta) -> result = new Result.Applied(delta);
            case RegisterReply.Have(long sealed, var there) ->
                    result = new Result.Have(sealed, there);
            case RegisterReply.Stale(long promised) when promised >= epoch ->
                    result = new Result.Stale(promised);
            case RegisterReply.Refused(Reason reason) when reason == Reason.DIGEST_MISMATCH ->
                    result = new Result.Mismatch();
            default -> {
                if (request instanceof RegisterRequest.Fetch) {
                    dropSource(from);
                } else {
                    requests.ask(from, request, nowNs, out);
                }
            }
        }
        advance(nowNs, out);
        return true;
    }

    private void onValues(NodeId from, RegisterRequest fetch, List<ValueRun> values) {
        var need = fetching.get(fetch);
        Invariant.check(need != null, "values come for a FETCH");
        if (wanted != null && !need.wanted.stream().allMatch(stamp -> gives(values, stamp))) {
            dropSource(from);
            return;
        }
        fetching.remove(fetch);
        batchFetches.add(fetch);
        for (StampRun stamp : need.wanted) {
            take(values, stamp.run());
        }
    }

    private static boolean gives(List<ValueRun> values, StampRun stamp) {
        int sectors = 0;
        for (ValueRun value : values) {
            if (value.run().overlaps(stamp.run()) && value.timestamp().equals(stamp.timestamp())) {
                sectors += value.run().intersection(stamp.run()).count();
            }
        }
        return sectors == stamp.run().count();
    }

    /** Replaces the run with the source's values. Sectors that the source lacks are removed. */
    private void take(List<ValueRun> values, SectorRun run) {
        int at = run.first();
        for (ValueRun value : values) {
            if (value.run().overlaps(run)) {
                var part = value.within(run);
                if (part.run().first() > at) {
                    fix(
                            new ValueRun(
                                    SectorRun.between(at, part.run().first()),
                                    Timestamp.ZERO,
                                    null));
                }
                fix(part);
                at = part.run().end();
            }
        }
        if (at < run.end()) {
            fix(new ValueRun(SectorRun.between(at, run.end()), Timestamp.ZERO, null));
        }
    }

    /** Adds a source, unless this transfer has or had it. */
    void offer(Source source) {
        if (!dropped.contains(source.node())
                && sources.stream().noneMatch(s -> s.node().equals(source.node()))) {
            sources.add(source);
        }
    }

    /** Drops a source that cannot give the wanted values, and plans the fetches again. */
    private void dropSource(NodeId source) {
        dropped.add(source);
        sources.removeIf(s -> s.node().equals(source));
        var again = new ArrayList<StampRun>();
        for (var fetches = fetching.entrySet().iterator(); fetches.hasNext(); ) {
            var fetch = fetches.next();
            if (source.equals(fetch.getValue().source)) {
                var _ = requests.take(source, fetch.getKey());
                again.addAll(fetch.getValue().wanted);
                fetches.remove();
            }
        }
        needs.forEach(need -> again.addAll(need.wanted));
        needs.clear();
        again.sort(Comparator.comparingInt(stamp -> stamp.run().first()));
        again.forEach(this::need);
    }

    /**
     * Handles a request that will get no reply, and returns whether it belonged to this transfer.
     */
    public boolean onFailure(NodeId from, RegisterRequest request, long nowNs) {
        return requests.failed(from, request, nowNs);
    }

    /**
     * Resends the requests that are due. An unresponsive source is replaced if there is another.
     */
    public void onTick(long nowNs, RoundEffects<?> out) {
        if (result != null) {
            return;
        }
        for (NodeId unresponsive : requests.resend(nowNs, out)) {
            if (sources.size() > 1
                    && fetching.values().stream()
                            .anyMatch(need -> unresponsive.equals(need.source))) {
                dropSource(unresponsive);
            }
        }
        advance(nowNs, out);
    }

    /** When {@link #onTick} is due. */
    public long nextDeadlineNs() {
        return result == null ? requests.nextDeadlineNs() : Long.MAX_VALUE;
    }

    /** Returns the nodes whose replies are outstanding. */
    public List<NodeId> unresponsive() {
        return result == null ? requests.unresponsive() : List.of();
    }
}
