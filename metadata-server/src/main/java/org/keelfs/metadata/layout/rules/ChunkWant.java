package org.keelfs.metadata.layout.rules;

import org.keelfs.model.InodeId;

/**
 * One chunk that a session asks for.
 *
 * @param inode the file
 * @param index the chunk's position in it
 * @param write whether the chunk is made where there is none
 * @param wrappedKey for a chunk that is made; not to be changed
 * @param knownEpoch epoch in which the session still has its state of the chunk, 0 for none
 * @param newEpoch whether the session lost that state or met a newer promise
 * @param use what the session is going to do with the chunk
 */
public record ChunkWant(
        InodeId inode,
        long index,
        boolean write,
        byte[] wrappedKey,
        long knownEpoch,
        boolean newEpoch,
        Use use) {
    /** The same want of a session that may only read the file. */
    ChunkWant readOnly() {
        return use == Use.FREEZE
                ? this
                : new ChunkWant(
                        inode, index, write, wrappedKey, knownEpoch, newEpoch, Use.READ_ONLY);
    }

    /** The purpose for which a chunk is wanted. */
    public enum Use {
        /** To read; a holder of WRITE may write in the epoch unless the chunk is frozen. */
        READ,
        /** To read, by a session that has no right to write the file. */
        READ_ONLY,
        /** To write. */
        CHANGE,
        /**
         * To write, if the session creates such a file soon. Only for a position that has no chunk.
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
