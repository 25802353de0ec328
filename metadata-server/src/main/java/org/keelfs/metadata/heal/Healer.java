package org.keelfs.metadata.heal;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.nodes.ReplicaCensus;
import org.keelfs.metadata.placement.FamilyMoves;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.metadata.transaction.PutNodeTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.namespace.Restores;
import org.keelfs.schema.ChunkRow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restores redundancy by moving replicas to other nodes (R9): away from lost and draining nodes,
 * and wherever two replicas of a chunk needlessly share a rack or a host. The target node first
 * copies the chunk from the other replicas while applications keep using it. Only then is the
 * replica set changed, during which requests for the chunk wait for a few round trips. The old
 * replica keeps its vote until the new set is committed. Confined to the service's executor.
 */
public final class Healer {
    private static final Logger LOG = LoggerFactory.getLogger(Healer.class);

    /** Maximum chunks that one batch re-examines in order to start their moves. */
    private static final int TRIES = 64;

    /**
     * Maximum large moves started in one batch. Moves that start together end together, and their
     * seals would delay other calls.
     */
    private static final int LARGE_TRIES = 12;

    /** Chunks whose spare replicas are known. Those of others stay until the next report. */
    private static final int SPARES_MAX = 1_024;

    private static final long NO_LIMIT = Long.MAX_VALUE;

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final NodeTable nodes;
    private final ReplicaCensus census;
    private final long afterMs;
    private final MoveDriver driver;
    private final PackHealer packs;
    private final LostRanges lostRanges = new LostRanges();
    private final FamilyMoves families = new FamilyMoves();
    private final HealingProgress progress = new HealingProgress();

    private final MoveWindow moving;
    private final Resizes resizes;
    private final ClassMoves classMoves;

    /**
     * Limit on operations that are running or waiting for a retry. Beyond it, nodes cannot request
     * more repairs.
     */
    private static final int ORDERS_MAX = 50_000;

    /** Nodes outside of a chunk's set that may have sectors which a member has lost. */
    private final Map<ChunkId, Set<NodeId>> spares = new LinkedHashMap<>();

    private Set<NodeId> leaving = Set.of();
    private Set<NodeId> living = Set.of();
    private Map<NodeId, DiskClass> targets = Map.of();
    private HealingRound round = new HealingRound();
    private long dueNs;
    private long reviewNs;
    private String neededBefore = "";
    private long bytesPerSecond;

    /**
     * @param afterMs how long a node must be unreachable before it is considered lost
     */
    public Healer(
            ServiceContext context,
            NodeTable nodes,
            ReplicaCensus census,
            NodeLinks links,
            Layouts layouts,
            CapabilityIssuer issuer,
            Epochs epochs,
            long afterMs) {
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.nodes = nodes;
        this.census = census;
        this.afterMs = afterMs;
        this.moving = new MoveWindow(epochs::last);
        this.resizes =
                new Resizes(context, nodes, chunk -> moving.contains(chunk) || moving.waits(chunk));
        this.driver =
                new MoveDriver(log, executor, clock, nodes, links, layouts, issuer, lostRanges);
        this.dueNs = clock.nanoTime();
        this.reviewNs = dueNs;

        // The callback starts a round over the chunks, because only such a round ends the progress
        // and removes replaced stores.
        this.packs =
                new PackHealer(
                        context,
                        nodes,
                        census,
                        links,
                        issuer,
                        epochs,
                        progress,
                        () -> dueNs = clock.nanoTime());
        this.classMoves =
                new ClassMoves(
                        context,
                        nodes,
                        packs,
                        chunk -> moving.contains(chunk) || moving.waits(chunk),
                        () -> dueNs = clock.nanoTime());
        nodes.placement().useClasses(classMoves.areUsed());
    }

    /**
     * Whether a replica outside of the set must stay: the chunk is on its way there, or a member
     * may have lost sectors that this replica still has.
     */
    public boolean needs(ChunkRow row, NodeId holder) {
        boolean lost = nodes.haveLostPartOf(row.id(), row.replicas());
        if (lost && spares.size() < SPARES_MAX) {
            if (spares.computeIfAbsent(row.id(), _ -> new LinkedHashSet<>()).add(holder)) {
                lostRanges.endPauses();
            }
        }
        return needsSpare(row);
    }

