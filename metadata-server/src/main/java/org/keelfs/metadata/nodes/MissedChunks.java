package org.keelfs.metadata.nodes;

import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.keelfs.model.ChunkId;

/**
 * The chunks whose replica on one node may be behind, each with the time of its next comparison.
 * Confined to the service's executor.
 */
final class MissedChunks {
    /**
     * @param sinceNs when the server last learned of a missed write to the chunk
     * @param atNs when the chunk is to be compared
     */
    private record Due(long sinceNs, long atNs, MissReason reason) {}

    /** Why a replica may be behind, the most harmless reason first. */
    enum MissReason {
        /**
         * A write coincided with a change of epoch, for example after a snapshot. Nothing has
         * failed.
         */
        EPOCH_CHANGED,
        UNACKNOWLEDGED,
        /** The last comparison left the replica behind. */
        UNREPAIRED
    }

    private final Map<ChunkId, Due> chunks = new HashMap<>();
    private boolean isIncomplete;

    /** Whether more chunks are about to be added. */
    void setIncomplete(boolean incomplete) {
        isIncomplete = incomplete;
    }

    /**
     * Schedules a comparison of a chunk. Returns false if the list is full. A chunk that is already
     * scheduled keeps the earlier time, because repeated checks would otherwise postpone its repair
     * indefinitely.
     */
    boolean add(ChunkId chunk, long nowNs, long atNs, MissReason reason) {
        if (chunks.size() >= NodeTable.MISSED_CHUNKS_MAX && !chunks.containsKey(chunk)) {
            return false;
        }
        Due old = chunks.get(chunk);
        long firstNs = old != null && atNs - old.atNs() > 0 ? old.atNs() : atNs;
        MissReason worst = old != null && old.reason.compareTo(reason) > 0 ? old.reason : reason;
        chunks.put(chunk, new Due(nowNs, firstNs, worst));
        return true;
    }

    boolean isEmpty() {
        return !isIncomplete && chunks.isEmpty();
    }

    long unrepaired() {
        return chunks.values().stream().filter(due -> due.reason == MissReason.UNREPAIRED).count();
    }

    boolean hasAny(Predicate<ChunkId> counts) {
        return isIncomplete || chunks.keySet().stream().anyMatch(counts);
    }

    boolean hasFailure() {
        return isIncomplete
                || chunks.values().stream().anyMatch(due -> due.reason != MissReason.EPOCH_CHANGED);
    }

    boolean isLong(long nowNs) {
        return chunks.size() > NodeTable.MISSED_CHUNKS_MAX / 2 && due(nowNs).findAny().isPresent();
    }

    boolean isOverdue(long nowNs) {
        return due(nowNs - NodeTable.RETRY_NS).findAny().isPresent();
    }

    Stream<ChunkId> due(long nowNs) {
        return chunks.entrySet().stream()
                .filter(each -> nowNs - each.getValue().atNs() >= 0)
                .map(Map.Entry::getKey);
    }

    /**
     * Removes the compared chunks, except those that were added again after the comparison began.
     */
    void onCompared(Predicate<ChunkId> compared, long beganNs) {
        chunks.entrySet()
                .removeIf(
                        each ->
                                compared.test(each.getKey())
                                        && beganNs - each.getValue().sinceNs >= 0);
    }
}
