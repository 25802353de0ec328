package org.keelfs.client.quorum;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.TransferProgress;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkVersion;
import org.keelfs.register.QuorumLost;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.ReadPlan;
import org.keelfs.register.ReadRound;
import org.keelfs.register.StaleEpoch;
import org.keelfs.register.StampRun;
import org.keelfs.register.WholeChunk;
import org.keelfs.register.WriteOutcome;
import org.keelfs.register.WriteRound;
import org.keelfs.rpc.EventLoops;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.Layout;

/**
 * The data path's entry point to the storage nodes. It reads and writes encrypted sector runs of
 * replicated chunks using majority quorums, and hides layouts, epochs, capabilities, replicas and
 * retries from its callers. It keeps the table of the chunks that this mount has open, and closes
 * idle ones when there are too many.
 *
 * <p>Thread-safe. Only {@link #handOver} blocks. Futures complete on event loops. They fail with an
 * {@link FsException}, at the latest at the deadline of the operation.
 */
public final class ChunkIo implements AutoCloseable {
    /** Purpose of a lookup. */
    public enum Use {
        /** For reading. */
        READ,
        /** For writing an existing chunk. A frozen chunk is copied first. */
        CHANGE,
        /** For a clone: the chunk must be in an epoch without a writer, and no write in doubt. */
        FREEZE
    }

    /**
     * A chunk to look up.
     *
     * @param wrappedKey the key for a new chunk, or null if none should be created
     */
    public record ChunkLookup(
            InodeId inode, long chunkIndex, byte @Nullable [] wrappedKey, Use use) {
        /** For writing. Creates the chunk if need be. */
        public static ChunkLookup create(InodeId inode, long chunkIndex, byte[] wrappedKey) {
            return new ChunkLookup(inode, chunkIndex, wrappedKey, Use.CHANGE);
        }

        /** An existing chunk. */
        public static ChunkLookup of(InodeId inode, long chunkIndex, Use use) {
            return new ChunkLookup(inode, chunkIndex, null, use);
        }
    }

    /**
     * The result of a lookup.
     *
     * @param chunk null when the chunk has no replicas
     * @param pack the erasure-coded chunk (pack) that supplies the sectors that have no timestamp
     *     at the replicas, or 0 if those sectors read as zeros
     */
    public record LookupResult(@Nullable OpenChunk chunk, long pack) {
        /** A chunk with replicas, or none. */
        public LookupResult(@Nullable OpenChunk chunk) {
            this(chunk, chunk == null ? 0 : chunk.pack());
        }

        /** No such chunk. */
        public static final LookupResult ABSENT = new LookupResult(null);
    }

    private final LayoutSource layouts;
    private final RoundTicker ticker;
    private final NodeConnections nodes;
    private final QuorumConfig config;
    private final Executor workers;
    private final ChunkOpener opener;
    private final ChunkRepair repair;
    private final ChunkReader reader;

    /**
     * Maximum number of open chunks, each of which takes about 2.5 kB of heap. Above this limit
     * idle ones are closed. A closed chunk that was written needs a fresh epoch for its next use
     * under this lease, unless it is in {@link #closed}.
     */
    static final int OPEN_MAX = 16_384;

    /**
     * Maximum number of open chunks that cost only one call to reopen. Above this limit they are
     * closed quickly, before the garbage collector has promoted them to the old generation.
     */
    static final int CHEAP_OPEN_MAX = 1_024;

    /** Pause before asking again for the timestamps of sectors that are being written. */
    private static final long STAMPS_AGAIN_MS = 2;

    private static final long SWEEP_MS = 1_000;

    private static final long SHED_MS = 100;

    /** A node that takes longer than this is reported as the cause of a wait. */
    private static final long NOTABLE_NS = 300_000_000;

    /** A chunk used within this time stays open: an operation may be about to begin. */
    private static final long IDLE_NS = 2_000_000_000L;

    private static final long CHEAP_IDLE_NS = 100_000_000;

    /**
     * How long a hand-over waits for outstanding replies. A write completes at a majority, and the
     * other replicas reply a fraction of a millisecond later. Only then can the next user of the
     * chunk do without a seal.
     */
    private static final long LAST_ANSWERS_NS = 5_000_000;

    private static final long POLL_INTERVAL_NS = 50_000;

    private final ScheduledFuture<?> sweeping;
    private final ScheduledFuture<?> shedding;

