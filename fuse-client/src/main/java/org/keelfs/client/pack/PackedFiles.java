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
     * An empty position of a file that this client writes has got a pack with this many sectors of
     * data.
     */
    void onInserted(Call call, InodeId inode, long index, int sectors);
}
