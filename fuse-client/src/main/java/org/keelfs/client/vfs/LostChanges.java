package org.keelfs.client.vfs;

import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lock.LockedInodes;
import org.keelfs.client.namespace.QueuedCommand;
import org.keelfs.client.namespace.ReplayTarget;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.Replay;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Discards the changes that a conflict with another mount has invalidated, together with everything
 * that depends on them, and reports each loss (rules 2 and 3 of docs/design/suspension.md).
 *
 * <p>One loss can cause others. A lost command stops its job and discards the data that the job has
 * written since. Losing a file's data revokes the locks on that file. A lost lock cancels the
 * commands that its job issued under it. Applications are blocked during this and may hold the
 * locks of their files, so no method takes such a lock or blocks. Thread-safe.
 */
final class LostChanges implements ReplayTarget {
    private static final Logger LOG = LoggerFactory.getLogger(LostChanges.class);

    /**
     * The kernel's caches, and the executors whose threads may block on the kernel.
     *
     * @param notifier runs invalidations one after another
     * @param blocking runs each task on a thread of its own
     */
    record KernelAccess(KernelCache cache, Executor notifier, Executor blocking) {}

    private final VfsParts parts;
    private final Jobs jobs;
    private final Handles handles;
    private final LockedInodes locks;
    private final Recalls recalls;
    private final KernelAccess kernel;

    /**
     * The jobs that have lost a command in the current replay. Their later data has already been
     * discarded.
     */
    private final Set<Job> cut = ConcurrentHashMap.newKeySet();

    LostChanges(
            VfsParts parts,
            Jobs jobs,
            Handles handles,
            LockedInodes locks,
            Recalls recalls,
            KernelAccess kernel) {
        this.parts = parts;
        this.jobs = jobs;
        this.handles = handles;
        this.locks = locks;
        this.recalls = recalls;
        this.kernel = kernel;
    }

    @Override
    public void onDropped(QueuedCommand dropped) {
        dropped.parents().forEach(parts.states()::onLost);
        String what =
                "the "
                        + describe(dropped.command())
                        + (dropped.job().canBeStopped() ? " by job " + dropped.job().id() : "")
                        + " is dropped";
        for (InodeId inode : dropped.subjects()) {
            parts.states().onLost(inode);
            onConflict(inode, what);
        }
        if (Replay.beginsContents(dropped.command()) instanceof InodeId inode) {
            loseLease(inode, true);
        }
        if (dropped.command() instanceof WriteBackCommand writeBack) {
            onDataLost(writeBack.inode());
        } else if (!Replay.setsOnlyTimes(dropped.command()) && cut.add(dropped.job())) {
            jobs.onCommandLost(dropped.job());
            discard(dropped.job(), dropped.sinceNs());
        }
        if (dropped.changesPermissions()) {
            dropped.subjects().forEach(inode -> discardWrites(inode, dropped.sinceNs()));
        }
    }

    /**
     * Drops the unsaved data of a file if any job has written it since this {@link
     * System#nanoTime}. Such a job has relied on permissions that are now lost, and its data must
     * not become readable under the old ones.
     */
    private void discardWrites(InodeId inode, long sinceNs) {
        List<FileWriters.Writes> writes = parts.writers().of(inode);
        boolean isMapped =
                parts.states().ifPresent(inode) instanceof FileState state
                        && state.mayHaveDirtyPages();
        // A file that only callers without a job have written has no recorded writes.
        boolean isWritten =
                writes.isEmpty()
                        ? parts.writers().hasDirtyData(inode)
                        : writes.stream().anyMatch(each -> each.lastNs() - sinceNs >= 0);
        if (isOwnedFile(inode) && (isWritten || isMapped)) {
            parts.writer()
                    .replay(
                            queued ->
                                    queued.sinceNs() - sinceNs >= 0
                                            && queued.command() instanceof WriteBackCommand size
                                            && size.inode().equals(inode),
                            this);
            loseLease(inode, false);
        }
    }

