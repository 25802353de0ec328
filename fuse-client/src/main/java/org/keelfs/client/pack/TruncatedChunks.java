package org.keelfs.client.pack;

import org.keelfs.client.api.Call;
import org.keelfs.model.InodeId;

/** Removes the data that a truncation has cut off from erasure-coded chunks (packs). */
@FunctionalInterface
public interface TruncatedChunks {
    /**
     * Replaces the pack beneath a file's last chunk, if it has one. The caller has erased the end
     * of that chunk, uses the WRITE lease and holds the file's lock.
     *
     * @param inode the server's number
     * @param flush stores the file's dirty data
     */
    void dropRest(Call call, InodeId inode, long index, Runnable flush);
}
