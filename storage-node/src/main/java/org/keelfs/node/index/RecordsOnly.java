package org.keelfs.node.index;

import org.keelfs.base.Invariant;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.ReplicaEffects;
import org.keelfs.register.ReplicaRecord;

/**
 * The effects for state machine inputs that have no request to reply to, and so only append records
 * to the log. The caller holds the chunk's lock.
 */
public class RecordsOnly implements ReplicaEffects<Integer> {
    private final ChunkIndex index;

    private final long family;

    public RecordsOnly(ChunkIndex index) {
        this(index, 0);
    }

    /** Creates effects that also pass on the chunk's family, as given by the metadata server. */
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
