package org.keelfs.metadata.heal;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.wire.MessageLimits;

/**
 * Tracks the healing operations in flight, and limits how many moves may start. Pure.
 *
 * <p>The rows do not record the size of a chunk, so every move starts as a small one. Many small
 * moves may run at once; they start in batches and share frames and syncs. A chunk that its new
 * node finds to be large waits here for one of the few slots for large moves.
 */
final class MoveWindow {
    /** Large moves for each live node: one copies while another changes its set. */
    private static final int LARGE_PER_NODE = 2;

    /** A node copies this many large chunks at a time. Further moves would only hold slots. */
    private static final int COPIES_PER_TARGET = 4;

    /** Small moves for each live node. More would only make each change of a set take longer. */
    private static final int SMALL_PER_NODE = 64;

    /** Rebalancing of disk usage is not urgent, so its limit of small moves is divided by this. */
    private static final int FILL_DIVISOR = 4;

    /** A batch starts when the free slots for small moves reach their limit divided by this. */
    private static final int BATCH_DIVISOR = 4;

    private static final long SMALL_BYTES_MAX =
            (long) MessageLimits.SMALL_CHUNK_SECTORS_MAX * SectorRun.SECTOR_BYTES;

    /** Pause before another attempt for the same chunk. */
    static final long RETRY_NS = 2_000_000_000L;

    private final LongSupplier lastEpoch;

    /**
     * The small moves in flight, each with the last epoch at the time it started, as in {@link
     * #others}.
     */
    private final Map<ChunkId, Long> small = new HashMap<>();

    /** The large moves, repairs and administrators' requests in flight. */
    private final Map<ChunkId, Long> others = new HashMap<>();

    /** The retry times of failed operations, earliest first. */
    private final SequencedMap<ChunkId, Long> retryNs = new LinkedHashMap<>();

    /**
     * Large chunks waiting for a slot, oldest first. The value is true if the move only rebalances
     * disk usage.
     */
    private final SequencedMap<ChunkId, Boolean> waiting = new LinkedHashMap<>();

    /** The new nodes of the moves to a disk class that are in flight or waiting. */
    private final Map<ChunkId, NodeId> targets = new HashMap<>();

    private int nodes;
    private long bytesPerSecond;

    MoveWindow(LongSupplier lastEpoch) {
        this.lastEpoch = lastEpoch;
    }

    /** Sets the number of live nodes, and the rate limit of each. */
    void resize(int livingNodes, long newBytesPerSecond) {
        nodes = livingNodes;
        bytesPerSecond = newBytesPerSecond;
    }

    /** Whether an operation on the chunk is in flight. */
    boolean contains(ChunkId chunk) {
        return small.containsKey(chunk) || others.containsKey(chunk);
    }

    /** Number of operations in flight. */
    int size() {
        return small.size() + others.size();
    }

    void onBegun(ChunkId chunk, boolean isSmall) {
        (isSmall ? small : others).put(chunk, lastEpoch.getAsLong());
    }

    void onEnded(ChunkId chunk) {
        small.remove(chunk);
        others.remove(chunk);
        retryNs.remove(chunk);
    }

    /** Records that the chunk's operation failed, which delays its next attempt. */
    void onFailed(ChunkId chunk, long nowNs) {
        retryNs.putLast(chunk, nowNs + RETRY_NS);
    }

    /** Forgets the failures whose pause is over. A round may have millions of them. */
    void endPauses(long nowNs) {
        while (!retryNs.isEmpty() && nowNs - retryNs.firstEntry().getValue() >= 0) {
            retryNs.pollFirstEntry();
        }
    }

    /** Whether an operation on the chunk is in flight, or has just failed. */
    boolean isBusy(ChunkId chunk) {
        return contains(chunk) || retryNs.containsKey(chunk);
    }

    /** The number of chunks for which {@link #isBusy} holds. */
    int busyCount() {
        return size() + retryNs.size();
    }

    /** Each replica set that is committed from now on has a later epoch than this one. */
    long settledEpoch() {
        return Stream.concat(small.values().stream(), others.values().stream())
                .reduce(lastEpoch.getAsLong(), Math::min);
    }

    /** The move of this chunk has ended without a copy, because the chunk is large. */
    void onLarge(ChunkId chunk, boolean fills) {
        waiting.put(chunk, fills);
    }

    /** Makes the move of a chunk, if it is large, wait while its new node is busy. */
    void onTarget(ChunkId chunk, NodeId target) {
        targets.put(chunk, target);
    }

    /** Whether the chunk is large and is waiting for a slot. */
    boolean waits(ChunkId chunk) {
        return waiting.containsKey(chunk);
    }

    /**
     * Drops the waiting chunks, because others may be more urgent now. The next scan finds them
     * again.
     */
    void forgetWaiting() {
        waiting.clear();
    }

    /** Whether one more move may begin as a small one. False while enough large chunks wait. */
    boolean hasSmallPlace(boolean fills) {
        return small.size() < smallMax() / (fills ? FILL_DIVISOR : 1)
                && waiting.size() < LARGE_PER_NODE * nodes;
    }

    /** Whether enough slots are free that a batch should start before the next tick. */
    boolean wantsBatch() {
        return small.size() <= smallMax() - smallMax() / BATCH_DIVISOR;
    }

    /** At most one second of the rate limit is in flight, so a pause takes effect soon. */
    private int smallMax() {
        int perNode = Math.clamp(bytesPerSecond / SMALL_BYTES_MAX, FILL_DIVISOR, SMALL_PER_NODE);
        return Math.min(MessageLimits.SMALL_MOVES_MAX, perNode * nodes);
    }

    /**
     * Takes the large chunk whose move may start now, or returns null.
     *
     * @param quiet whether to allow only so few moves that the queues in which applications wait
     *     stay short
     */
    @Nullable ChunkId takeLarge(boolean quiet) {
        targets.keySet().removeIf(chunk -> !contains(chunk) && !waits(chunk));
        ChunkId next = nextLarge();
        if (next == null
                || others.size()
                        >= (quiet || waiting.getOrDefault(next, false)
                                ? (nodes + 1) / 2
                                : LARGE_PER_NODE * nodes)) {
            return null;
        }
        waiting.remove(next);
        return next;
    }

    /**
     * The oldest waiting chunk whose new node is not known to be busy. A class has few nodes, and
     * moves would otherwise queue at one while another is idle.
     */
    private @Nullable ChunkId nextLarge() {
        Map<NodeId, Integer> copies = new HashMap<>();
        for (ChunkId chunk : others.keySet()) {
            if (targets.get(chunk) instanceof NodeId target) {
                copies.merge(target, 1, Integer::sum);
            }
        }
        return waiting.keySet().stream()
                .filter(chunk -> copies.getOrDefault(targets.get(chunk), 0) < COPIES_PER_TARGET)
                .findFirst()
                .orElse(null);
    }
}
