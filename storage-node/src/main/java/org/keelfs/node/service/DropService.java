package org.keelfs.node.service;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.keelfs.model.ChunkId;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.index.RecordsOnly;
import org.keelfs.node.store.GroupCommit;
import org.keelfs.register.DropOutcome;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes chunks when the metadata server instructs it to (R11), and tracks which deletions are
 * durable but not yet reported. Thread-safe.
 */
public final class DropService {
    private static final Logger LOG = LoggerFactory.getLogger(DropService.class);

    private final ReplicaRegister<Integer> register;
    private final ChunkIndex index;
    private final GroupCommit commit;
    private final Set<Long> dropped = ConcurrentHashMap.newKeySet();

    public DropService(ChunkIndex index, GroupCommit commit) {
        this.register = new ReplicaRegister<>(index);
        this.index = index;
        this.commit = commit;
    }

    /**
     * Deletes the given chunks. A chunk counts as dropped once its deletion is durable. Never
     * blocks.
     */
    public void onDrops(List<DropChunk> drops) {
        var done = new ArrayList<Long>();
        long end = 0;
        for (var drop : drops) {
            var chunk = new ChunkId(drop.getChunk());
            synchronized (index.lock(chunk)) {
                var outcome =
                        drop.hasPack()
                                ? new DropOutcome.Dropped(
                                        index.entombForPack(
                                                chunk,
                                                drop.getFencedEpoch(),
                                                PackCodec.decode(drop.getPack())))
                                : register.onDrop(
                                        chunk,
                                        drop.getFencedEpoch(),
                                        drop.getTombstone(),
                                        new RecordsOnly(index));
                switch (outcome) {
                    case DropOutcome.Dropped(long position) -> {
                        done.add(chunk.value());
                        end = Math.max(end, position);
                    }
                    case DropOutcome.StaleOrder(long promised) ->
                            LOG.info(
                                    "{} is not deleted: the request is older than its promise {}",
                                    chunk,
                                    promised);
                }
            }
        }
        // One sync covers all deletions.
        commit.afterCommit(end, () -> dropped.addAll(done));
    }

    /** Some of the chunks whose deletion is durable and not reported yet. */
    public List<Long> dropped() {
        var some = new ArrayList<Long>();
        for (long chunk : dropped) {
            if (some.size() == MessageLimits.TOLD_CHUNKS_MAX) {
                break;
            }
            some.add(chunk);
        }
        return some;
    }

    /** Forgets deletions that have been reported to the metadata server. */
    public void onTold(List<Long> chunks) {
        chunks.forEach(dropped::remove);
    }
}
