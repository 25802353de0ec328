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
     * @param sinceNs when the server last learned of it
     * @param atNs when the chunk is to be compared
     * @param unrepaired whether the last comparison left the replica behind
     */
    private record Due(long sinceNs, long atNs, boolean unrepaired) {}

    private final Map<ChunkId, Due> chunks = new HashMap<>();

    /**
     * Returns false when the list is full. A chunk keeps an earlier time of comparison, or checks
     * in a loop would postpone its repair for good.
     */
    boolean add(ChunkId chunk, long nowNs, long atNs, boolean unrepaired) {
        if (chunks.size() >= NodeTable.MISSED_CHUNKS_MAX && !chunks.containsKey(chunk)) {
            return false;
        }
        Due old = chunks.get(chunk);
        long firstNs = old != null && atNs - old.atNs() > 0 ? old.atNs() : atNs;
        chunks.put(chunk, new Due(nowNs, firstNs, unrepaired));
        return true;
    }

    boolean isEmpty() {
        return chunks.isEmpty();
    }

    long unrepaired() {
        return chunks.values().stream().filter(Due::unrepaired).count();
    }

    Stream<ChunkId> due(long nowNs) {
        return chunks.entrySet().stream()
                .filter(each -> nowNs - each.getValue().atNs() >= 0)
                .map(Map.Entry::getKey);
    }

    /** A chunk that was added again after the begin of the comparison stays. */
    void onCompared(Predicate<ChunkId> compared, long beganNs) {
        chunks.entrySet()
                .removeIf(
                        each ->
                                compared.test(each.getKey())
                                        && beganNs - each.getValue().sinceNs >= 0);
    }
}