    /** Sorted by file, so that forgetting a file touches only its own chunks. */
    private final ConcurrentNavigableMap<ChunkPosition, ChunkState> chunks =
            new ConcurrentSkipListMap<>();

    /**
     * Closed first chunks of files whose replicas are all up to date. This mount can continue in
     * their epochs, or hand them over with their leases. Otherwise the next user of each small file
     * would have to seal it. Guarded by its own monitor.
     */
    private final Map<InodeId, WholeChunk> closed = new HashMap<>();

    /** Creates the chunk table and starts its periodic tasks. */
    public ChunkIo(
            QuorumConfig config,
            LayoutSource layouts,
            NodeConnections nodes,
            ScheduledExecutorService timer,
            Executor workers) {
        this.config = config;
        this.layouts = layouts;
        this.nodes = nodes;
        this.workers = workers;
        this.ticker = new RoundTicker(timer);
        this.opener = new ChunkOpener(layouts, nodes, ticker, config, timer);
        this.repair = new ChunkRepair(config, nodes, opener);
        this.reader =
                new ChunkReader(config, nodes, opener, repair, timer, workers, this::isLeased);
        this.sweeping =
                timer.scheduleWithFixedDelay(
                        this::sweep, SWEEP_MS, SWEEP_MS, TimeUnit.MILLISECONDS);
        this.shedding =
                timer.scheduleWithFixedDelay(
                        nodes::shedBacklogs, SHED_MS, SHED_MS, TimeUnit.MILLISECONDS);
    }

    private void sweep() {
        workers.execute(this::bound);
        workers.execute(() -> spares().sweep(System.nanoTime()));
        workers.execute(() -> repair.sweep(openChunks()));
    }

    /** Returns the transfer progress of all connections of this mount. */
    public TransferProgress progress() {
        return layouts.progress();
    }

    /**
     * Returns a timestamp counter that is above this one and above all that the session has used. A
     * successor continues from it, because no timestamp may be used twice.
     */
    public long counterAbove(long used) {
        return opener.counters().nextAbove(used);
    }

    /** Rounds of this mount, for metrics. */
    public RoundStatistics rounds() {
        return opener.rounds();
    }

    /**
     * Gives up all epochs that this mount has or has requested, so that no further write begins in
     * them. Never waits.
     */
    public void yieldEpochs() {
        opener.shared().yields().incrementAndGet();
    }

    public SpareChunks spares() {
        return opener.spares();
    }

    /** The calls for packs. */
    public FragmentIo fragments() {
        return new FragmentIo(opener);
    }

    /**
     * Returns an empty table for the SHARED epochs of a file.
     *
     * @param newKey makes the wrapped key of a new chunk
     */
    public SharedChunks sharedChunks(InodeId file, Supplier<byte[]> newKey) {
        return new SharedChunks(opener, file, newKey, workers);
    }

    /**
     * Returns the reads and writes in the SHARED epochs of a file.
     *
     * @param chunks supplies the file's table before each attempt. It may wait, supply another
     *     table than before, or end the operation with an exception
     */
    public SharedIo shared(Supplier<SharedChunks> chunks) {
        return new SharedIo(opener, chunks);
    }

    private ChunkState state(ChunkLookup want) {
        synchronized (closed) {
            WholeChunk whole = want.chunkIndex == 0 ? closed.remove(want.inode) : null;
            ChunkState state =
                    chunks.computeIfAbsent(
                            new ChunkPosition(want.inode, want.chunkIndex),
                            position -> new ChunkState(position, whole, layouts.lease(want.inode)));
            state.wantedNs = System.nanoTime();
            return state;
        }
    }

    private boolean isLeased(OpenChunk chunk) {
        ChunkState state = chunks.get(chunk.position());
        return state != null && state.isLeased(chunk);
    }

    private void forgetClosed(InodeId inode, long fromIndex) {
        if (fromIndex == 0) {
            spares().forget(inode);
            synchronized (closed) {
                closed.remove(inode);
            }
        }
    }

    /** The chunks {@code [first, end)} of a file. */
    private NavigableMap<ChunkPosition, ChunkState> chunks(InodeId inode, long first, long end) {
        return chunks.subMap(new ChunkPosition(inode, first), new ChunkPosition(inode, end));
    }

    List<OpenChunk> openChunks() {
        return open(chunks);
    }

