package org.keelfs.schema;

import java.util.List;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.Timestamp;

/**
 * One of the k + m parts of a pack. At its node it is a chunk with one member. It is written once,
 * and has no {@link ChunkRow}, so no seal reaches it.
 *
 * @param id drawn like the id of a chunk. An id has one content for ever
 * @param epoch the epoch of all operations on it
 * @param sha256 the SHA-256 of its stored sectors behind the label; empty before the commit
 */
public record Fragment(ChunkId id, NodeId node, long epoch, byte[] sha256) {
    /** The timestamp of all its sectors. */
    public Timestamp timestamp() {
        return Timestamp.ofPack(epoch);
    }

    /** The order to delete it. */
    public GarbageRow garbage() {
        return new GarbageRow(id, false, 0, epoch, new ReplicaSet(List.of(node)));
    }
}
