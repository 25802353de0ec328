package org.keelfs.client.permissions;

import java.util.function.IntPredicate;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * Lets Samba open a file that another host is replacing by rename(2). Thread-safe.
 *
 * <p>Samba looks a name up, calls fstat(2), and tells its client that the name does not exist if
 * the link count is 0. On a local disk the rename must fall within a few microseconds for that.
 * Here the fstat waits for a rename in progress, which makes the race common. So Samba sees one
 * link, and opens the file that the name had at its lookup, as open(2) would.
 */
public final class SambaSharedFileSystem extends ForwardingFileSystem {
    private final IntPredicate isSamba;

    /**
     * @param isSamba tells whether a thread ID belongs to smbd
     */
    public SambaSharedFileSystem(FileSystem inner, IntPredicate isSamba) {
        super(inner);
        this.isSamba = isSamba;
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        CachedAttributes answer = inner.getAttributes(call, inode, forSize);
        Attributes file = answer.attributes();
        return file.linkCount() == 0 && file.isRegular() && isSamba.test(call.pid())
                ? new CachedAttributes(file.withLinkCount(1), 0)
                : answer;
    }
}
