package org.keelfs.client.vfs;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores what applications have changed through shared mappings, for an unlock (rule 4 of
 * docs/design/suspension.md). The kernel reports neither a mapping nor a store into it. The mount
 * can only make it drop a file's pages, which writes back the dirty ones. Thread-safe.
 */
final class MappedPages {
    private static final Logger LOG = LoggerFactory.getLogger(MappedPages.class);

    private final VfsParts parts;
    private final WriteBacks writeBacks;
    private final KernelCache kernel;
    private final Set<InodeId> inBackground = ConcurrentHashMap.newKeySet();

    MappedPages(VfsParts parts, WriteBacks writeBacks, KernelCache kernel) {
        this.parts = parts;
        this.writeBacks = writeBacks;
        this.kernel = kernel;
    }

    /** Makes all earlier stores into a file's mappings durable. Waits like fsync(2). */
    void store(FileState state) {
        long beganNs = System.nanoTime();
        kernel.invalidateData(state.inode, 0, 0);
        if (state.pages.wereWrittenBack && parts.writers().hasDirtyData(state.inode)) {
            writeBacks.store(state.inode);
            writeBacks.send(state.inode);
        }
        state.pages.onStoredUntil(beganNs);
    }

    /** Begins to {@link #store} a file, unless that is in progress. Never waits. */
    void storeLater(FileState state) {
        if (inBackground.add(state.inode)) {
            parts.waiters().execute(() -> storeInBackground(state));
        }
    }

    private void storeInBackground(FileState state) {
        try {
            store(state);
        } catch (FsException e) {
            LOG.debug("{}: mapped pages are stored later: {}", state.inode, e.getMessage());
        } finally {
            inBackground.remove(state.inode);
        }
    }

    /** Kills a thread's process if it can modify the file through a mapping, and says whether. */
    boolean killIfMapping(int thread, InodeId inode) {
        boolean killed = kernel.killIfMapping(thread, inode);
        if (killed) {
            LOG.error(
                    "Conflict at {}: process {} is killed, because it has mapped the file and lost its lock",
                    Printable.of(parts.cache().path(inode)),
                    thread);
        }
        return killed;
    }
}
