package org.keelfs.register;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;

/**
 * A node's role in a chunk's replica set, taken from the verified capability of a request (rule
 * R11).
 *
 * @param member whether this node belongs to the chunk's replica set
 * @param since epoch in which that set was committed; a node that lost data later is non-voting
 *     (R12)
 * @param createdEpoch the epoch in which the chunk was created, if the request is in that epoch,
 *     and otherwise 0. A WRITE in the creation epoch needs no seal
 * @param origin the origin of a copy that is not known to be OPEN yet; null otherwise
 * @param heals whether the request is part of healing, whose seal is followed by a commit of the
 *     set
 */
public record Membership(
        boolean member, long since, long createdEpoch, @Nullable CopySource origin, boolean heals) {
    /** An epoch later than any loss of data. */
    public static final long NEWEST = Long.MAX_VALUE;

    /** Creates the membership for a request from a mount. */
    public Membership(boolean member, long since, long createdEpoch, @Nullable CopySource origin) {
        this(member, since, createdEpoch, origin, false);
    }

    /**
     * Creates the membership for a chunk that begins with zeros, at a node that never lost data.
     */
    public Membership(boolean member, long createdEpoch) {
        this(member, NEWEST, createdEpoch, null);
    }

    /** Returns a copy without an origin. */
    public Membership withoutOrigin() {
        return new Membership(member, since, createdEpoch, null, heals);
    }

    /**
     * The frozen chunk that a copy is made of.
     *
     * @param chunk its id; the chunk has no writer until the copy is known to be OPEN
     * @param frozenEpoch every replica sealed in it or later has the frozen contents
     * @param createdEpoch first epoch of the copy, in which nothing is written: a replica with just
     *     the frozen contents is sealed in it
     */
    public record CopySource(ChunkId chunk, long frozenEpoch, long createdEpoch) {}
}