    private static List<OpenChunk> open(Map<ChunkPosition, ChunkState> states) {
        return states.values().stream().map(ChunkState::open).filter(Objects::nonNull).toList();
    }

    /**
     * Closes some idle chunks when too many are open. Chunks with a lagging replica are closed
     * last, because the metadata server then has to repair that replica, which takes longer.
     */
    private void bound() {
        List<OpenChunk> open = openChunks();
        long sinceNs = System.nanoTime() - IDLE_NS;
        if (chunks.size() - open.size() > OPEN_MAX) {
            synchronized (closed) {
                chunks.values().removeIf(state -> state.isUnused(sinceNs));
            }
        }
        var cheap = new ArrayList<OpenChunk>();
        var others = new ArrayList<OpenChunk>();
        var behind = new ArrayList<OpenChunk>();
        for (OpenChunk chunk : open) {
            if (chunk.index() == 0 && chunk.isWhole()) {
                cheap.add(chunk);
            } else {
                (chunk.hasReplicaBehind() ? behind : others).add(chunk);
            }
        }
        List<OpenChunk> left = closeAbove(CHEAP_OPEN_MAX, cheap, System.nanoTime() - CHEAP_IDLE_NS);
        left.addAll(others);
        left.addAll(behind);
        var _ = closeAbove(OPEN_MAX, left, sinceNs);
    }

    /**
     * Closes idle chunks in their order, until they are well below the limit. Returns the others.
     */
    private List<OpenChunk> closeAbove(int limit, List<OpenChunk> open, long sinceNs) {
        long weight = open.stream().mapToLong(OpenChunk::weight).sum();
        long surplus = weight > limit ? weight - limit + limit / 8 : 0;
        var left = new ArrayList<OpenChunk>();
        for (OpenChunk chunk : open) {
            if (surplus > 0 && chunk.isIdle(sinceNs) && tryClose(chunk)) {
                surplus -= chunk.weight();
            } else {
                left.add(chunk);
            }
        }
        return left;
    }

    /** Returns false when the chunk is in use, or is not the open one of its position. */
    boolean tryClose(OpenChunk chunk) {
        synchronized (closed) {
            ChunkState state = chunks.get(new ChunkPosition(chunk.inode(), chunk.index()));
            var whole = new ArrayList<WholeChunk>(1);
            boolean gone =
                    state != null
                            && chunk.equals(state.open())
                            && chunk.tryClose(whole::add)
                            && chunks.remove(state.position, state);
            if (gone && chunk.index() == 0 && !whole.isEmpty()) {
                closed.put(chunk.inode(), whole.getFirst());
            }
            return gone;
        }
    }

    /** Returns the result of a lookup if it is known locally, otherwise null. */
    public @Nullable LookupResult known(InodeId inode, long chunkIndex, Use use) {
        ChunkState state = chunks.get(new ChunkPosition(inode, chunkIndex));
        LookupResult known =
                state == null ? null : state.usable(false, use, layouts.mayRewrite(inode));
        return OpenChunk.ifExpired(known) == null ? known : null;
    }

    /**
     * Opens chunks, with a separate future for each so that none waits for the nodes of another.
     * Unknown chunks cost one call to the metadata server in total.
     */
    public List<CompletableFuture<LookupResult>> openEach(List<ChunkLookup> wants) {
        return opener.open(wants.stream().map(this::state).toList(), wants);
    }

    /**
     * Returns the step that opens a file's first chunk with a layout from the grant of its lease
     * (R13). Call this before the lease is requested, so that a later {@link #yieldEpochs} applies
     * to that layout. The step must run before the first use of the lease, and never waits.
     */
    public Consumer<Layout> expectLayout(InodeId inode) {
        long yields = opener.shared().yields().get();
        return layout -> opener.open(state(ChunkLookup.of(inode, 0, Use.READ)), layout, yields);
    }

    /** Why a chunk that is being opened is not open yet, or null. */
    public @Nullable String delay(InodeId inode, long chunkIndex) {
        return opener.delay(new ChunkPosition(inode, chunkIndex));
    }

    /** Returns all results of {@link #openEach} together, in the order of the lookups. */
    public CompletableFuture<List<LookupResult>> open(List<ChunkLookup> wants) {
        return Futures.all(openEach(wants));
    }