    private static String describe(NamespaceCommand<?> command) {
        return switch (command) {
            case CreateCommand _ -> "creation";
            case LinkCommand _ -> "new link";
            case UnlinkCommand _ -> "removal";
            case RenameCommand _ -> "rename";
            case WriteBackCommand _ -> "new size";
            default -> "change of attributes";
        };
    }

    @Override
    public void onReplayed(Collection<InodeId> inodes) {
        cut.clear();
        inodes.forEach(this::refresh);
    }

    /** The session is evicted, and all unsaved changes are about to be dropped. */
    void onSessionLost() {
        cut.clear();
        for (QueuedCommand lost : parts.writer().queued()) {
            if (Replay.isChange(lost.command()) && !Replay.setsOnlyTimes(lost.command())) {
                jobs.onCommandLost(lost.job());
            }
        }
        parts.writers().filesWith(_ -> true).stream()
                .filter(parts.writers()::hasDirtyData)
                .forEach(this::warnWriters);
    }

    /**
     * Drops the unsaved changes that a job and its descendants have made since this {@link
     * System#nanoTime}. Earlier data is kept, because otherwise git, for example, would be left
     * with empty objects whose directory entries are committed.
     */
    void discard(Job job, long sinceNs) {
        if (!job.canBeStopped()) {
            return;
        }
        Set<InodeId> written =
                Set.copyOf(
                        parts.writers()
                                .filesWith(
                                        writes ->
                                                writes.job().isWithin(job)
                                                        && writes.lastNs() - sinceNs >= 0));
        Predicate<QueuedCommand> isOfJob =
                queued ->
                        queued.command() instanceof WriteBackCommand writeBack
                                ? written.contains(writeBack.inode())
                                : queued.job().isWithin(job) && Replay.isChange(queued.command());
        parts.writer()
                .replay(queued -> queued.sinceNs() - sinceNs >= 0 && isOfJob.test(queued), this);

        // A write that is still waiting has no dirty data yet, but uses the lease.
        Set<InodeId> lost = new LinkedHashSet<>();
        written.stream()
                .filter(
                        inode ->
                                parts.writers().hasDirtyData(inode)
                                        || parts.leases().isInUse(inode))
                .forEach(lost::add);
        mappedBy(job).forEach(state -> lost.add(state.inode));
        lost.forEach(inode -> loseLease(inode, false));
    }

    /** Returns the files whose mapped pages this job or its descendants may have modified. */
    List<FileState> mappedBy(Job job) {
        return handles.writable()
                .filter(handle -> handle.isMappable() && handle.job.isWithin(job))
                .map(handle -> parts.states().ifPresent(handle.inode))
                .filter(state -> state != null && state.mayHaveDirtyPages())
                .distinct()
                .toList();
    }

    /**
     * Attributes the write-back of a mapped page to a job, and returns the call in that job. All
     * mappings of a file share their pages, and the kernel writes them through any writable handle.
     * If a stopped job has the file open for writing, the page is therefore attributed to it, and
     * the write fails.
     */
    Call ofMappedPage(Call call, InodeId inode, long handle) {
        Job job = handles.file(handle) instanceof Handles.FileHandle open ? open.job : Job.NONE;
        if (jobs.isAnyStopped()) {
            job =
                    handles.writable()
                            .filter(open -> open.inode.equals(inode) && open.job.isStopped())
                            .map(open -> open.job)
                            .findAny()
                            .orElse(job);
        }
        if (job.isStopped()
                && parts.states().ifPresent(inode) instanceof FileState state
                && !state.errors.hasUnreported()) {
            onConflict(inode, "its mapped pages are dropped");
        }
        job.onChange(System.nanoTime());
        return call.in(job);
    }

    /**
     * Called when a job ceases to be stopped. Drops what it has stored into mapped pages in the
     * meantime, which must not be written.
     */
    void dropMappedPages(Job job) {
        mappedBy(job).forEach(this::dropStalePages);
    }

