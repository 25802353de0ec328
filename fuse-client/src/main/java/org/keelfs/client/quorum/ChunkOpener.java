package org.keelfs.client.quorum;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.CopySeal;
import org.keelfs.register.CounterSource;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.register.QuorumLost;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.StaleEpoch;
import org.keelfs.register.WholeChunk;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens chunks so that they can be read or written. This takes three steps: get the layout from the
 * metadata server, seal the chunk if this session is the sealer (R3), and report the chunk as OPEN
 * (R1). Sealing settles the chunk's contents at a majority of replicas at the start of an epoch.
 * This class also renews the capabilities of open chunks. Thread-safe; never blocks.
 */
final class ChunkOpener {
    private static final Logger LOG = LoggerFactory.getLogger(ChunkOpener.class);

    /** First pause while another session seals. A seal takes a few round trips. */
    private static final long WAIT_MS = 20;

    private static final long WAIT_MAX_MS = 500;

    private static final long RESERVED_COUNTERS = 1 << 16;

    private final OpenChunk.Shared shared;
    private final LayoutSource layouts;
    private final QuorumConfig config;
    private final Deadlines deadlines;
    private final ScheduledExecutorService timer;
    private final CounterSource counters =
            new CounterSource() {
                private long bound;

                @Override
                public synchronized long nextAbove(long seen) {
                    long counter = super.nextAbove(seen);
                    if (counter > bound) {
                        bound = counter + RESERVED_COUNTERS;
                        layouts.reserveCounters(bound);
                    }
                    return counter;
                }
            };
    private final RoundStatistics rounds = new RoundStatistics();
    private final SpareChunks spares;
    private final Map<OpenChunk, CompletableFuture<?>> renewing = new ConcurrentHashMap<>();

    /**
     * The reason for the latest retry of each opening in progress. An entry is removed when the
     * opening finishes.
     */
    private final Map<ChunkPosition, String> delays = new ConcurrentHashMap<>();

    private final BegunSeals sealsBegun = new BegunSeals();

    /**
     * One chunk that is being opened.
     *
     * @param offeredKey the key for a new chunk, or null if none should be created
     */
    private record Opening(
            ChunkState state,
            ChunkIo.Use use,
            byte @Nullable [] offeredKey,
            CompletableFuture<LookupResult> result,
            long deadlineNs) {}

    ChunkOpener(
            LayoutSource layouts,
            NodeConnections nodes,
            RoundTicker ticker,
            QuorumConfig config,
            ScheduledExecutorService timer) {
        this.layouts = layouts;
        this.config = config;
        this.deadlines = new Deadlines(config.operationTimeoutMs(), layouts.progress());
        this.timer = timer;
        this.shared =
                new OpenChunk.Shared(
                        layouts, nodes, ticker, config, this::renewInBackground, new AtomicLong());
        this.spares = new SpareChunks(layouts, shared.yields());
    }

    OpenChunk.Shared shared() {
        return shared;
    }

    SpareChunks spares() {
        return spares;
    }

    CounterSource counters() {
        return counters;
    }

    Deadlines deadlines() {
        return deadlines;
    }

    RoundStatistics rounds() {
        return rounds;
    }

    @Nullable String delay(ChunkPosition position) {
        return delays.get(position);
    }

    /** See {@link ChunkIo#layoutDelay}. */
    @Nullable String anyDelay(@Nullable InodeId inode) {
        return delays.entrySet().stream()
                .filter(entry -> inode == null || inode.equals(entry.getKey().inode()))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse(null);
    }

    RoundTimes times(long attemptMs) {
        return times(attemptMs, deadlines.ofAttempts().timeoutMs());
    }

    /**
     * Returns whether an operation keeps trying after a round without a majority. It waits for
     * unresponsive nodes, but not for nodes that refuse.
     */
    boolean waitsOn(OpenChunk chunk, long deadlineNs) {
        boolean paused =
                deadlines.progress().sincePauseNs() / 1_000_000
                        < deadlines.ofAttempts().timeoutMs();
        return !deadlines.isOver(deadlineNs)
                && !chunk.isForgotten()
                && !layouts.isRefused()
                && (paused || chunk.unanswering().anyMatch(shared.nodes()::mayReturn));
    }

    /**
     * Returns whether the operation with this deadline has run for the duration of one attempt. An
     * operation does not wait longer than that for damage to be repaired.
     */
    boolean isAttemptOver(long deadlineNs) {
        Deadlines attempts = deadlines.ofAttempts();
        return attempts.isOver(
                deadlineNs - (deadlines.timeoutMs() - attempts.timeoutMs()) * 1_000_000);
    }

