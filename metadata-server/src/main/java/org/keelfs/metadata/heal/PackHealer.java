package org.keelfs.metadata.heal;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.nodes.ReplicaCensus;
import org.keelfs.metadata.placement.FragmentChooser;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Restores;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of {@link Healer} for erasure-coded chunks (packs). Loss, damage, draining and
 * rebalancing are all handled by the same operation, in which a node rebuilds a fragment under a
 * new id. The old fragment stays until the swap is synced. Confined to the service's executor.
 */
public final class PackHealer {
    private static final Logger LOG = LoggerFactory.getLogger(PackHealer.class);

    /** Maximum packs that one tick re-examines in order to start their rebuild. */
    private static final int TRIES = 64;

    /**
     * Delay after the first failure. It doubles with each failure, because every attempt may read a
     * whole pack.
     */
    private static final long RETRY_NS = 2_000_000_000L;

    /** The longest pause is 4 minutes. */
    private static final int DOUBLINGS_MAX = 7;

    /** After this many consecutive failures, the status shows the reason. */
    private static final int FAILURES_TOLD = 3;

    private record FailedRebuild(int count, long retryNs, String why) {}

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final ServiceContext context;
    private final NodeTable nodes;
    private final ReplicaCensus census;
    private final HealingProgress progress;
    private final Runnable onSettled;
    private final RebuildDriver driver;
    private final FragmentRollCall rollCall;
    private final Set<Long> rebuilding = new HashSet<>();

    /** The packs that {@link ClassMoves} has last found on another disk class. */
    private final Set<Long> misplaced = new LinkedHashSet<>();

    private final Map<Long, FailedRebuild> failed = new HashMap<>();
    private Set<NodeId> leaving = Set.of();
    private HealingRound round = new HealingRound();
    private long dueNs;
    private long bytesPerSecond;
    private String neededBefore = "";
    private boolean settled;

    /**
     * @param onSettled called when {@link #isSettled} becomes true
     */
    PackHealer(
            ServiceContext context,
            NodeTable nodes,
            ReplicaCensus census,
            NodeLinks links,
            CapabilityIssuer issuer,
            Epochs epochs,
            HealingProgress progress,
            Runnable onSettled) {
        this.context = context;
        this.nodes = nodes;
        this.census = census;
        this.progress = progress;
        this.onSettled = onSettled;
        this.driver = new RebuildDriver(context, nodes, links, issuer, epochs, this::markBad);
        this.rollCall = new FragmentRollCall(context, nodes, census, links, issuer, this::markBad);
        this.dueNs = context.clock().nanoTime();
    }

    /** Whether this is a rebuilt fragment that may still get a row. */
    public boolean isPending(ChunkId id) {
        return driver.isPending(id);
    }

    /** A fragment is damaged, wrong, or missing at its node. Healing rebuilds it soon. */
    public void markBad(ChunkId fragment) {
        PackRow pack = packOf(fragment);
        if (pack != null && nodes.badFragments().add(fragment)) {
            limited.say(
                    "bad",
                    "%s, a fragment of pack %d, is damaged or missing"
                            .formatted(fragment, pack.id()));
            lookAgain();
        }
    }

    private @Nullable PackRow packOf(ChunkId fragment) {
        return context.log().read(tables -> tables.packs().packOf(fragment));
    }

    /** A node cannot read sectors of a chunk, which may be a fragment. */
    void onUnreadable(NodeId node, ChunkId id) {
        if (!nodes.badFragments().contains(id)
                && packOf(id) instanceof PackRow pack
                && pack.fragments().stream()
                        .anyMatch(each -> each.id().equals(id) && each.node().equals(node))) {
            markBad(id);
        }
    }

    /**
     * Schedules another scan, because the current one may already have passed the packs that
     * changed.
     */
    void lookAgain() {

        round.onNodesChanged();
        dueNs = context.clock().nanoTime();
    }

    /** The next round moves a fragment of each of these packs to the pack's disk class. */
    void onMisplaced(Set<Long> packs) {
        misplaced.clear();
        misplaced.addAll(packs);
        if (!packs.isEmpty()) {
            round.retrySoon();
            dueNs = context.clock().nanoTime();
        }
    }

    /** A node has come or gone. */
    void onNodesChanged() {
        failed.clear();
        lookAgain();
    }

    void onLeaving(Set<NodeId> nowLeaving) {
        leaving = nowLeaving;
        neededBefore = "";
        settled = false;
        round = new HealingRound();
        dueNs = context.clock().nanoTime();
    }

    /** As {@link Healer#setRate}. */
    void setRate(long newBytesPerSecond) {
        bytesPerSecond = newBytesPerSecond;
    }

    /** Whether the last round has found nothing that can be rebuilt. */
    boolean isSettled() {
        return settled;
    }

    int rebuildingCount() {
        return rebuilding.size();
    }

    /** The reason why healing cannot continue, or empty. */
    String needs() {
        return round.needs().isEmpty() ? neededBefore : round.needs();
    }

    /** Looks for fragments that have to be rebuilt, and begins the most urgent ones. */
    void tick(long nowNs) {
        rollCall.tick(nowNs);
        nodes.badFragments().prune(id -> packOf(id) != null);
        if (bytesPerSecond == 0 || nowNs - dueNs < 0) {
            return;
        }
        FragmentChooser chooser = chooser();
        HealingRound present = round;
        if (present.begin()) {
            census.afterNextCount(
                    count -> {
                        Set<Long> named = new LinkedHashSet<>(count.damagedPacks());
                        named.addAll(misplaced);
                        present.onCount(count.packSets(), named);
                    });
        }
        if (context.log().read(tables -> present.findRebuilds(tables, chooser)).isWalked()) {
            if (!nodes.areAllAlive(nowNs)) {
                present.endConsolidation();
            }
            beginRebuilds(chooser, nowNs);
        }
    }

