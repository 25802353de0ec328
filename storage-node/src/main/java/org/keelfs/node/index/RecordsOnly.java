package org.keelfs.node.index;

import org.keelfs.base.Invariant;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.ReplicaEffects;
import org.keelfs.register.ReplicaRecord;

/**
 * Effects of inputs that answer no request: only records in the log. The caller holds the chunk's
 * lock.
 */
public class RecordsOnly implements ReplicaEffects<Integer> {
    private final ChunkIndex index;

    private final long family;

    public RecordsOnly(ChunkIndex index) {
        this(index, 0);
    }

    /** With the family of the chunk, as the metadata server names it. */
    public RecordsOnly(ChunkIndex index, long family) {
        this.index = index;
        this.family = family;
    }

    @Override
    public long append(ReplicaRecord record) {
        return index.append(record, family);
    }

    @Override
    public void reply(Integer request, RegisterReply reply, long position) {
        Invariant.check(false, "this input has no reply");
    }

    @Override
    public void replyValues(Integer request, ChunkId chunk, SectorRun run, long position) {
        Invariant.check(false, "this input has no reply");
    }
}