    /**
     * Returns the chunks from this index on, at most {@code limit} of them. A shorter page means
     * that there are no more. This takes one call to the metadata server, however large the holes
     * are.
     */
    public CompletableFuture<ChunkMapPage> find(InodeId inode, long fromIndex, int limit) {
        return opener.find(inode, fromIndex, limit);
    }

    /** Opens a chunk again because its epoch has ended. */
    private CompletableFuture<LookupResult> reopen(OpenChunk chunk) {
        return openEach(List.of(ChunkLookup.of(chunk.inode(), chunk.index(), Use.READ))).getFirst();
    }

    /**
     * Sends the operations that {@code begin} starts when it returns, in as few frames as possible.
     * Each frame costs a node a synced write. {@code begin} must not wait for these operations.
     */
    public void together(Runnable begin) {
        NodeLink.together(begin);
    }

    /** Whether this thread is an event loop, and so must not wait. */
    public static boolean isOnLoop() {
        return EventLoops.isCurrent();
    }

    /** For work that follows a reply. See {@link EventLoops#currentOr}. */
    public static Executor loopOr(Executor other) {
        return EventLoops.currentOr(other);
    }

    /** A new timestamp in the chunk's epoch. No timestamp is returned twice. */
    public Timestamp nextTimestamp(OpenChunk chunk) {
        return chunk.session().nextTimestamp();
    }

    /**
     * Stores a run at a majority. Sends the same bytes again until the deadline.
     *
     * @param payload stored sectors, or null to trim; takes over one count, also on failure
     * @param onDoubt is told, before the result, how many sectors more than the result says may
     *     have been allocated. A write that fails may have reached a node, which then does not
     *     count its repetition
     * @return change in allocated sectors; fails with {@link StaleChunkException} when the chunk's
     *     epoch has ended and the lease allows writing the bytes again under a new timestamp
     */
    public CompletableFuture<Integer> write(
            OpenChunk chunk,
            SectorRun run,
            Timestamp timestamp,
            @Nullable PayloadBuffer payload,
            IntConsumer onDoubt) {
        try {
            if (chunk.grant().mode() != ChunkGrant.Mode.WRITE || !chunk.onWriting(run)) {
                throw stale(chunk);
            }
            long deadlineNs = opener.deadlines().next();
            var round =
                    new WriteRound(
                            chunk.session(),
                            run,
                            timestamp,
                            payload,
                            opener.times(config.attemptMs()));
            var driver = new RoundDriver<>(chunk, round);

            return opener.rounds()
                    .timed(RoundStatistics.Kind.WRITE, driver.start())
                    .whenComplete(
                            (_, _) -> {
                                chunk.onWritten(run);
                                if (!round.isOutcomeExact()) {
                                    onDoubt.accept(run.count());
                                }
                                if (payload != null) {
                                    payload.release();
                                }
                            })
                    .thenApply(outcome -> delta(chunk, run, outcome, deadlineNs));
        } catch (RuntimeException e) {
            if (payload != null) {
                payload.release();
            }
            return CompletableFuture.failedFuture(e);
        }
    }

    private int delta(OpenChunk chunk, SectorRun run, WriteOutcome outcome, long deadlineNs) {
        return switch (outcome) {
            case WriteOutcome.Stored stored -> stored.allocatedDelta() - chunk.cover(run);
            case WriteOutcome.NoSpace(var full) ->
                    throw new FsException(
                            Errno.ENOSPC,
                            "no space for " + chunk.id() + " at " + nodes.describe(full));
            case StaleEpoch _ -> throw stale(chunk);
            case QuorumLost(var unresponsive) -> {
                String what =
                        "%s %s is not stored: no majority, %s"
                                .formatted(chunk.id(), run, nodes.whyNoMajority(unresponsive));
                nodes.warn(what);
                if (opener.waitsOn(chunk, deadlineNs)) {
                    // The seal of the next epoch waits for the nodes, and holds no send buffer.
                    chunk.endEpoch();
                    throw stale(chunk);
                }
                throw new FsException(Errno.EIO, what);
            }
        };
    }

    /** R6: the bytes may be written again only while the lease is held. */
    private RuntimeException stale(OpenChunk chunk) {
        return !chunk.isForgotten() && layouts.mayRewrite(chunk.inode())
                ? new StaleChunkException(chunk.id(), chunk.epoch())
                : new FsException(
                        Errno.EIO,
                        "epoch "
                                + chunk.epoch()
                                + " of "
                                + chunk.id()
                                + " has passed and the lease is gone");
    }