    private FragmentChooser chooser() {
        long nowNs = context.clock().nanoTime();
        return new FragmentChooser(
                        nodes.placement().allNodes(nowNs),
                        nodes.placement().candidates(nowNs),
                        leaving,
                        nodes.replacements(),
                        nodes.badFragments()::contains)
                .reusing(nodes.placement().copysets());
    }

    private void beginRebuilds(FragmentChooser chooser, long nowNs) {
        int living = nodes.living(nowNs).size();
        var wish = round.first();
        for (int tried = 0; tried < TRIES && wish != null; tried++) {
            // Rebalancing of disk usage is not urgent, so it gets half the concurrency.
            if (rebuilding.size()
                    >= (wish.urgency() >= MoveChooser.FILL ? (living + 1) / 2 : living)) {
                break;
            }
            round.remove(wish);
            begin(wish.chunk().value(), chooser, nowNs);
            wish = round.first();
        }
        if (round.isOver()) {
            endRound(nowNs);
        }
    }

    private void endRound(long nowNs) {
        boolean before = settled;
        settled = !round.isUnfinished();
        dueNs = nowNs + round.pauseNs();
        neededBefore = round.needs();
        round = new HealingRound();
        if (settled && neededBefore.isEmpty()) {
            failed.clear();
        }
        if (settled && !before) {
            onSettled.run();
        }
    }

    private void begin(long id, FragmentChooser chooser, long nowNs) {
        PackRow pack = context.log().read(tables -> tables.packs().pack(id));
        FragmentChooser.FragmentMove move = pack == null ? null : round.moveOf(pack, chooser);
        if (pack == null || move == null) {
            return; // The pack or the nodes have changed since the walk.
        }
        FailedRebuild failure = failed.get(id);
        boolean waits = failure != null && nowNs - failure.retryNs < 0;
        if (failure != null && failure.count >= FAILURES_TOLD) {
            round.onStuck("pack %d cannot be rebuilt: %s".formatted(id, failure.why));
            if (waits) {
                return;
            }
        }
        round.retrySoon();
        if (!waits && !rebuilding.contains(id)) {
            settled = false;
            progress.begin(nowNs);
            var _ = run(pack, move, bytesPerSecond);
        }
    }

    /**
     * Rebuilds a bad fragment at an administrator's request, even while healing is paused.
     * Completes with its size in bytes. Fails with EAGAIN while a fragment of the pack is being
     * rebuilt.
     */
    public CompletableFuture<Long> rebuild(long id, int index) {
        PackRow pack = context.log().read(tables -> tables.packs().pack(id));
        if (pack == null) {
            return CompletableFuture.failedFuture(
                    new FsException(Errno.EAGAIN, "the pack is deleted"));
        }
        if (rebuilding.contains(id)) {
            return CompletableFuture.failedFuture(
                    new FsException(Errno.EAGAIN, "the pack is being rebuilt"));
        }
        markBad(pack.fragments().get(index).id());
        var move = chooser().replace(pack, index);
        return move.target() == null
                ? CompletableFuture.failedFuture(new FsException(Errno.EIO, move.needs()))
                : run(pack, move, bytesPerSecond == 0 ? Long.MAX_VALUE : bytesPerSecond);
    }

    private CompletableFuture<Long> run(
            PackRow pack, FragmentChooser.FragmentMove move, long rate) {
        NodeId target = Objects.requireNonNull(move.target());
        rebuilding.add(pack.id());
        List<NodeId> set = new ArrayList<>(pack.fragments().stream().map(Fragment::node).toList());
        set.set(move.index(), target);
        nodes.placement()
                .notePlaced(set, set.stream().filter(node -> !node.equals(target)).toList());
        return driver.rebuild(pack, move.index(), target, rate)
                .whenCompleteAsync(
                        (bytes, failure) -> {
                            rebuilding.remove(pack.id());
                            if (failure == null) {
                                onRebuilt(pack.id(), bytes);
                            } else {
                                onFailed(pack.id(), failure);
                            }
                        },
                        context.executor());
    }

    /** A small fragment is rebuilt in milliseconds. So the next one does not wait for a tick. */
    private void onRebuilt(long pack, long bytes) {
        failed.remove(pack);
        rollCall.onRebuilt(pack);
        progress.onMoved(bytes);
        if (bytesPerSecond != 0 && round.isWalked() && !context.log().read(Restores::isPending)) {
            beginRebuilds(chooser(), context.clock().nanoTime());
        }
    }

    private void onFailed(long pack, Throwable failure) {
        String why = String.valueOf(Futures.cause(failure).getMessage());
        int before = failed.get(pack) instanceof FailedRebuild earlier ? earlier.count : 0;
        long retryNs = context.clock().nanoTime() + (RETRY_NS << Math.min(before, DOUBLINGS_MAX));
        failed.put(pack, new FailedRebuild(before + 1, retryNs, why));
        limited.say("rebuild", "A fragment of pack %d is not rebuilt yet: %s".formatted(pack, why));
    }
}