    /**
     * Whether the chunk's spare replicas must be kept. This is also true until each member has
     * reported its unreadable sectors since its start.
     */
    private boolean needsSpare(ChunkRow row) {
        return moving.contains(row.id())
                || !nodes.haveReported(row.replicas())
                || nodes.haveLostPartOf(row.id(), row.replicas());
    }

    /** Requests the deletion of spare replicas once the members have all sectors again. */
    private void dropSpares() {
        for (ChunkId chunk : List.copyOf(spares.keySet())) {
            ChunkRow row = log.read(tables -> tables.chunk(chunk));
            if (row == null || !needsSpare(row)) {
                Set<NodeId> holders = spares.remove(chunk);
                if (row != null && holders != null) {
                    driver.giveAway(row, holders);
                }
            }
        }
    }

    /** The healer for erasure-coded chunks (packs). */
    public PackHealer packs() {
        return packs;
    }

    /** The changes of the number of replicas. */
    public Resizes resizes() {
        return resizes;
    }

    /** The moves to other disk classes. */
    public ClassMoves classMoves() {
        return classMoves;
    }

    /** Sectors without a good copy. */
    public LostRanges lostRanges() {
        return lostRanges;
    }

    /** Asks again about lost sectors that may have been written, deleted or moved since. */
    private void reviewLostRanges(long nowNs) {
        if (nowNs - reviewNs < 0) {
            return;
        }
        reviewNs = nowNs + MoveWindow.RETRY_NS;
        int asked = 0;
        for (LostRanges.LostPart part : lostRanges.all()) {
            var holder = new ReplicaSet(List.of(part.node()));
            boolean reported =
                    nodes.haveLostPartOf(part.chunk(), holder) && nodes.isAlive(part.node(), nowNs);
            if (asked < TRIES && !(reported && lostRanges.pauses(part.chunk(), nowNs))) {
                ChunkRow row = log.read(tables -> tables.chunk(part.chunk()));
                if (row == null || !row.replicas().contains(part.node())) {
                    lostRanges.forget(part.chunk());
                } else if (nodes.isAlive(part.node(), nowNs)) {
                    asked++;
                    search(part.node(), part.chunk());
                }
            }
        }
    }

    /** Chunks that are being moved now, and fragments that are being rebuilt. */
    public int movingChunks() {
        return moving.size() + packs.rebuildingCount();
    }

    /** {@link MoveWindow#settledEpoch}. */
    public long settledEpoch() {
        return moving.settledEpoch();
    }

    /** The progress of the current healing. */
    public HealingProgress progress() {
        return progress;
    }

    /**
     * Sets the rate limit for each copying node. A rate of 0 pauses healing, but copies in progress
     * continue.
     */
    public void setRate(long newBytesPerSecond) {
        bytesPerSecond = newBytesPerSecond;
        packs.setRate(newBytesPerSecond);
    }

    public long bytesPerSecond() {
        return bytesPerSecond;
    }

    /**
     * The nodes whose chunks are being moved to other nodes. This is the current state, which the
     * healing round may not reflect yet.
     */
    public Set<NodeId> leaving() {
        return nodes.leaving(afterMs, clock);
    }

    /**
     * The nodes whose chunks are being moved because they are lost. Unlike {@link #leaving}, this
     * excludes nodes that an administrator is draining.
     */
    public Set<NodeId> lost() {
        return nodes.lost(afterMs, clock);
    }

    /** The reason why healing cannot continue, or empty. */
    public String needs() {
        String chunks = round.needs().isEmpty() ? neededBefore : round.needs();
        return chunks.isEmpty() ? packs.needs() : chunks;
    }

