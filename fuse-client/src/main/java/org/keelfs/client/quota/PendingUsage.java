package org.keelfs.client.quota;

import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.UnlinkGrace;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the pending changes that affect quota usage and that only this mount knows about, so that
 * the server's totals include them. Thread-safe. The caller must not hold the lock of any file's
 * state.
 */
public record PendingUsage(
        NamespaceWriter writer,
        FileData data,
        FileStates states,
        WriteBacks writeBacks,
        UnlinkGrace kept) {
    private static final Logger LOG = LoggerFactory.getLogger(PendingUsage.class);

    /**
     * Sends the queued commands and waits for them.
     *
     * @param withSizes whether to also send the sizes of files, after their data
     * @param withRemoved whether to also release the unlinked files that this mount keeps for a
     *     grace period
     */
    void send(boolean withSizes, boolean withRemoved) {
        if (withRemoved) {
            kept.closeAll();
        }
        if (withSizes) {
            List<InodeId> changed =
                    states.all().stream()
                            .filter(FileState::hasPendingModification)
                            .map(state -> state.inode)
                            .toList();
            var _ = data.flushTogether(changed);
            changed.forEach(inode -> unlessRefused(inode, () -> writeBacks.store(inode)));
            writeBacks.sendFlushed(changed);
            for (InodeId inode : changed) {
                if (states.ifPresent(inode) instanceof FileState state
                        && state.hasPendingModification()) {
                    unlessRefused(inode, () -> writeBacks.send(inode));
                }
            }
        }
        writer.drain();
    }

    /**
     * Runs a step for one file and ignores a refusal by the servers, which must not fail calls on
     * other files. The file's own fsync(2) reports it.
     */
    private static void unlessRefused(InodeId inode, Runnable step) {
        try {
            step.run();
        } catch (FsException e) {
            if (e.errno() == Errno.EIO || e.errno() == Errno.EINTR) {
                throw e;
            }
            LOG.debug("{}: its size is not counted yet: {}", inode, e.getMessage());
        }
    }

    /** Sends the size of one file and ignores a failure, which the file's own fsync(2) reports. */
    void trySend(InodeId inode) {
        try {
            writeBacks.send(inode);
        } catch (FsException e) {
            LOG.debug("{}: its size is not counted yet: {}", inode, e.getMessage());
        }
    }
}