    RoundTimes times(long attemptMs, long timeoutMs) {
        long nowNs = System.nanoTime();
        return new RoundTimes(attemptMs * 1_000_000, nowNs + timeoutMs * 1_000_000);
    }

    /**
     * Opens all chunks that are not open. One call gets the layouts of those that no other caller
     * is opening.
     */
    List<CompletableFuture<LookupResult>> open(
            List<ChunkState> states, List<ChunkIo.ChunkLookup> wants) {
        var results = new ArrayList<CompletableFuture<LookupResult>>();
        var asked = new ArrayList<Opening>();
        for (int i = 0; i < states.size(); i++) {
            results.add(join(states.get(i), wants.get(i), asked));
        }
        if (!asked.isEmpty()) {
            ask(asked, 0);
        }
        return results;
    }

    /** Opens a chunk with a layout that came with a lease, unless it is open or being opened. */
    void open(ChunkState state, Layout layout, long yields) {
        var mine = new CompletableFuture<LookupResult>();
        if (state.open() == null && state.join(false, ChunkIo.Use.READ, mine) == null) {
            var opening = new Opening(state, ChunkIo.Use.READ, null, mine, deadlines.next());
            guard(
                    opening,
                    CompletableFuture.runAsync(
                            () -> onLayout(opening, layout, yields), Runnable::run));
        }
    }

    private CompletableFuture<LookupResult> join(
            ChunkState state, ChunkIo.ChunkLookup want, List<Opening> asked) {
        byte[] key = want.wrappedKey();
        boolean create = key != null;
        LookupResult known =
                state.usable(create, want.use(), layouts.mayRewrite(state.position.inode()));
        if (known != null) {
            OpenChunk expired = OpenChunk.ifExpired(known);
            return expired == null
                    ? CompletableFuture.completedFuture(known)
                    : renew(expired).handle((_, _) -> known);
        }
        var mine = new CompletableFuture<LookupResult>();
        var others = state.join(create, want.use(), mine);
        if (others != null) {
            // A reader that joined a writer's opening retries after ENOSPC, because it needs no
            // space itself.
            return others.exceptionallyCompose(
                    thrown ->
                            want.use() == ChunkIo.Use.READ
                                            && Futures.cause(thrown) instanceof FsException e
                                            && e.errno() == Errno.ENOSPC
                                    ? open(List.of(state), List.of(want)).getFirst()
                                    : others);
        }
        var opening = new Opening(state, want.use(), key, mine, deadlines.next());
        var spare = want.chunkIndex() == 0 ? spares.take(want.inode(), create) : null;
        if (spare == null) {
            asked.add(opening);
        } else {
            guard(
                    opening,
                    spare.thenAccept(
                            taken ->
                                    taken.ifPresentOrElse(
                                            chunk -> onSpare(opening, chunk),
                                            () -> ask(List.of(opening), 0))));
        }
        return mine;
    }

    private void onSpare(Opening opening, SpareChunks.Spare spare) {
        var withKey =
                new Opening(
                        opening.state,
                        opening.use,
                        spare.key().toByteArray(),
                        opening.result,
                        opening.deadlineNs);
        onChunk(withKey, spare.layout().join(), spare.yields());
    }

    /**
     * Requests the layouts for these openings, in batches.
     *
     * @param ended an epoch that cannot be used any more, or 0. The server allocates a fresh epoch
     *     only if this one is still current, because another session may already be using the next
     */
    private void ask(List<Opening> openings, long ended) {
        for (int from = 0; from < openings.size(); from += MessageLimits.LAYOUTS_MAX) {
            int end = Math.min(openings.size(), from + MessageLimits.LAYOUTS_MAX);
            askTogether(openings.subList(from, end), ended);
        }
    }

    private void askTogether(List<Opening> openings, long ended) {
        List<LayoutWant> wants = openings.stream().map(o -> want(o, ended)).toList();
        long yields = shared.yields().get();
        CompletableFuture<List<Layout>> answers = layouts.layouts(wants);
        for (int i = 0; i < openings.size(); i++) {
            int index = i;
            Opening opening = openings.get(i);
            guard(opening, answers.thenAccept(all -> onLayout(opening, all.get(index), yields)));
        }
    }