    /** Looks for replicas that have to move, and begins the most urgent moves. */
    public void tick() {
        long nowNs = clock.nanoTime();
        nodes.tick(nowNs);
        moving.endPauses(nowNs);
        nodes.placement().useClasses(classMoves.areUsed());
        lookAtNodes(nowNs);
        if (log.read(Restores::isPending)) {
            return; // A move ends with a deletion, and the rows may be older than the replicas.
        }
        dropSpares();
        reviewLostRanges(nowNs);
        packs.tick(nowNs);
        moving.resize(living.size(), bytesPerSecond);
        beginResizes(nowNs);
        beginClassMoves(nowNs);
        beginLargeMoves(false, nowNs);
        if (bytesPerSecond == 0 || nowNs - dueNs < 0) {
            return;
        }
        MoveChooser chooser = chooser(nowNs);
        HealingRound present = round;
        if (present.begin()) {
            census.afterNextCount(count -> present.onCount(count.chunkSets(), Set.of()));
        }
        if (log.read(tables -> present.findMoves(tables, chooser)).isWalked()) {
            if (!nodes.areAllAlive(nowNs) || !chooser.hasFamilyPlace()) {
                present.endConsolidation();
            }
            beginMoves(chooser, nowNs);
        }
    }

    private MoveChooser chooser(long nowNs) {
        return new MoveChooser(
                        nodes.placement().allNodes(nowNs),
                        nodes.placement().candidates(nowNs),
                        leaving,
                        nodes.replacements(),
                        families)
                .reusing(nodes.placement().copysets())
                .crossing(classMoves.crossings());
    }

    /**
     * Starts further moves without waiting for the next tick, because a small chunk moves in
     * milliseconds.
     */
    private void moveOn() {
        if (bytesPerSecond != 0 && !log.read(Restores::isPending)) {
            long nowNs = clock.nanoTime();
            if (moving.wantsBatch()) {
                beginResizes(nowNs);
                beginClassMoves(nowNs);
            }
            beginLargeMoves(true, nowNs);
            if (round.isWalked() && moving.wantsBatch() && moving.hasSmallPlace(false)) {
                beginMoves(chooser(nowNs), nowNs);
            }
        }
    }

    private void beginLargeMoves(boolean quiet, long nowNs) {
        MoveChooser chooser = null;
        for (int i = 0;
                i < LARGE_TRIES
                        && bytesPerSecond != 0
                        && moving.takeLarge(quiet) instanceof ChunkId chunk;
                i++) {
            chooser = chooser == null ? chooser(nowNs) : chooser;
            if (!resize(chunk, chooser, false, nowNs)
                    && !moveToClass(chunk, chooser, false, nowNs)) {
                begin(chunk, chooser, false, nowNs);
            }
        }
    }

    private void lookAtNodes(long nowNs) {
        Set<NodeId> nowLiving = nodes.living(nowNs);
        Map<NodeId, DiskClass> nowTargets = nodes.placement().targets(nowNs);
        // A node that has free space again, or a new class, makes moves possible, as a new node
        // does.
        boolean hasNewTarget = !targets.entrySet().containsAll(nowTargets.entrySet());
        targets = nowTargets;
        if (hasNewTarget || !nowLiving.equals(living)) {
            if (nowLiving.equals(living)) {
                packs.lookAgain();
            } else {
                packs.onNodesChanged();
            }
            living = nowLiving;
            round.onNodesChanged();

            lostRanges.endPauses();
            dueNs = dueNs - nowNs > 0 ? nowNs : dueNs; // The pause is over.
        }
        Set<NodeId> nowLeaving = leaving();
        if (!nowLeaving.equals(leaving)) {
            leaving = nowLeaving;
            packs.onLeaving(leaving);
            moving.forgetWaiting();
            LOG.info("Nodes whose chunks move to other nodes: {}", leaving);
            neededBefore = "";
            round = new HealingRound();
            dueNs = nowNs;
        }
    }