    /**
     * Drops the pages of a file that was open when the previous process ended, because nobody knows
     * whether it is mapped. Modified pages are written back. Never waits.
     *
     * @param areStale whether the caller has begun {@link FileState#beginStalePages}, so that they
     *     are lost instead
     */
    void dropInheritedPages(FileState state, boolean areStale) {
        int errorsBefore = state.errors.count();
        kernel.blocking.execute(
                () -> {
                    try {
                        if (areStale) {
                            invalidateStalePages(state, errorsBefore);
                        } else {
                            kernel.cache.invalidateData(state.inode, 0, 0);
                        }
                    } finally {
                        state.pages.areInherited = false;
                    }
                });
    }

    /** Drops the kernel's pages of a file without a lease. Never waits. */
    void dropPages(InodeId inode) {
        kernel.blocking.execute(() -> kernel.cache.invalidateData(inode, 0, 0));
    }

    /** Whether this is a regular file whose WRITE lease the mount holds. */
    boolean isOwnedFile(InodeId inode) {
        return parts.states().ifPresent(inode) instanceof FileState state
                && state.ownedOrNull() != null;
    }

    /** Invalidates the cached metadata of an inode so that it is read again. The lease is kept. */
    void refresh(InodeId inode) {
        boolean isDirectory = !isOwnedFile(inode) && recalls.mayBeDirectory(inode);
        recalls.forget(inode);
        kernel.notifier.execute(
                () -> {
                    boolean _ =
                            isDirectory
                                    ? kernel.cache.invalidateData(inode, 0, 0)
                                    : kernel.cache.invalidateAttributes(inode);
                });
    }

    /**
     * Gives up a lease without a flush. Dirty data goes to lost+found.
     *
     * @param whole see {@link LostFiles#keep}
     */
    void loseLease(InodeId inode, boolean whole) {
        // A successor must not find the lease gone, and take the pages for valid.
        FileState mapped =
                parts.states().ifPresent(inode) instanceof FileState file
                                && isOwnedFile(inode)
                                && file.mayHaveDirtyPages()
                        ? file
                        : null;
        if (mapped != null) {
            mapped.beginStalePages();
        }
        parts.leases().onBroken(inode);
        if (recalls.onBroken(inode, whole)) {
            onConflict(inode, "its unsynced contents are not written");
            onDataLost(inode);
        }
        FileState state = parts.states().ifPresent(inode);
        if (mapped != null) {
            dropStalePages(mapped);
            mapped.endStalePages();
        } else {
            kernel.notifier.execute(() -> kernel.cache.invalidateData(inode, 0, 0));
        }
        if (state != null && state.handles.isOpen()) {
            kernel.blocking.execute(() -> pin(inode));
        }
    }

    private void onDataLost(InodeId inode) {
        warnWriters(inode);
        locks.revoke(inode);
    }

    private void warnWriters(InodeId inode) {
        if (parts.states().ifPresent(inode) instanceof FileState state) {
            for (FileWriters.Writes writes : parts.writers().of(inode)) {
                jobs.onDataLost(writes.job(), writes.thread(), inode, state.errors::hasUnreported);
            }
        }
    }

    private void dropStalePages(FileState state) {
        int errorsBefore = state.errors.count();
        state.beginStalePages();
        kernel.blocking.execute(() -> invalidateStalePages(state, errorsBefore));
    }

    /**
     * Invalidates a file's pages. The kernel first writes back its dirty pages, which blocks until
     * the session has resumed.
     */
    private void invalidateStalePages(FileState state, int errorsBefore) {
        try {
            kernel.cache.invalidateData(state.inode, 0, 0);
            if (state.errors.count() > errorsBefore) {
                onConflict(state.inode, "its mapped pages are dropped");
            }
        } finally {
            state.endStalePages();
        }
    }

    private void pin(InodeId inode) {
        try {
            recalls.pinIfOpen(inode);
        } catch (FsException e) {
            LOG.debug("{} is open without a pin: {}", inode, e.getMessage());
        }
    }

    Conflicts conflicts() {
        return recalls.conflicts;
    }

    /** Reports a loss in the log and to {@code keelfs status}. */
    void onConflict(InodeId inode, String what) {
        recalls.conflicts.add(inode);
        LOG.error(
                "Conflict at {} after the suspension: {}",
                Printable.of(parts.cache().path(inode)),
                what);
    }
}
