package org.keelfs.register;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;

/**
 * A request to a replica (DESIGN, "Registers"). Every request names the chunk and the epoch of the
 * operation, which is separate from the timestamps of the values that it carries.
 */
public sealed interface RegisterRequest {
    ChunkId chunk();

    /** Operation epoch. */
    long epoch();

    /** Promise to refuse older epochs. With a hint (R4) the replica may seal at once. */
    record Promise(ChunkId chunk, long epoch, @Nullable Hint hint) implements RegisterRequest {}

    /** Returns the timestamps of a range, including holes. */
    record Stamps(ChunkId chunk, long epoch, SectorRun range) implements RegisterRequest {}

    /**
     * Returns values and their timestamps regardless of the sealed epoch. Only for sealing and
     * healing.
     */
    record Fetch(ChunkId chunk, long epoch, SectorRun run) implements RegisterRequest {}

    /** Stores fixes invisibly until the INSTALL of this epoch. A higher promise drops them. */
    record Stage(ChunkId chunk, long epoch, List<ValueRun> fixes) implements RegisterRequest {}

    /**
     * Put the staged and the given fixes in place with their original timestamps, even older ones.
     * Then check the digest, and seal in this epoch. All or nothing. A fix of {@link
     * Timestamp#ZERO} removes the sector.
     */
    record Install(ChunkId chunk, long epoch, List<ValueRun> fixes, Digest digest)
            implements RegisterRequest {}

    /**
     * Stores the sectors whose current timestamp is older.
     *
     * @param payload the stored sectors of the run, or null to trim, which leaves a hole with this
     *     timestamp
     * @param repair whether to replace a value with the same timestamp too, because the sender has
     *     found that the stored bytes fail authentication
     */
    record Write(
            ChunkId chunk,
            long epoch,
            SectorRun run,
            Timestamp timestamp,
            @Nullable Payload payload,
            boolean repair)
            implements RegisterRequest {
        /** Creates an ordinary write, which is not a repair. */
        public Write(
                ChunkId chunk,
                long epoch,
                SectorRun run,
                Timestamp timestamp,
                @Nullable Payload payload) {
            this(chunk, epoch, run, timestamp, payload, false);
        }
    }

    /**
     * Returns values and their timestamps, but only from a replica that is sealed in this epoch.
     */
    record Read(ChunkId chunk, long epoch, SectorRun run) implements RegisterRequest {}

    /** Confirm that no later epoch is promised. */
    record Probe(ChunkId chunk, long epoch) implements RegisterRequest {}
}
