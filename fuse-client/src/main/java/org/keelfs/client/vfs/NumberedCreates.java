package org.keelfs.client.vfs;

import java.util.concurrent.Semaphore;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.data.FileData;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CreateCommand;

/**
 * Numbers a new file from the session's pool although the server decides its creation, so that its
 * first write finds a spare chunk and needs no round trip for a layout
 * (docs/design/metadata-operations.md). Thread-safe.
 */
final class NumberedCreates {
    /** Sends a create to the server, and waits. */
    interface Submission {
        /**
         * @param onLeased runs if the reply grants the lease on the new inode
         */
        Attributes submit(CreateCommand create, Runnable onLeased);
    }

    private final NamespaceWriter writer;
    private final FileData data;

    /** The server takes numbers only in ascending order, which two requests would not keep. */
    private final Semaphore turn = new Semaphore(1);

    NumberedCreates(VfsParts parts) {
        this.writer = parts.writer();
        this.data = parts.data();
    }

    Attributes create(CreateCommand create, Submission submission) {
        if (turn.tryAcquire()) {
            try {
                long number = writer.drawInode();
                if (number != 0) {
                    return submission.submit(
                            create.withInode(number), data.withholdSpareChunk(new InodeId(number)));
                }
            } catch (FsException e) {
                // EINVAL: a queued create has overtaken this one, or the session is new.
                if (e.errno() != Errno.EINVAL) {
                    throw e;
                }
            } finally {
                turn.release();
            }
        }
        return submission.submit(create, () -> {});
    }
}