    private void beginMoves(MoveChooser chooser, long nowNs) {
        var wish = round.first();
        for (int tried = 0; tried < TRIES; tried++) {
            if (wish == null || !moving.hasSmallPlace(wish.urgency() >= MoveChooser.FILL)) {
                break;
            }
            round.remove(wish);
            begin(wish.chunk(), chooser, true, nowNs);
            wish = round.first();
        }
        if (round.isOver()) {

            if (families.count() > 0) {
                round.retrySoon();
            }
            if (round.endsWalk()) {
                families.onWalked();
            }
            dueNs = nowNs + round.pauseNs();
            if (!round.isUnfinished() && packs.isSettled()) {
                progress.end();
                forgetReplacedStores(nowNs);
            }
            neededBefore = round.needs();
            round = new HealingRound();
        }
    }

    /**
     * Removes lost stores that have no chunk left and whose node runs a newer store. The last walks
     * found no chunk and no fragment there, and a lost store gets no new ones.
     */
    private void forgetReplacedStores(long nowNs) {
        for (NodeId id : leaving) {
            var node = nodes.node(id);
            if (round.needs().isEmpty()
                    && packs.needs().isEmpty()
                    && node != null
                    && !node.row().gone()
                    && !living.contains(id)
                    && nodes.hasLaterStore(id, nowNs)) {
                LOG.info("{} is replaced and has no chunk left", NodeNames.in(nodes).of(id));
                var row = node.row().removed();
                nodes.update(row);
                var _ = log.submit(new PutNodeTransaction(row));
            }
        }
    }

    private void begin(ChunkId chunk, MoveChooser chooser, boolean small, long nowNs) {
        ChunkRow row = log.read(tables -> tables.chunk(chunk));
        if (row == null || !round.canMove(row, chooser)) {
            return; // The chunk or the nodes have changed since the walk.
        }
        var move = chooser.choose(row);
        if (move == null) {
            return; // An earlier move of this batch has changed the copysets.
        }
        boolean fills = chooser.urgency(row) >= MoveChooser.FILL;
        if (chooser.urgency(row) == MoveChooser.SURPLUS) {
            families.onConsolidation(row, move);
        } else if (fills) {
            families.onMove(row, move);
        }
        boolean waits = moving.isBusy(chunk) || moving.waits(chunk);
        if (!waits && row.isMovable()) {
            move(row, move, small, fills);
            return;
        }
        round.retrySoon();
        if (!waits) {
            openIfCopy(row, nowNs);
        }
    }

    /**
     * Opens the chunk if it is an unfinished copy. Its origin is on the same nodes, and neither can
     * move until the copy is opened.
     */
    private void openIfCopy(ChunkRow row, long nowNs) {
        if (row.origin() != null) {
            var members =
                    row.replicas().nodes().stream().filter(node -> nodes.isAlive(node, nowNs));
            var open = Reseal.open(row.replicas(), members.findFirst().orElseThrow());
            run(row.id(), driver.change(row, open, bytesPerSecond));
        }
    }

    /**
     * Starts changes of the replica count, unless chunks that lack a replica are waiting, which
     * have priority.
     */
    private void beginResizes(long nowNs) {
        if (bytesPerSecond == 0
                || !resizes.hasNext()
                || (round.first() instanceof HealingRound.PendingMove wish
                        && wish.urgency() < MoveChooser.RACK)) {
            return;
        }
        MoveChooser chooser = chooser(nowNs);
        for (int tried = 0;
                tried < TRIES && resizes.hasNext() && moving.hasSmallPlace(true);
                tried++) {
            boolean _ = resize(resizes.next(), chooser, true, nowNs);
        }
    }

    /** Starts moves to another disk class, unless moves that make chunks safer are waiting. */
    private void beginClassMoves(long nowNs) {
        if (bytesPerSecond == 0
                || !classMoves.hasNext()
                || (round.first() instanceof HealingRound.PendingMove wish
                        && wish.urgency() < MoveChooser.FILL)) {
            return;
        }
        MoveChooser chooser = chooser(nowNs);
        for (int tried = 0;
                tried < TRIES && classMoves.hasNext() && moving.hasSmallPlace(true);
                tried++) {
            boolean _ = moveToClass(classMoves.next(), chooser, true, nowNs);
        }
    }