    /**
     * Fails the opening if a step throws, so that callers get a result even in the case of a bug.
     */
    private static void guard(Opening opening, CompletableFuture<?> step) {
        var _ =
                step.exceptionally(
                        thrown -> {
                            fail(opening, thrown);
                            return null;
                        });
    }

    private LayoutWant want(Opening opening, long ended) {
        var want =
                LayoutWant.newBuilder()
                        .setInode(opening.state.position.inode().value())
                        .setChunkIndex(opening.state.position.index())
                        .setWrite(opening.offeredKey != null)
                        .setChange(opening.use == ChunkIo.Use.CHANGE)
                        .setFreeze(opening.use == ChunkIo.Use.FREEZE)
                        .setKnownEpoch(ended != 0 ? ended : opening.state.closedEpoch())
                        .setNewEpoch(ended != 0);
        if (opening.offeredKey != null) {
            want.setWrappedKey(ByteString.copyFrom(opening.offeredKey));
        }
        return want.build();
    }

    private void onLayout(Opening opening, Layout layout, long yields) {
        if (layout.getErrno() == Errno.EAGAIN.number()) {
            again(opening, "another session seals it, or too few nodes are alive", 0);
        } else if (layout.getErrno() == Errno.ENOLCK.number() && isLeased(opening)) {
            // Ask again. Either the first caller asked under an earlier lease and other callers
            // joined under the current one, or the server has just created the file and grants the
            // lease with its reply.
            again(opening, "the lease came after it was asked for", 0, 0);
        } else if (layout.getErrno() != 0) {
            String advice = layout.getErrno() == Errno.EIO.number() ? "; see `keelfs fsck`" : "";
            fail(opening, refused(layout, "no layout of " + opening.state.position + advice));
        } else if (layout.getPacked() && opening.use == ChunkIo.Use.CHANGE) {
            fail(
                    opening,
                    new FsException(
                            Errno.EIO,
                            opening.state.position + " is packed, and may not be written"));
        } else if (layout.getPacked()) {
            opening.state.answered(opening.result, new LookupResult(null, layout.getPack()));
        } else if (layout.getAbsent()) {
            opening.state.opened(opening.result, null);
        } else {
            onChunk(opening, layout, yields);
        }
    }

    private boolean isLeased(Opening opening) {
        return layouts.isLeased(opening.state.position.inode(), opening.offeredKey != null);
    }

    /**
     * Converts the error of a layout to an exception. ENOLCK, which means that the request's lease
     * is gone, becomes EIO.
     */
    private static FsException refused(Layout layout, String message) {
        boolean unleased = layout.getErrno() == Errno.ENOLCK.number();
        return new FsException(unleased ? Errno.EIO : Errno.of(layout.getErrno()), message);
    }

    /** See {@link ChunkIo#find}. */
    CompletableFuture<ChunkMapPage> find(InodeId inode, long fromIndex, int limit) {
        var want =
                LayoutWant.newBuilder()
                        .setInode(inode.value())
                        .setChunkIndex(fromIndex)
                        .setFind(limit)
                        .build();
        return layouts.layouts(List.of(want))
                .thenApply(
                        answers -> {
                            Layout answer = answers.getFirst();
                            if (answer.getErrno() != 0) {
                                throw refused(answer, "no map of " + inode);
                            }
                            return new ChunkMapPage(
                                    answer.getFoundList(),
                                    HexFormat.of().formatHex(answer.getFoundDigest().toByteArray()),
                                    answer.getPack() != 0);
                        });
    }

