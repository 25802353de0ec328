package org.keelfs.register;

import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;

/**
 * The outputs of a replica's state machine. The methods only enqueue, and never call the state
 * machine. A reply leaves only when the log is durable up to its position (DESIGN, "Registers").
 *
 * @param <R> the driver's token for one request, handed back with its reply
 */
public interface ReplicaEffects<R> {
    /**
     * Appends a record; the table shows it from now on. Returns the position that makes it durable.
     */
    long append(ReplicaRecord record);

    /**
     * Replies to a request once the log is durable up to {@code position}, or immediately if that
     * is 0.
     */
    void reply(R request, RegisterReply reply, long position);

    /**
     * Replies with the {@link RegisterReply.Values} that the table holds for this run at the time
     * of this call, once the log is durable up to {@code position}. The driver reads the bytes. If
     * they turn out to be damaged, it replies {@link RegisterReply.Refused} with DAMAGED instead.
     */
    void replyValues(R request, ChunkId chunk, SectorRun run, long position);
}
