package org.keelfs.client.vfs;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.lock.LockedInodes;
import org.keelfs.model.InodeId;

/**
 * Stops programs that go on as if a suspension had lost nothing. Their next call could destroy
 * synced data. Thread-safe.
 */
final class LossGuard {
    private static final int INODES_MAX = 50_000;

    private final LockedInodes locks;

    /** Inodes that still have only their old name, although a rename or a link has answered 0. */
    private final Set<InodeId> unmoved = ConcurrentHashMap.newKeySet();

    /** Inodes whose leases were broken while file locks were lost. */
    private final Set<InodeId> exposed = ConcurrentHashMap.newKeySet();

    /** Set when {@link #exposed} overflows: all inodes then count as exposed. */
    private volatile boolean allExposed;

    LossGuard(LockedInodes locks) {
        this.locks = locks;
    }

    void onNameDropped(InodeId inode) {
        if (unmoved.size() < INODES_MAX) {
            unmoved.add(inode);
        }
    }

    /** The locks are reclaimed, and these leases were broken. */
    void onResuming(List<InodeId> broken) {
        if (locks.processesWithLostLocks().isEmpty()) {
            exposed.clear();
            allExposed = false;
        } else if (allExposed || exposed.size() + broken.size() > INODES_MAX) {
            allExposed = true;
            exposed.clear();
        } else {
            exposed.addAll(broken);
        }
    }

    /** Reports a dropped rename or link as EIO, once. */
    void requireMoved(InodeId inode) {
        if (!unmoved.isEmpty() && unmoved.remove(inode)) {
            throw new FsException(Errno.EIO, inode + ": its new name was lost in a conflict");
        }
    }

    /** Throws EIO if a call must not change or remove this inode. */
    void beforeChange(Call call, InodeId inode) {
        requireMoved(inode);
        if ((exposed.contains(inode) || allExposed)
                && locks.processesWithLostLocks().stream()
                        .anyMatch(process -> runsUnder(call.pid(), process))) {
            throw new FsException(Errno.EIO, inode + ": the caller has lost a file lock");
        }
    }

    /**
     * Whether a thread belongs to a process or to a descendant, as the command of flock(1) does.
     */
    private static boolean runsUnder(int thread, int process) {
        return thread > 0
                && (Files.exists(Path.of("/proc/" + process + "/task/" + thread))
                        || Stream.iterate(
                                        ProcessHandle.of(thread),
                                        Optional::isPresent,
                                        each -> each.flatMap(ProcessHandle::parent))
                                .flatMap(Optional::stream)
                                .anyMatch(each -> each.pid() == process));
    }
}