    private void onChunk(Opening opening, Layout layout, long yields) {
        layout.getReplicasList().forEach(shared.nodes()::learn);
        OpenChunk known = opening.state.open();
        // The server decides the mode, because the lease may have become WRITE while the reply was
        // in flight.
        ChunkGrant grant =
                grant(layout, layout.getWritable() ? ChunkGrant.Mode.WRITE : ChunkGrant.Mode.READ);
        if (known != null && known.grant().equals(grant) && known.stale() == 0) {
            known.renew(layout);
            opening.state.opened(opening.result, known);
            return;
        }
        if (known != null
                && known.id().equals(grant.chunk())
                && Long.compareUnsigned(grant.epoch(), known.stale()) < 0) {
            again(opening, "a newer epoch than the layout's is promised", grant.epoch());
            return;
        }
        var chunk = new OpenChunk(shared, layout, grant, yields);
        WholeChunk closed = opening.state.takeClosed(grant);
        WholeChunk before = layout.hasBefore() ? RegisterCodec.decode(layout.getBefore()) : closed;
        if (isCreatedHere(opening, layout)) {
            chunk.open(ChunkSession.created(grant, counters));
            opening.state.opened(opening.result, chunk);
        } else if (!layout.getOpen()) {
            seal(opening, chunk, layout);
        } else if (grant.mode() == ChunkGrant.Mode.WRITE && before == null) {
            // A writer must know everything that was written in its epoch. This session has lost
            // that knowledge. No other session is in the way, so a pause would not help.
            again(opening, "this session lost what it knew of the epoch", grant.epoch(), 0);
        } else {
            if (grant.mode() == ChunkGrant.Mode.READ) {
                Digest digest =
                        layout.hasHint() ? RegisterCodec.decode(layout.getHint()).digest() : null;
                before = WholeChunk.forReaders(grant.chunk(), grant.epoch(), digest);
            }
            chunk.open(ChunkSession.joined(grant, counters, before));
            opening.state.opened(opening.result, chunk);
        }
    }

    /**
     * Returns whether this call created the chunk. The offered key is random, so no other chunk can
     * have it.
     */
    private static boolean isCreatedHere(Opening opening, Layout layout) {
        return opening.offeredKey != null
                && layout.getPack() == 0
                && layout.getCreatedEpoch() == layout.getEpoch()
                && layout.getWrappedKey().equals(ByteString.copyFrom(opening.offeredKey));
    }

    ChunkGrant grant(Layout layout, ChunkGrant.Mode mode) {
        var nodes = new ArrayList<NodeId>();
        for (Replica replica : layout.getReplicasList()) {
            nodes.add(new NodeId(replica.getNode()));
        }

        return new ChunkGrant(
                new ChunkId(layout.getChunk()),
                layout.getEpoch(),
                new ReplicaSet(nodes),
                new SectorRun(0, config.chunkSectors()),
                mode,
                new SessionId(layouts.session()));
    }

    private void seal(Opening opening, OpenChunk chunk, Layout layout) {
        if (!sealsBegun.tryBegin(chunk.id(), chunk.epoch())) {
            again(opening, "a seal in this epoch did not come to an end", chunk.epoch());
            return;
        }
        guard(opening, seal(chunk, layout).thenAccept(outcome -> onSeal(opening, chunk, outcome)));
    }

    /** Runs the seal that a layout asks for. */
    CompletableFuture<SealOutcome> seal(OpenChunk chunk, Layout layout) {
        Hint hint = layout.hasHint() ? RegisterCodec.decode(layout.getHint()) : null;
        var plan =
                new SealPlan(chunk.grant(), chunk.grant().set(), hint, times(config.attemptMs()));
        SealRound round = layout.getCopy() ? new CopySeal(plan) : new SealRound(plan);
        var driver = new RoundDriver<>(chunk, round);
        return rounds.timed(RoundStatistics.Kind.SEAL, driver.start())
                .whenComplete((_, _) -> driver.release());
    }

    private void onSeal(Opening opening, OpenChunk chunk, SealOutcome outcome) {
        switch (outcome) {
            case SealOutcome.Sealed opened -> {
                // A majority is sealed, so the chunk is OPEN (R1). Only this session knows that,
                // and other mounts wait for the report. Without a report the server allocates
                // another epoch (R3).
                chunk.open(ChunkSession.opened(chunk.grant(), opened, counters));
                var reported = report(chunk);
                if (opening.use == ChunkIo.Use.FREEZE) {
                    // The server clones only what it knows to be OPEN.
                    var _ = reported.thenAccept(well -> onReported(opening, chunk, well));
                } else {
                    opening.state.opened(opening.result, chunk);
                }
            }
            case SealOutcome.SealedByAnother _ ->
                    again(opening, "its sealer state is lost", chunk.epoch());
            case StaleEpoch(long promised) ->
                    again(opening, "epoch " + promised + " is promised", chunk.epoch());
            case QuorumLost(var unresponsive) when waitsOn(chunk, opening.deadlineNs) ->
                    again(opening, shared.nodes().whyNoMajority(unresponsive), chunk.epoch());
            case QuorumLost(var unresponsive) -> {
                String why = shared.nodes().whyNoMajority(unresponsive);
                LOG.warn("{} cannot be opened: no majority; {}", chunk.id(), why);
                fail(opening, new FsException(Errno.EIO, chunk.id() + " has no majority; " + why));
            }
        }
    }

