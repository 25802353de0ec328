package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.keelfs.base.FsException;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Saves all changes of a mount that ends, and names the files that could not be saved. */
public final class FinalFlush {
    private static final Logger LOG = LoggerFactory.getLogger(FinalFlush.class);

    private final NamespaceWriter writer;
    private final FileData data;
    private final FileStates states;
    private final WriteBacks writeBacks;
    private final KernelCache kernel;

    FinalFlush(
            NamespaceWriter writer,
            FileData data,
            FileStates states,
            WriteBacks writeBacks,
            KernelCache kernel) {
        this.writer = writer;
        this.data = data;
        this.states = states;
        this.writeBacks = writeBacks;
        this.kernel = kernel;
    }

    /** Makes the kernel send what programs have stored into mapped pages. */
    public void flushMappedPages() {
        for (FileState state : states.all()) {
            if (state.mayHaveDirtyPages()) {
                kernel.invalidateData(state.inode, 0, 0);
            }
        }
    }

    /** Makes everything durable. Tries all files, and then throws the first failure. */
    public void flushAll() {
        List<FsException> failures = new ArrayList<>();
        for (InodeId inode : data.dirtyInodes()) {
            flush(inode, () -> data.flush(inode), failures);
        }
        List<InodeId> owned = states.all().stream().map(state -> state.inode).toList();
        writeBacks.sendFlushed(owned);
        for (FileState left : states.all()) {
            // Another thread has locked the file or is sending its changes, or the server was away.
            if (left.hasUnsentChange()) {
                flush(left.inode, () -> writeBacks.send(left.inode), failures);
            }
        }
        writer.sync();
        if (!failures.isEmpty()) {
            throw failures.getFirst();
        }
    }

    private static void flush(InodeId inode, Runnable step, List<FsException> failures) {
        try {
            step.run();
        } catch (FsException e) {
            LOG.error("{}: not flushed: {}", inode, e.getMessage());
            failures.add(e);
        }
    }

    /**
     * Inodes with bytes that the nodes do not have yet, or changes that the server does not have.
     */
    public List<InodeId> unsaved() {
        Set<InodeId> unsaved = new LinkedHashSet<>(data.dirtyInodes());
        unsaved.addAll(writer.unsent());
        for (FileState state : states.all()) {
            if (state.hasUnsentChange()) {
                unsaved.add(state.inode);
            }
        }
        return List.copyOf(unsaved);
    }

    /**
     * Inodes whose changes were lost, for example with an evicted session. No fsync(2) has reported
     * the loss.
     */
    public List<InodeId> lost() {
        return states.all().stream()
                .filter(state -> state.errors.hasUnreported())
                .map(state -> state.inode)
                .toList();
    }
}
