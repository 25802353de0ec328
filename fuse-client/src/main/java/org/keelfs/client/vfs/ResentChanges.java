package org.keelfs.client.vfs;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.Receipt;
import org.keelfs.model.Attributes;
import org.keelfs.wire.AttributesCodec;

/**
 * Replies to requests that had taken effect when the previous process of the mount ended, and that
 * the kernel has sent again (docs/design/restart.md). The kernel may cache nothing of these
 * replies, because other mounts may have changed the names since.
 */
record ResentChanges(InodeReader reader, Handles handles, OpenOperations opens, Jobs jobs) {
    /** Whether an earlier process has carried out the current request. */
    static boolean hasTakenEffect() {
        Receipt receipt = Receipt.current();
        return !receipt.earlier(Fact.Applied.class).isEmpty()
                || !receipt.earlier(Fact.Written.class).isEmpty();
    }

    /** The inode to which the current request has already given a name, or null. */
    @Nullable Entry entry(Call call) {
        List<Fact.Applied> applied = Receipt.current().earlier(Fact.Applied.class);
        if (applied.isEmpty() || applied.getFirst().made().getInode() == 0) {
            return null;
        }
        Attributes made = AttributesCodec.decode(applied.getFirst().made());
        try {
            return new Entry(reader.attributes(call, made.inode()), 0, 0);
        } catch (FsException e) {
            if (e.errno() != Errno.ESTALE) {
                throw e;
            }
            return new Entry(made, 0, 0);
        }
    }

    /** The file that the current request has already created or opened, or null. */
    @Nullable Created created(Call call, int flags) {
        if (handles.ofResentRequest() instanceof Opened opened
                && handles.file(opened.handle()) instanceof Handles.FileHandle open) {
            return new Created(new Entry(reader.attributes(call, open.inode), 0, 0), opened);
        }
        return entry(call) instanceof Entry made
                ? new Created(
                        made,
                        opens.openFound(
                                jobs.identify(call),
                                made.attributes().inode(),
                                flags & ~OpenFlags.TRUNCATE))
                : null;
    }

    /** Like {@link #created}, but null if the file has lost its pin, because nobody has seen it. */
    @Nullable Created unnamed(Call call, int flags) {
        try {
            return created(call, flags);
        } catch (FsException e) {
            if (e.errno() != Errno.ESTALE) {
                throw e;
            }
            return null;
        }
    }

    /**
     * The flags of an open(2) without O_TRUNC, if the current request has already truncated the
     * file.
     */
    static int flagsLeft(int flags) {
        boolean isTruncated =
                Receipt.current().earlier(Fact.Applied.class).stream()
                        .anyMatch(Fact.Applied::resizes);
        return isTruncated ? flags & ~OpenFlags.TRUNCATE : flags;
    }
}