    private void onReported(Opening opening, OpenChunk chunk, boolean accepted) {
        if (accepted) {
            opening.state.opened(opening.result, chunk);
        } else {
            again(opening, "its epoch went by while it was sealed", 0);
        }
    }

    /**
     * Reports the chunk to the server. Returns whether the epoch is still current. Never completes
     * exceptionally.
     */
    CompletableFuture<Boolean> report(OpenChunk chunk) {
        return layouts.sealed(chunk.id(), chunk.epoch())
                .handle(
                        (accepted, thrown) -> {
                            if (accepted == null) {
                                LOG.warn(
                                        "the metadata server does not know that {} is OPEN in {}: {}",
                                        chunk.id(),
                                        chunk.epoch(),
                                        String.valueOf(thrown));
                            } else if (accepted) {
                                sealsBegun.onAccepted(chunk.id(), chunk.epoch());
                            } else {
                                // The epoch ended during the seal.
                                chunk.endEpoch();
                            }
                            return Boolean.TRUE.equals(accepted);
                        });
    }

    private void again(Opening opening, String why, long ended) {
        again(opening, why, ended, WAIT_MS);
    }

    private void again(Opening opening, String why, long ended, long pauseMinMs) {
        LOG.debug("the layout of {} is requested again: {}", opening.state.position, why);
        if (deadlines.isOver(opening.deadlineNs)) {
            fail(opening, new FsException(Errno.EIO, opening.state.position + ": " + why));
            return;
        }
        ChunkPosition position = opening.state.position;
        if (delays.put(position, why) == null) {
            var _ = opening.result.whenComplete((_, _) -> delays.remove(position));
        }
        // Pause for a quarter of the time elapsed so far, so that a long wait costs few calls.
        long leftMs = (opening.deadlineNs - System.nanoTime()) / 1_000_000;
        long pauseMs =
                Math.clamp((config.operationTimeoutMs() - leftMs) / 4, pauseMinMs, WAIT_MAX_MS);
        var _ = timer.schedule(() -> ask(List.of(opening), ended), pauseMs, TimeUnit.MILLISECONDS);
    }

    private static void fail(Opening opening, Throwable thrown) {
        Throwable cause = Futures.cause(thrown);
        if (cause instanceof FsException failure) {
            opening.state.failed(opening.result, failure);
            return;
        }
        LOG.error("opening {} failed: a bug", opening.state.position, cause);
        String what = "opening " + opening.state.position + ": " + cause;
        opening.state.failed(opening.result, new FsException(Errno.EIO, what, cause));
    }

    private void renewInBackground(OpenChunk chunk) {
        var _ = renew(chunk);
    }

    /** Gets fresh capabilities for the same epoch. One call at a time. */
    private CompletableFuture<?> renew(OpenChunk chunk) {
        var mine = new CompletableFuture<Void>();
        CompletableFuture<?> others = renewing.putIfAbsent(chunk, mine);
        if (others != null) {
            return others;
        }
        var want =
                LayoutWant.newBuilder()
                        .setInode(chunk.inode().value())
                        .setChunkIndex(chunk.index())
                        .setWrite(chunk.grant().mode() == ChunkGrant.Mode.WRITE)
                        .setKnownEpoch(chunk.epoch())
                        .build();
        var _ =
                layouts.layouts(List.of(want))
                        .whenComplete(
                                (answers, thrown) -> {
                                    renewing.remove(chunk);
                                    if (answers != null) {
                                        onRenewed(chunk, answers.getFirst());
                                    } else {
                                        LOG.warn(
                                                "no fresh capabilities for {}: {}",
                                                chunk.id(),
                                                String.valueOf(thrown));
                                    }
                                })
                        .whenComplete((_, _) -> mine.complete(null));
        return mine;
    }

    private void onRenewed(OpenChunk chunk, Layout layout) {
        boolean same =
                layout.getErrno() == 0
                        && !layout.getAbsent()
                        && layout.getChunk() == chunk.id().value()
                        && layout.getEpoch() == chunk.epoch();
        if (same) {
            layout.getReplicasList().forEach(shared.nodes()::learn);
            chunk.renew(layout);
            return;
        }
        if (layout.getErrno() == 0 && layout.getEpoch() != chunk.epoch()) {
            chunk.onLaterEpoch(layout.getPacked() ? chunk.epoch() + 1 : layout.getEpoch());
        }
    }
}
