package org.keelfs.client.inode;

import org.keelfs.base.Clock;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * Updates access times by the relatime rule (relatime_need_update in fs/inode.c), for reads that
 * reach the daemon. Applications on this mount see a new access time at once, while the server
 * receives it in the background, so that a read costs no round trip. A pending access time is sent
 * before a WRITE lease is returned, and is dropped when a READ lease ends.
 */
public final class AccessTimes {
    /** A read after this time changes the access time even when the file has not changed. */
    private static final long DAY_NS = 24 * 3600 * 1_000_000_000L;

    private final InodeAccess access;
    private final Clock clock;
    private final AtimePolicy rule;
    private final BindMounts binds;
    private final Handles handles;
    private final InodeReader reader;
    private final WriteBacks writeBacks;

    /**
     * @param rule the mount's atime options
     */
    public AccessTimes(
            InodeAccess access,
            Clock clock,
            AtimePolicy rule,
            BindMounts binds,
            Handles handles,
            InodeReader reader,
            WriteBacks writeBacks) {
        this.access = access;
        this.clock = clock;
        this.rule = rule;
        this.binds = binds;
        this.handles = handles;
        this.reader = reader;
        this.writeBacks = writeBacks;
    }

    /**
     * @param handle the handle that was read, or 0 if there is none
     */
    public void onRead(Call call, InodeId inode, long handle) {
        CachedInode known = reader.cached(inode);
        FileHandle open = handles.file(handle);
        int flags = open == null ? 0 : open.flags;
        if (known == null || !isDue(reader.overlay(known.attributes()), flags)) {
            return;
        }
        try (FileState state = access.lock(call, inode)) {
            state.onAccess(clock.wallNs());
        }
        writeBacks.noteAccess(inode);
    }

    /**
     * Whether a read now would change the access time.
     *
     * @param flags of the handle that is read
     */
    public boolean isDue(Attributes seen, int flags) {
        boolean asked = (flags & OpenFlags.NO_ATIME) == 0;
        return asked
                && !seen.inode().isInSnapshot()
                && rule.notes(seen)
                && !InodeFlags.keepsNoAccessTime(seen)
                && (rule.isStrict()
                        || seen.atimeNs() <= seen.mtimeNs()
                        || seen.atimeNs() <= seen.ctimeNs()
                        || clock.wallNs() - seen.atimeNs() >= DAY_NS)
                && binds.notesAccess(seen);
    }
}