    /** Returns false if no replica of the chunk has to move to another class, or none can now. */
    private boolean moveToClass(ChunkId chunk, MoveChooser chooser, boolean small, long nowNs) {
        if (!(classMoves.taken(chunk) instanceof ClassPass.Misplaced found)
                || moving.isBusy(chunk)
                || moving.waits(chunk)
                || !(log.read(tables -> tables.chunk(chunk)) instanceof ChunkRow row)
                || families.of(row) != null // Rebalancing would undo the move.
                || !(chooser.forVolume(found.volume().classes())
                                .toClass(
                                        row.replicas(),
                                        found.wanted(),
                                        row.keyId(),
                                        nodes.maintained(clock))
                        instanceof MoveChooser.Move move)) {
            return false;
        }
        if (!row.isMovable()) {
            openIfCopy(row, nowNs);
            return true;
        }
        var reseal = Reseal.move(row.replicas(), move.out(), move.target());
        moving.onTarget(chunk, move.target());
        // With the few slots of rebalancing, the nodes of the class would often be idle.
        follow(
                chunk,
                copy(row, reseal, small),
                small,
                false,
                (bytes, failure) -> {
                    if (failure != null) {
                        classMoves.onFailed(chunk);
                    } else if (bytes.isPresent()) {
                        boolean isLast = chooser.misplaced(reseal.to(), found.wanted()) == 0;
                        classMoves.onMoved(chunk, isLast);
                        // The next replica may be the only work for its node, so it must not wait
                        // for a batch.
                        if (!small && !isLast && bytesPerSecond != 0 && classMoves.hasNext()) {
                            long endNs = clock.nanoTime();
                            boolean _ = moveToClass(classMoves.next(), chooser(endNs), true, endNs);
                        }
                    }
                });
        return true;
    }

    /**
     * Returns false if the chunk already has the right number of replicas, or cannot get it. A
     * chunk that is busy now is found again by the next pass.
     */
    private boolean resize(ChunkId chunk, MoveChooser chooser, boolean small, long nowNs) {
        ChunkRow row = log.read(tables -> tables.chunk(chunk));
        if (row == null
                || resizes.wantedSize(row) == row.replicas().size()
                || moving.isBusy(chunk)
                || moving.waits(chunk)) {
            return false;
        }
        Set<NodeId> maintained = nodes.maintained(clock);
        ReplicaSet to = chooser.resize(row, resizes.wantedSize(row), maintained);
        if (to == null && nodes.awaitsRegistrations(nowNs)) {
            return false;
        }
        if (to == null && chooser.resize(row, resizes.wantedSize(row), Set.of()) != null) {
            resizes.onTried(
                    chunk,
                    "some chunks wait for nodes under maintenance: "
                            + NodeNames.in(nodes).of(maintained));
        } else if (to == null) {
            resizes.onTried(
                    chunk,
                    "some chunks need more nodes that are up and have free space; see keelfs fsck");
        } else if (!row.isMovable()) {
            openIfCopy(row, nowNs);
        } else if (small && to.size() < row.replicas().size()) {
            moving.onLarge(chunk, true); // A scrub may read as much as a copy.
        } else {
            changeSize(row, to, small);
        }
        return to != null;
    }

    private void changeSize(ChunkRow row, ReplicaSet to, boolean small) {
        var reseal = Reseal.resize(row.replicas(), to);
        var order =
                to.size() > row.replicas().size()
                        ? copy(row, reseal, small)
                        : driver.shrink(
                                        row,
                                        reseal,
                                        () ->
                                                resizes.wantedSize(row) == to.size()
                                                        && Collections.disjoint(
                                                                to.nodes(),
                                                                nodes.maintained(clock)))
                                .thenApply(OptionalLong::of);
        follow(
                row.id(),
                order,
                small,
                true,
                (bytes, failure) -> {
                    if (failure != null || bytes.isPresent()) {
                        resizes.onTried(
                                row.id(),
                                failure == null
                                        ? ""
                                        : String.valueOf(Futures.cause(failure).getMessage()));
                    }
                });
    }

    private void move(ChunkRow row, MoveChooser.Move move, boolean small, boolean fills) {
        round.retrySoon();
        progress.begin(clock.nanoTime());
        follow(
                row.id(),
                copy(row, Reseal.move(row.replicas(), move.out(), move.target()), small),
                small,
                fills,
                (_, _) -> {});
    }

