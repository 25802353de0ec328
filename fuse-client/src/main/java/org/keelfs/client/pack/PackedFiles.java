package org.keelfs.client.pack;

import java.util.function.Function;
import org.keelfs.client.api.Call;
import org.keelfs.model.InodeId;

/**
 * The leases and attributes of files, as a {@link Packer} needs them. Inodes have the numbers that
 * {@code FileSystem} gives.
 */
public interface PackedFiles {
    /** Runs a query under a lease on the file. It gets the server's number of the inode. */
    <T> T underLease(Call call, InodeId inode, Function<InodeId, T> query);

    /**
     * Called when an empty position of a file that this client is writing has received an
     * erasure-coded chunk (pack) with this many data sectors.
     */
    void onInserted(Call call, InodeId inode, long index, int sectors);
}