    /** Reads a run. Uses replicas in {@code avoid} only when no other replica can serve it. */
    public CompletableFuture<ReadValues> read(OpenChunk chunk, SectorRun run, List<NodeId> avoid) {
        return reader.read(chunk, run, avoid, this::reopen);
    }

    /**
     * Returns the chunk's version while the conditions of R13 hold, and otherwise null. Whatever
     * arrives between two calls that return the same version is of that version.
     */
    public @Nullable ChunkVersion version(OpenChunk chunk) {
        ChunkVersion version = chunk.version();
        return isLeased(chunk) ? version : null;
    }

    /**
     * Like {@link #stamps}, but asks one replica, and makes one short attempt. The result is null
     * if that fails.
     */
    public CompletableFuture<@Nullable List<StampRun>> tryStamps(OpenChunk chunk, SectorRun range) {
        ReadPlan plan;
        synchronized (chunk) {
            plan = chunk.session().sourcesOf(range);
        }
        if (!(plan instanceof ReadPlan.Ask(var parts)) || parts.size() != 1) {
            return CompletableFuture.completedFuture(null);
        }
        var round =
                ReadRound.ofLeasedStamps(
                        chunk.session(),
                        new ReadPlan.RunPart(
                                range,
                                nodes.order(parts.getFirst().sources(), (int) chunk.id().value())),
                        () -> isLeased(chunk),
                        opener.times(config.hedgeMs(), 2 * config.hedgeMs()));
        return new RoundDriver<>(chunk, round)
                .start()
                .<@Nullable List<StampRun>>handle(
                        (outcome, _) ->
                                outcome instanceof ReadOutcome.Written(var stamps) ? stamps : null);
    }

    /** The written runs with their timestamps, ascending, holes included. */
    public CompletableFuture<List<StampRun>> stamps(OpenChunk chunk, SectorRun range) {
        long deadlineNs = opener.deadlines().next();
        return stamps(chunk, range, deadlineNs);
    }

    private CompletableFuture<List<StampRun>> stamps(
            OpenChunk chunk, SectorRun range, long deadlineNs) {
        ReadPlan plan;
        synchronized (chunk) {
            plan = chunk.session().sourcesOf(range);
        }
        if (plan instanceof ReadPlan.Ask(var parts)) {
            // Each part comes from a replica that has all of it.
            return Futures.all(parts.stream().map(part -> stamps(chunk, part, deadlineNs)).toList())
                    .thenApply(stamps -> stamps.stream().flatMap(List::stream).toList());
        }
        if (chunk.stale() == 0 && chunk.needsFreshEpoch(List.of())) {
            chunk.endEpoch();
        }
        if (chunk.stale() != 0) {
            return stampsReopened(chunk, range, deadlineNs);
        }
        return stampsLater(chunk, range, deadlineNs);
    }

    private CompletableFuture<List<StampRun>> stamps(
            OpenChunk chunk, ReadPlan.RunPart part, long deadlineNs) {
        var round =
                ReadRound.ofStamps(
                        chunk.session(),
                        part.run(),
                        nodes.order(part.sources(), 0),
                        opener.times(config.hedgeMs()));
        return new RoundDriver<>(chunk, round)
                .start()
                .thenCompose(
                        outcome ->
                                switch (outcome) {
                                    case ReadOutcome.Written _ when chunk.isClosed() ->
                                            stampsReopened(chunk, part.run(), deadlineNs);
                                    case ReadOutcome.Written(var stamps) ->
                                            CompletableFuture.completedFuture(stamps);
                                    case StaleEpoch _ ->
                                            stampsReopened(chunk, part.run(), deadlineNs);
                                    case QuorumLost _ when opener.waitsOn(chunk, deadlineNs) ->
                                            stampsLater(chunk, part.run(), deadlineNs);
                                    case QuorumLost(var unresponsive) ->
                                            noStamps(chunk, nodes.whyNoMajority(unresponsive));
                                    case ReadOutcome.NoSource _
                                            when opener.isAttemptOver(deadlineNs) ->
                                            noStamps(chunk, "no replica can read it");
                                    default -> stampsLater(chunk, part.run(), deadlineNs);
                                });
    }

