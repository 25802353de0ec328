package org.keelfs.client.vfs;

import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.LeaseReturns;
import org.keelfs.client.lock.LockedInodes;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.namespace.ReplayTarget;
import org.keelfs.lease.LateChanges;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.Replay;
import org.keelfs.namespace.WriteBackCommand;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resumes a suspended session (docs/design/suspension.md). Programs wait meanwhile, and may hold
 * the locks of their files, so no step takes one.
 *
 * @param notifier runs invalidations of the kernel's caches one after another
 * @param blocking runs each task on a thread of its own
 */
record Resumption(
        VfsParts parts,
        LeaseReturns returns,
        LockedInodes locks,
        Recalls recalls,
        KernelCache kernel,
        Executor notifier,
        Executor blocking)
        implements ReplayTarget {
    private static final Logger LOG = LoggerFactory.getLogger(Resumption.class);

    /** Returns early when the server has changed. The next attempt begins from the start. */
    void run(RestartedServer server) {
        List<InodeId> queued = parts.writer().written();
        Set<InodeId> needed = new LinkedHashSet<>(queued);
        parts.leases().held().stream().filter(this::mayHaveChanges).forEach(needed::add);
        if (!server.beginResume(needed)) {
            return;
        }
        Map<InodeId, LeaseVerdict> verdicts = returns.judgeAll(server, queued);
        locks.reclaimAll(server, inode -> onConflict(inode, "its file locks are lost"));
        if (!server.isThere()) {
            return;
        }

        parts.guard()
                .onResuming(
                        verdicts.keySet().stream()
                                .filter(inode -> verdicts.get(inode) != LeaseVerdict.KEPT)
                                .toList());
        var late = new LateChanges(verdicts, locks.lastExposedNs());
        Set<InodeId> lost = new HashSet<>();
        Set<InodeId> replayed = new HashSet<>(queued);
        verdicts.forEach(
                (inode, verdict) -> {
                    OwnedFile file =
                            parts.states().ifPresent(inode) instanceof FileState state
                                    ? state.ownedOrNull()
                                    : null;
                    if (verdict == LeaseVerdict.LOST
                            || (file != null && !late.keeps(inode, file.unsavedSinceNs))) {
                        lost.add(inode);
                    } else if (verdict != LeaseVerdict.KEPT && !replayed.contains(inode)) {
                        refresh(inode);
                    }
                });
        parts.writer().beginReplay(late, lost, this);
        lost.forEach(inode -> lose(inode, false));
        // The sender may have taken the last answer since.
        queued.stream().filter(inode -> !parts.writer().isPending(inode)).forEach(this::refresh);
        server.resume(
                needed.stream()
                        .filter(
                                inode ->
                                        verdicts.get(inode) == LeaseVerdict.UNCHANGED
                                                && !lost.contains(inode)
                                                && isFile(inode))
                        .toList());
    }

    private boolean isFile(InodeId inode) {
        return parts.states().ifPresent(inode) instanceof FileState state
                && state.ownedOrNull() != null;
    }

    private boolean mayHaveChanges(InodeId inode) {
        return parts.leases().holds(inode, LeaseMode.WRITE)
                && (parts.leases().isInUse(inode)
                        || parts.data().isDirty(inode)
                        || (parts.states().ifPresent(inode) instanceof FileState state
                                && (state.hasUnsentChange() || state.mayHaveDirtyPages())));
    }

    /** The lease stays, but the rows under it are read again. */
    private void refresh(InodeId inode) {
        boolean isDirectory = !isFile(inode) && recalls.mayBeDirectory(inode);
        recalls.forget(inode);
        notifier.execute(
                () -> {
                    boolean _ =
                            isDirectory
                                    ? kernel.invalidateData(inode, 0, 0)
                                    : kernel.invalidateAttributes(inode);
                });
    }

    private void lose(InodeId inode, boolean whole) {
        boolean wasOwned = isFile(inode);
        parts.leases().onBroken(inode);
        if (recalls.onBroken(inode, whole)) {
            onConflict(inode, "its unsent bytes are dropped");
            locks.revoke(inode);
        }
        FileState state = parts.states().ifPresent(inode);
        if (state != null && wasOwned && state.mayHaveDirtyPages()) {
            state.pages.stale.incrementAndGet();
            blocking.execute(() -> dropStalePages(state));
        } else {
            notifier.execute(() -> kernel.invalidateData(inode, 0, 0));
        }
        if (state != null && state.handles.isOpen()) {
            blocking.execute(() -> pin(inode));
        }
    }

    /** The kernel first sends its dirty pages. That waits until the session has resumed. */
    private void dropStalePages(FileState state) {
        try {
            kernel.invalidateData(state.inode, 0, 0);
            if (state.errors.hasUnreported()) {
                onConflict(state.inode, "its mapped pages are dropped");
            }
        } finally {
            state.pages.stale.decrementAndGet();
        }
    }

    private void pin(InodeId inode) {
        try {
            recalls.pinIfOpen(inode);
        } catch (FsException e) {
            LOG.debug("{} is open without a pin: {}", inode, e.getMessage());
        }
    }

    private void onConflict(InodeId inode, String what) {
        recalls.conflicts.add(inode);
        LOG.error(
                "Conflict at {} after the suspension: {}",
                Printable.of(parts.cache().path(inode)),
                what);
    }

    @Override
    public void onDropped(
            NamespaceCommand<?> command, List<InodeId> subjects, List<InodeId> parents) {

        parents.forEach(parts.states()::onLost);
        if (command instanceof RenameCommand || command instanceof LinkCommand) {
            subjects.forEach(parts.guard()::onNameDropped);
        }
        for (InodeId inode : subjects) {
            parts.states().onLost(inode);
            onConflict(
                    inode,
                    "the operation "
                            + command.getClass().getSimpleName().replace("Command", "")
                            + " is dropped");
        }
        if (Replay.beginsContents(command) instanceof InodeId inode) {
            lose(inode, true);
        } else if (command instanceof WriteBackCommand writeBack) {
            locks.revoke(writeBack.inode());
        }
    }

    @Override
    public void onReplayed(Collection<InodeId> inodes) {
        inodes.forEach(this::refresh);
    }
}
