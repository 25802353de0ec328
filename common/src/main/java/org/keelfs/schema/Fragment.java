package org.keelfs.schema;

import java.util.List;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.Timestamp;

/**
 * One of the k + m parts of an erasure-coded chunk (pack). Its node stores it like a chunk with a
 * single replica. It is written once and has no {@link ChunkRow}, so it is never sealed.
 *
 * @param id allocated like a chunk id. An id always refers to the same contents
 * @param epoch the epoch of all operations on it
 * @param sha256 the SHA-256 of its stored sectors after the label; empty before the commit
 */
public record Fragment(ChunkId id, NodeId node, long epoch, byte[] sha256) {
    /** The timestamp of all its sectors. */
    public Timestamp timestamp() {
        return Timestamp.ofPack(epoch);
    }

    /** Returns the garbage row that schedules its deletion. */
    public GarbageRow garbage() {
        return new GarbageRow(id, false, 0, epoch, new ReplicaSet(List.of(node)));
    }
}
