package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes getcwd(3) fail in a working directory whose path another host has changed. The kernel
 * answers that call without a request, so a program would otherwise use the old path, which may by
 * now lead to other files. The next lookup of the new path repairs it. One thread calls {@link
 * #check}. Each directory is examined on a thread of its own, because a lookup may wait for another
 * host.
 */
final class MovedDirectories {
    private static final Logger LOG = LoggerFactory.getLogger(MovedDirectories.class);

    /** A check costs a directory that other hosts change one recall. */
    static final long INTERVAL_MS = 2_000;

    /** A rename on this host reaches the kernel's entries within this time. */
    private static final Duration RENAME = Duration.ofMillis(200);

    private static final Set<Errno> NOWHERE =
            Set.of(Errno.ENOENT, Errno.ENOTDIR, Errno.ESTALE, Errno.ENAMETOOLONG);

    private final FileSystem fs;
    private final LocalRenames renames;
    private final KernelCache kernel;
    private final Executor threads;
    private final String device;
    private final Set<WorkingDirectory> underWay = ConcurrentHashMap.newKeySet();

    /**
     * Those that have no name any more, and those whose path their process may not look up. Each
     * try of the latter would go into the audit log.
     */
    private final Set<WorkingDirectory> settled = ConcurrentHashMap.newKeySet();

    /**
     * @param threads starts a virtual thread for each task
     * @param device "major:minor" of this mount
     */
    MovedDirectories(
            FileSystem fs,
            KernelCache kernel,
            LocalRenames renames,
            Executor threads,
            String device) {
        this.renames = renames;
        this.fs = fs;
        this.kernel = kernel;
        this.threads = threads;
        this.device = device;
    }

    /** Begins a check of the working directories of all threads. */
    void check() {
        Map<WorkingDirectory, String> inUse = new WorkingDirectoryScan(device).all();
        settled.retainAll(inUse.keySet());
        inUse.forEach(
                (directory, thread) -> {
                    if (!settled.contains(directory) && underWay.add(directory)) {
                        threads.execute(() -> examine(directory, thread));
                    }
                });
    }

    private void examine(WorkingDirectory directory, String thread) {
        try {
            new PathCheck(directory, thread, callOf(Integer.parseInt(thread))).run();
        } catch (IOException | FsException e) {
            if (e instanceof FsException failed && failed.errno() == Errno.EACCES) {
                settled.add(directory);
            }
            LOG.debug("{} is not checked: {}", directory.inode(), e.getMessage());
        } finally {
            underWay.remove(directory);
        }
    }

    /** Compares the kernel's path of one directory with the true one. */
    private final class PathCheck {
        private final WorkingDirectory directory;
        private final String thread;
        private final Call call;

        /** The {@link LocalRenames#slot}s of the entries that were looked up. */
        private final Set<Integer> walked = new HashSet<>();

        PathCheck(WorkingDirectory directory, String thread, Call call) {
            this.directory = directory;
            this.thread = thread;
            this.call = call;
        }

        void run() {
            if (leadsThere(resolve(directory.from(), directory.top()))) {
                return;
            }
            long since = renames.now();
            Poll.pause(RENAME);
            Set<InodeId> parents = parentsOfStaleEntry();
            if (!parents.isEmpty()
                    && new WorkingDirectoryScan(device).of(thread).equals(Optional.of(directory))
                    && walked.stream().allMatch(slot -> renames.isQuietSince(slot, since))) {
                parents.forEach(parent -> kernel.dropName(parent, directory.below().getLast()));
                if (directory.mayBeNameless()) {
                    settled.add(directory);
                }
            }
        }

        /** Where the kernel may have the directory's entry. Empty if the path is right. */
        private Set<InodeId> parentsOfStaleEntry() {
            InodeId top = resolve(directory.from(), directory.top());
            List<InodeId> ancestors = ancestors();
            int depth = directory.below().size();
            if (!directory.top().isEmpty()
                    && !ancestors.contains(top)
                    && ancestors.size() >= depth) {
                // The source of the bind mount has moved, which changes no path within that mount.
                top = ancestors.get(depth - 1);
            }
            var parents = new HashSet<InodeId>();
            if (top == null || leadsThere(top)) {
                return parents;
            }
            // The kernel's entry is in the present parent if only an ancestor has moved.
            List<Name> name = List.of(directory.below().getLast());
            if (!ancestors.isEmpty()
                    && directory.inode().equals(resolve(ancestors.getFirst(), name))) {
                parents.add(ancestors.getFirst());
            }
            if (resolve(top, directory.below().subList(0, depth - 1)) instanceof InodeId former) {
                parents.add(former);
            }
            return parents;
        }

        private boolean leadsThere(@Nullable InodeId top) {
            return top != null && directory.inode().equals(resolve(top, directory.below()));
        }

        /** From the parent to the root. Empty for a removed directory. */
        private List<InodeId> ancestors() {
            var found = new ArrayList<InodeId>();
            InodeId at = directory.inode();
            while (!at.equals(InodeId.ROOT)
                    && resolve(at, List.of(Name.of(".."))) instanceof InodeId parent
                    && !found.contains(parent)) {
                found.add(parent);
                at = parent;
            }
            return found;
        }

        /** Returns null if the path leads nowhere. */
        private @Nullable InodeId resolve(InodeId from, List<Name> path) {
            try {
                InodeId at = from;
                for (Name name : path) {
                    walked.add(LocalRenames.slot(at, name));
                    at = fs.lookup(call, at, name).attributes().inode();
                }
                return at;
            } catch (FsException e) {
                if (NOWHERE.contains(e.errno())) {
                    return null;
                }
                throw e;
            }
        }
    }

    private static Call callOf(int process) throws IOException {
        Map<String, String> status = Processes.status(process);
        int uid = idOf(status, "Uid");
        return new Call(ProcessCredentials.read(process, uid, idOf(status, "Gid")), 0, 0, true);
    }

    /** The last ID of the line is the one for file systems. */
    private static int idOf(Map<String, String> status, String line) {
        return Integer.parseUnsignedInt(status.getOrDefault(line, "0").replaceFirst(".*\\s", ""));
    }
}
