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
 * Sends all that changes usage sums and that only this mount knows. Thread-safe. The caller has
 * locked no file's state.
 */
public record UnsentUsage(
        NamespaceWriter writer,
        FileData data,
        FileStates states,
        WriteBacks writeBacks,
        UnlinkGrace kept) {
    private static final Logger LOG = LoggerFactory.getLogger(UnsentUsage.class);

    /**
     * Sends the queue of commands, and waits.
     *
     * @param withSizes also the sizes of files, after their bytes
     * @param withRemoved also ends the removed files that this mount keeps for a moment
     */
    void send(boolean withSizes, boolean withRemoved) {
        if (withRemoved) {
            kept.closeAll();
        }
        if (withSizes) {
            List<InodeId> changed =
                    states.all().stream()
                            .filter(FileState::hasUnsentChange)
                            .map(state -> state.inode)
                            .toList();
            var _ = data.flushTogether(changed);
            changed.forEach(inode -> unlessRefused(inode, () -> writeBacks.store(inode)));
            writeBacks.sendFlushed(changed);
            for (InodeId inode : changed) {
                if (states.ifPresent(inode) instanceof FileState state && state.hasUnsentChange()) {
                    unlessRefused(inode, () -> writeBacks.send(inode));
                }
            }
        }
        writer.drain();
    }

    /**
     * A file that the servers refuse must not fail the calls on other files. Its own fsync(2)
     * reports it.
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

    /** Sends the size of one file. Its own fsync(2) reports a failure. */
    void trySend(InodeId inode) {
        try {
            writeBacks.send(inode);
        } catch (FsException e) {
            LOG.debug("{}: its size is not counted yet: {}", inode, e.getMessage());
        }
    }
}
