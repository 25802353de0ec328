package org.keelfs.metadata.heal;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.wire.MessageLimits;

/**
 * The orders that are in flight, and how many moves may begin. Pure.
 *
 * <p>The rows do not tell the size of a chunk. So each move begins as one of many small ones. These
 * begin in batches, and share frames and syncs. A chunk that its new node finds large waits here
 * for one of a few places.
 */
final class MoveWindow {
    /** Large moves for each living node: one copies while another changes its set. */
    private static final int LARGE_PER_NODE = 2;

    /** Small moves for each living node. More would only make each change of a set last longer. */
    private static final int SMALL_PER_NODE = 64;

    /** Disks get equally full without haste: with this part of the small moves. */
    private static final int FILL_DIVISOR = 4;

    /** A batch begins when this part of the places for small moves is free. */
    private static final int BATCH_DIVISOR = 4;

    private static final long SMALL_BYTES_MAX =
            (long) MessageLimits.SMALL_CHUNK_SECTORS_MAX * SectorRun.SECTOR_BYTES;

    /** Pause before another attempt for the same chunk. */
    static final long RETRY_NS = 2_000_000_000L;

    private final LongSupplier lastEpoch;

    /** Like {@link #others}, with the last epoch at the begin of each order. */
    private final Map<ChunkId, Long> small = new HashMap<>();

    /** Large moves, repairs, and the orders of administrators. */
    private final Map<ChunkId, Long> others = new HashMap<>();

    /** The next attempts of failed orders, the earliest first. */
    private final SequencedMap<ChunkId, Long> retryNs = new LinkedHashMap<>();

    /** Large chunks that wait, the oldest first. True: the move only evens out the disks. */
    private final SequencedMap<ChunkId, Boolean> waiting = new LinkedHashMap<>();

    private int nodes;
    private long bytesPerSecond;

    MoveWindow(LongSupplier lastEpoch) {
        this.lastEpoch = lastEpoch;
    }

    /** Sets the number of living nodes, and the rate limit of each. */
    void resize(int livingNodes, long newBytesPerSecond) {
        nodes = livingNodes;
        bytesPerSecond = newBytesPerSecond;
    }

    /** Whether an order for the chunk is in flight. */
    boolean contains(ChunkId chunk) {
        return small.containsKey(chunk) || others.containsKey(chunk);
    }

    /** Orders in flight. */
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

    /** The chunk's order has ended without success. */
    void onFailed(ChunkId chunk, long nowNs) {
        retryNs.putLast(chunk, nowNs + RETRY_NS);
    }

    /** Forgets the failures whose pause is over. A round may have millions of them. */
    void endPauses(long nowNs) {
        while (!retryNs.isEmpty() && nowNs - retryNs.firstEntry().getValue() >= 0) {
            retryNs.pollFirstEntry();
        }
    }

    /** Whether an order for the chunk is in flight, or has just failed. */
    boolean isBusy(ChunkId chunk) {
        return contains(chunk) || retryNs.containsKey(chunk);
    }

    /** The number of such chunks. */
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

    /** Whether the chunk is large, and waits for its place. */
    boolean waits(ChunkId chunk) {
        return waiting.containsKey(chunk);
    }

    /** Other chunks may be more urgent now. The next walk finds these again. */
    void forgetWaiting() {
        waiting.clear();
    }

    /** Whether one more move may begin as a small one. False while enough large chunks wait. */
    boolean hasSmallPlace(boolean fills) {
        return small.size() < smallMax() / (fills ? FILL_DIVISOR : 1)
                && waiting.size() < LARGE_PER_NODE * nodes;
    }

    /** Whether so many places are free that a batch should begin before the next tick. */
    boolean wantsBatch() {
        return small.size() <= smallMax() - smallMax() / BATCH_DIVISOR;
    }

    /** At most one second of the rate limit is in flight, so a pause takes effect soon. */
    private int smallMax() {
        int perNode = Math.clamp(bytesPerSecond / SMALL_BYTES_MAX, FILL_DIVISOR, SMALL_PER_NODE);
        return Math.min(MessageLimits.SMALL_MOVES_MAX, perNode * nodes);
    }

    /**
     * Takes the large chunk whose move may begin now, or returns null.
     *
     * @param quiet allows only so few moves that the queues stay short in which programs wait
     */
    @Nullable ChunkId takeLarge(boolean quiet) {
        var first = waiting.firstEntry();
        if (first == null
                || others.size()
                        >= (quiet || first.getValue() ? (nodes + 1) / 2 : LARGE_PER_NODE * nodes)) {
            return null;
        }
        waiting.remove(first.getKey());
        return first.getKey();
    }
}
