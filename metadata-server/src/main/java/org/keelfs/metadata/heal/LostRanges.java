package org.keelfs.metadata.heal;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.NodeProto.Run;

/**
 * Tracks the sectors of which no replica has an intact copy. The nodes remember the damage, so a
 * restarted server learns of it again. Confined to the service's executor.
 */
public final class LostRanges {
    /**
     * Maximum chunks tracked, at up to 1 kB each. Further ones are added when these are deleted or
     * overwritten.
     */
    private static final int CHUNKS_MAX = 10_000;

    /** Pause between two searches for a good copy. The chunk cannot move during a search. */
    private static final long PAUSE_NS = TimeUnit.MINUTES.toNanos(1);

    private final Map<ChunkId, LostPart> chunks = new LinkedHashMap<>();

    /**
     * The lost sectors of one chunk.
     *
     * @param node the member that has asked all others for them
     * @param runs the first of them
     * @param searchedNs when it asked
     */
    public record LostPart(
            ChunkId chunk, NodeId node, int sectors, List<SectorRun> runs, long searchedNs) {}

    /** A member has tried to repair its damaged sectors. */
    void onSearched(ChunkId chunk, NodeId node, MoveChunkReply reply, long nowNs) {
        LostPart known = chunks.get(chunk);
        if (reply.getLostSectors() == 0) {
            if (known != null && known.node().equals(node)) {
                chunks.remove(chunk);
            }
        } else if (known != null || chunks.size() < CHUNKS_MAX) {
            var runs =
                    reply.getLostList().stream()
                            .filter(run -> run.getFirst() >= 0 && run.getCount() > 0)
                            .map(run -> new SectorRun(run.getFirst(), run.getCount()))
                            .toList();
            chunks.put(chunk, new LostPart(chunk, node, reply.getLostSectors(), runs, nowNs));
        }
    }

    /**
     * Returns the sectors that every member reports as lost, so that a single node cannot cause
     * anything to be erased.
     */
    static List<Run> lostAtAll(List<MoveChunkReply> replies) {
        int end = RegisterCodec.CHUNK_SECTORS_MAX;
        var common = new BitSet();
        common.set(0, end);
        for (MoveChunkReply reply : replies) {
            var own = new BitSet();
            for (Run run : reply.getLostList()) {
                int first = Math.clamp(run.getFirst(), 0, end);
                own.set(first, Math.clamp((long) first + run.getCount(), first, end));
            }
            common.and(own);
        }
        List<Run> runs = new ArrayList<>();
        for (int at = common.nextSetBit(0);
                at >= 0;
                at = common.nextSetBit(common.nextClearBit(at))) {
            runs.add(Run.newBuilder().setFirst(at).setCount(common.nextClearBit(at) - at).build());
        }
        return runs;
    }

    /** Whether another search for this chunk would be too early. */
    boolean pauses(ChunkId chunk, long nowNs) {
        LostPart known = chunks.get(chunk);
        return known != null && nowNs - known.searchedNs() < PAUSE_NS;
    }

    /** Allows immediate new searches, because a node has appeared that may have intact copies. */
    void endPauses() {
        chunks.replaceAll(
                (chunk, part) ->
                        new LostPart(
                                chunk,
                                part.node(),
                                part.sectors(),
                                part.runs(),
                                part.searchedNs() - PAUSE_NS));
    }

    void forget(ChunkId chunk) {
        chunks.remove(chunk);
    }

    /** A copy of all entries. */
    public List<LostPart> all() {
        return List.copyOf(chunks.values());
    }

    /** The lost sectors of all chunks. */
    public long sectorCount() {
        return chunks.values().stream().mapToLong(LostPart::sectors).sum();
    }
}