    private CompletableFuture<OptionalLong> copy(ChunkRow row, Reseal reseal, boolean small) {
        nodes.placement().notePlaced(reseal.to().nodes(), row.replicas().nodes());
        return small
                ? driver.moveIfSmall(row, reseal, bytesPerSecond)
                : driver.change(row, reseal, bytesPerSecond).thenApply(OptionalLong::of);
    }

    private void follow(
            ChunkId chunk,
            CompletableFuture<OptionalLong> order,
            boolean small,
            boolean fills,
            BiConsumer<OptionalLong, @Nullable Throwable> onEnded) {
        moving.onBegun(chunk, small);
        var _ =
                order.whenCompleteAsync(
                        (bytes, failure) -> {
                            end(chunk, failure);
                            onEnded.accept(bytes, failure);
                            if (failure == null) {
                                bytes.ifPresentOrElse(
                                        progress::onMoved, () -> moving.onLarge(chunk, fills));
                                moveOn();
                            }
                        },
                        executor);
    }

    /**
     * {@link MoveDriver#punchHoles}. Fails with EAGAIN while the chunk is being moved or copied.
     */
    public CompletableFuture<Long> punchHoles(ChunkRow row) {
        if (moving.contains(row.id()) || !row.isMovable()) {
            return CompletableFuture.failedFuture(
                    new FsException(Errno.EAGAIN, "the chunk is being moved or copied"));
        }
        var order = driver.punchHoles(row);
        run(row.id(), order);
        return order;
    }

    /**
     * Changes the replicas of a chunk because an administrator asks for it. Fails with EAGAIN while
     * the chunk is being moved.
     *
     * @param row the chunk as it was when this was decided
     */
    public CompletableFuture<Long> heal(ChunkRow row, Reseal reseal, LaggingMembers lagging) {
        if (moving.contains(row.id())) {
            return CompletableFuture.failedFuture(
                    new FsException(Errno.EAGAIN, "the chunk is being moved"));
        }
        var order =
                driver.repair(
                        row, reseal, lagging, bytesPerSecond == 0 ? NO_LIMIT : bytesPerSecond);
        run(row.id(), order);
        return order;
    }

    /**
     * Instructs a node to repair the damaged sectors of its replica from the other replicas, and
     * from those that nodes outside the set still have. The node accepts only the exact versions
     * that it lost.
     */
    public void repairSectors(NodeId node, ChunkId chunk) {
        packs.onUnreadable(node, chunk);
        if (!lostRanges.pauses(chunk, clock.nanoTime())) {
            search(node, chunk);
        }
    }

    private void search(NodeId node, ChunkId chunk) {
        ChunkRow row = log.read(tables -> tables.chunk(chunk));

        if (row != null
                && row.replicas().contains(node)
                && !moving.isBusy(chunk)
                && moving.busyCount() < ORDERS_MAX) {
            run(chunk, repairSectorsNow(node, row));
        }
    }

    /**
     * Like {@link #repairSectors}, but without the delay between attempts. Completes with the
     * number of sectors that have no intact copy.
     */
    public CompletableFuture<Long> repairSectorsNow(NodeId node, ChunkRow row) {
        Set<NodeId> sources = new LinkedHashSet<>(row.replicas().nodes());
        sources.addAll(spares.getOrDefault(row.id(), Set.of()));
        return driver.repairSectors(row.withReplicas(new ReplicaSet(List.copyOf(sources))), node);
    }

    private void run(ChunkId chunk, CompletableFuture<Long> order) {
        moving.onBegun(chunk, false);
        var _ = order.whenCompleteAsync((_, failure) -> end(chunk, failure), executor);
    }

    private void end(ChunkId chunk, @Nullable Throwable failure) {
        moving.onEnded(chunk);

        if (failure != null) {
            moving.onFailed(chunk, clock.nanoTime());
            String why = Futures.cause(failure).getMessage();
            limited.say("move", "%s is not moved yet: %s".formatted(chunk, why));
        }
    }
}