    /**
     * Retries a timestamp query after a short delay, because a write in flight is treated as missed
     * by all replicas until they reply.
     */
    private CompletableFuture<List<StampRun>> stampsLater(
            OpenChunk chunk, SectorRun range, long deadlineNs) {
        if (opener.deadlines().isOver(deadlineNs)) {
            return noStamps(chunk, "no replica has all of it");
        }
        var later =
                CompletableFuture.delayedExecutor(STAMPS_AGAIN_MS, TimeUnit.MILLISECONDS, workers);
        return CompletableFuture.runAsync(() -> {}, later)
                .thenCompose(_ -> stamps(chunk, range, deadlineNs));
    }

    private static CompletableFuture<List<StampRun>> noStamps(OpenChunk chunk, String why) {
        return CompletableFuture.failedFuture(
                new FsException(Errno.EIO, "map of " + chunk.id() + ": " + why));
    }

    private CompletableFuture<List<StampRun>> stampsReopened(
            OpenChunk chunk, SectorRun range, long deadlineNs) {
        return reopen(chunk)
                .thenApply(chunk::requireSamePack)
                .thenCompose(
                        opened ->
                                opened.chunk() == null
                                        ? CompletableFuture.completedFuture(List.of())
                                        : stamps(opened.chunk(), range, deadlineNs));
    }

    /**
     * Repairs replicas that returned bytes with a wrong tag. {@code values} has the correct bytes
     * with the same timestamps, from another replica. Runs in the background, but uses the values
     * only during the call.
     */
    public void repairSectors(OpenChunk chunk, ReadValues values, List<NodeId> bad) {
        repair.repairSectors(chunk, values, bad);
    }

    /**
     * Records that the position no longer has this pack, so that its next use asks the metadata
     * server again.
     */
    public void forgetPack(ChunkPosition at, long pack) {
        Optional.ofNullable(chunks.get(at)).ifPresent(state -> state.forgetPack(pack));
    }

    /**
     * The chunks {@code [first, end)} were dropped. Their next use asks the metadata server again.
     */
    public void forgetChunks(InodeId inode, long first, long end) {
        chunks(inode, first, end).clear();
        forgetClosed(inode, first);
    }

    /** The inode's lease is gone. Forgets its layouts and epochs. */
    public void forget(InodeId inode) {
        for (ChunkState chunk : chunks(inode, 0, Long.MAX_VALUE).values()) {
            chunks.remove(chunk.position, chunk);
            chunk.forget();
        }
        forgetClosed(inode, 0);
    }

    /**
     * Returns the file's chunks whose replicas are all up to date (R4), for use when no write will
     * follow. Waits a few milliseconds for the last replies.
     */
    public List<WholeChunk> handOver(InodeId inode) {
        var whole = new ArrayList<WholeChunk>();
        synchronized (closed) {
            Optional.ofNullable(closed.get(inode)).ifPresent(whole::add);
        }
        long untilNs = System.nanoTime() + LAST_ANSWERS_NS;
        for (OpenChunk chunk : open(chunks(inode, 0, Long.MAX_VALUE))) {
            while (chunk.awaitsAnswer() && System.nanoTime() - untilNs < 0) {
                LockSupport.parkNanos(POLL_INTERVAL_NS);
            }
            synchronized (chunk) {
                WholeChunk given = chunk.session().handOver();
                if (given != null && whole.size() < MessageLimits.HAND_OVERS_MAX) {
                    whole.add(given);
                }
            }
        }
        return whole;
    }

    /** Whether a write of this inode ended without a majority and was not repeated successfully. */
    public boolean isInDoubt(InodeId inode) {
        for (OpenChunk chunk : open(chunks(inode, 0, Long.MAX_VALUE))) {
            synchronized (chunk) {
                if (chunk.session().inDoubt()) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Describes the nodes for which operations on a file are waiting. The text is empty if there
     * are none.
     *
     * @param inode the file, or null for any file
     */
    public String awaitedNodes(@Nullable InodeId inode) {
        return nodes.describe(ticker.awaited(inode, NOTABLE_NS));
    }

    /**
     * Describes why a chunk of a file cannot be opened yet, or returns null if no chunk is waiting.
     *
     * @param inode the file, or null for any file
     */
    public @Nullable String layoutDelay(@Nullable InodeId inode) {
        return opener.anyDelay(inode) instanceof String why ? "a chunk: " + why : null;
    }

    @Override
    public void close() {
        sweeping.cancel(false);
        shedding.cancel(false);
        spares().giveBackAll();
        ticker.close();
        nodes.close();
    }
}
