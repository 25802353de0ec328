package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.stream.Gatherers;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes back all pending changes of a mount, for example before an unmount or a snapshot, and
 * lists the files that could not be saved.
 */
public final class FinalFlush {
    private static final Logger LOG = LoggerFactory.getLogger(FinalFlush.class);

    /** Maximum number of small files whose layouts are requested in one call. */
    private static final int TOGETHER_MAX = 512;

    private static final Predicate<InodeId> ALL = _ -> true;

    private final NamespaceWriter writer;
    private final FileData data;
    private final FileStates states;
    private final WriteBacks writeBacks;
    private final DirectOperations direct;
    private final KernelCache kernel;

    private final FileWriters writers;
    private final ClosedFiles closed;
    private final Executor waiters;
    private final Deadlines deadlines;

    FinalFlush(VfsParts parts, WriteBacks writeBacks, DirectOperations direct, KernelCache kernel) {
        this.closed = parts.closed();
        this.waiters = parts.waiters();
        this.deadlines = parts.leases().deadlines();
        this.direct = direct;
        this.writer = parts.writer();
        this.data = parts.data();
        this.states = parts.states();
        this.writers = parts.writers();
        this.writeBacks = writeBacks;
        this.kernel = kernel;
    }

    /** Makes the kernel write back what applications have stored into mapped pages. */
    public void flushMappedPages() {
        flushMappedPages(ALL);
    }

    private void flushMappedPages(Predicate<InodeId> isChosen) {
        for (FileState state : states.all()) {
            if (state.mayHaveDirtyPages() && isChosen.test(state.inode)) {
                kernel.invalidateData(state.inode, 0, 0);
            }
        }
    }

    /**
     * Marks dirty mapped pages as lost, because the mount is terminating before {@link
     * #flushMappedPages} has finished.
     */
    public void giveUpMappedPages() {
        states.all().stream()
                .filter(FileState::mayHaveDirtyPages)
                .forEach(FileState::beginStalePages);
    }

    /** Makes everything durable. Tries all files, and then throws the first failure. */
    public void flushAll() {
        closed.endConstructions(ALL);
        flush(data.dirtyInodes(), states.all().stream().map(state -> state.inode).toList());
    }

    /**
     * Flushes the files side by side, because each would otherwise wait for what was written during
     * the others.
     */
    private void flush(List<InodeId> dirty, Collection<InodeId> changed) {
        List<FsException> failures = new CopyOnWriteArrayList<>();
        Set<InodeId> owned = new LinkedHashSet<>(changed);
        for (List<InodeId> some :
                dirty.stream().gather(Gatherers.windowFixed(TOGETHER_MAX)).toList()) {
            List<CompletableFuture<?>> flushes = new ArrayList<>(List.of(data.flushTogether(some)));
            for (InodeId inode : some) {
                boolean isBusy =
                        states.ifPresent(inode) instanceof FileState state
                                && state.handles.isOpenForWriting();
                Runnable step =
                        isBusy && owned.remove(inode)
                                ? () -> writeBacks.storeAndSend(inode)
                                : () -> writeBacks.store(inode);
                flushes.add(
                        CompletableFuture.runAsync(() -> flush(inode, step, failures), waiters));
            }
            for (CompletableFuture<?> flush : flushes) {
                deadlines.awaitEnd(flush, "write-back");
                var _ = flush.join();
            }
        }
        writeBacks.sendFlushed(owned);
        for (InodeId inode : owned) {
            // Another thread has locked the file or is sending its changes, or the server was
            // unreachable.
            if (states.ifPresent(inode) instanceof FileState left
                    && left.hasPendingModification()) {
                flush(inode, () -> writeBacks.send(inode), failures);
            }
        }
        direct.syncAll();
        writer.sync();
        writers.sweep();
        if (!failures.isEmpty()) {
            throw failures.getFirst();
        }
    }

    /**
     * Makes everything that applications have written so far durable, like sync(2). Later writes do
     * not delay it.
     */
    public void sync() {
        flushMappedPages();
        storeChanges(ALL);
    }

    /**
     * Handles syncfs(2), for which the kernel has already sent its pages. Each loss that no
     * fsync(2) has reported is reported once, as ENOSPC if a lack of space has caused all of them,
     * and otherwise as EIO.
     *
     * @param owner whether the caller is root or the owner of the mount. Other users cannot consume
     *     the report meant for them
     */
    public void syncAndReport(boolean owner) {
        syncWithoutReport();
        List<FileState> lost = takeUnreportedStates(owner);
        boolean isForSpace = lost.stream().allMatch(state -> state.errors.after(0) == Errno.ENOSPC);
        FsException.require(
                lost.isEmpty(),
                isForSpace ? Errno.ENOSPC : Errno.EIO,
                "changes of " + Plural.of(lost.size(), "file") + " were lost");
    }

    /** Handles sync(2), which returns no error, and so leaves losses to be reported later. */
    public void syncWithoutReport() {
        closed.endConstructions(ALL);
        storeChanges(ALL);
    }

    /** Saves the chosen files and all directory entries, and leaves losses to be reported later. */
    void syncOnly(Predicate<InodeId> isChosen) {
        flushMappedPages(isChosen);
        closed.endConstructions(isChosen);
        storeChanges(isChosen);
    }

    /**
     * Returns the inodes whose loss {@link #syncAndReport} would report, which it then will not.
     */
    public List<InodeId> takeUnreported(boolean owner) {
        return takeUnreportedStates(owner).stream().map(state -> state.inode).toList();
    }

    private List<FileState> takeUnreportedStates(boolean owner) {
        return states.all().stream().filter(state -> state.errors.tellSync(owner)).toList();
    }

    private void storeChanges(Predicate<InodeId> isChosen) {
        List<InodeId> dirty = data.dirtyInodes().stream().filter(isChosen).toList();
        Set<InodeId> changed = new LinkedHashSet<>(dirty);
        states.all().stream()
                .filter(
                        state ->
                                state.hasPendingModification()
                                        || (state.ownedOrNull() instanceof OwnedFile file
                                                && file.needsConfirmation()))
                .map(state -> state.inode)
                .filter(isChosen)
                .forEach(changed::add);
        flush(dirty, changed);
    }

    private static void flush(InodeId inode, Runnable step, List<FsException> failures) {
        try {
            step.run();
        } catch (FsException e) {
            if (e.errno() == Errno.EINTR) {
                throw e; // The caller was killed. Nothing is wrong with this file.
            }
            LOG.error("{}: not flushed: {}", inode, e.getMessage());
            failures.add(e);
        }
    }

    /**
     * Returns the inodes with data that the nodes do not have yet, or with changes that the server
     * does not have yet.
     */
    public List<InodeId> unsaved() {
        Set<InodeId> unsaved = new LinkedHashSet<>(data.dirtyInodes());
        unsaved.addAll(writer.pendingChanges());
        for (FileState state : states.all()) {
            if (state.hasPendingModification() || state.pages.stale.get() > 0) {
                unsaved.add(state.inode);
            }
        }
        return List.copyOf(unsaved);
    }

    /**
     * Returns the inodes whose changes were lost, for example with an evicted session, and whose
     * loss no fsync(2) has reported.
     */
    public List<InodeId> lost() {
        return states.all().stream()
                .filter(state -> state.errors.hasUnreported())
                .map(state -> state.inode)
                .toList();
    }
}
