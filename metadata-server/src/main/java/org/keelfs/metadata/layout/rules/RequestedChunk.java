package org.keelfs.metadata.layout.rules;

import org.keelfs.model.InodeId;

/**
 * One chunk that a session requests.
 *
 * @param inode the file
 * @param index the chunk's position in the file
 * @param write whether to create the chunk if it does not exist
 * @param wrappedKey key for a newly created chunk; must not be modified
 * @param knownEpoch epoch for which the session still has its state of the chunk, or 0 for none
 * @param newEpoch whether the session needs a new epoch, because it lost that state or encountered
 *     a newer promise
 * @param use what the session is going to do with the chunk
 */
public record RequestedChunk(
        InodeId inode,
        long index,
        boolean write,
        byte[] wrappedKey,
        long knownEpoch,
        boolean newEpoch,
        Use use) {
    /** Returns this request downgraded for a session that may only read the file. */
    RequestedChunk readOnly() {
        return use == Use.FREEZE
                ? this
                : new RequestedChunk(
                        inode, index, write, wrappedKey, knownEpoch, newEpoch, Use.READ_ONLY);
    }

    /** The purpose for which a chunk is requested. */
    public enum Use {
        /** To read; a holder of WRITE may write in the epoch unless the chunk is frozen. */
        READ,
        /** To read, by a session that lacks write permission on the file. */
        READ_ONLY,
        /** To write. */
        CHANGE,
        /**
         * To write, in case the session creates this file soon. Only for a position that has no
         * chunk.
         */
        SPARE,
        /** To clone. The epoch must have no writer. */
        FREEZE,
        /**
         * To read a shared block device without a lease (R8), and with {@code write} to change it.
         */
        SHARED
    }
}
