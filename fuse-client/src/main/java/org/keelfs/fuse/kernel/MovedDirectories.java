package org.keelfs.fuse.kernel;

import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;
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
 * now lead to other files. The next lookup of the new path repairs it. Confined to one platform
 * thread.
 */
final class MovedDirectories {
    private static final Logger LOG = LoggerFactory.getLogger(MovedDirectories.class);

    /** A check costs a directory that other hosts change one recall. */
    static final long INTERVAL_MS = 2_000;

    /** A rename on this host reaches the kernel's entries within this time. */
    private static final Duration RENAME = Duration.ofMillis(200);

    /** A directory to which its path did not lead, and the count of that path's local renames. */
    private record Suspect(
            WorkingDirectory directory, String process, Call call, OptionalLong renames) {}

    private final FileSystem fs;
    private final LocalRenames renames;
    private final Map<String, ListedMount> mounts = new HashMap<>();
    private final KernelCache kernel;
    private final String device;
    private final NativeBuffer buffer = new NativeBuffer(NativeBuffer.PAGE);

    /** Those whose path their process may not look up. Each try would go into the audit log. */
    private final Set<WorkingDirectory> denied = new HashSet<>();

    /**
     * @param device "major:minor" of this mount
     */
    MovedDirectories(FileSystem fs, KernelCache kernel, LocalRenames renames, String device) {
        this.renames = renames;
        this.fs = fs;
        this.kernel = kernel;
        this.device = device;
    }

    /** Checks the working directories of all processes. Waits during an outage. */
    void check() {
        mounts.clear();
        Map<WorkingDirectory, String> inUse = new HashMap<>();
        Stream.ofNullable(new File("/proc").list())
                .flatMap(Stream::of)
                .filter(name -> Character.isDigit(name.charAt(0)))
                .forEach(process -> read(process).ifPresent(found -> inUse.put(found, process)));
        denied.retainAll(inUse.keySet());
        inUse.keySet().removeAll(denied);
        var suspects = new ArrayList<Suspect>();
        inUse.forEach((directory, process) -> suspect(directory, process).ifPresent(suspects::add));
        if (suspects.isEmpty()) {
            return;
        }
        Poll.pause(RENAME);
        mounts.clear();
        for (Suspect suspect : suspects) {
            try {
                correct(suspect);
            } catch (FsException e) {
                onFailure(suspect.directory, e);
            }
        }
    }

    private Optional<WorkingDirectory> read(String process) {
        return WorkingDirectory.of(process, device, buffer, mounts);
    }

    private Optional<Suspect> suspect(WorkingDirectory directory, String process) {
        try {
            Call call = callOf(Integer.parseInt(process));
            OptionalLong count = renames.count(directory.path());
            return count.isEmpty()
                            || leadsThere(
                                    call, resolve(call, InodeId.ROOT, directory.top()), directory)
                    ? Optional.empty()
                    : Optional.of(new Suspect(directory, process, call, count));
        } catch (IOException | FsException e) {
            onFailure(directory, e);
            return Optional.empty();
        }
    }

    private void onFailure(WorkingDirectory directory, Exception e) {
        if (e instanceof FsException failed && failed.errno() == Errno.EACCES) {
            denied.add(directory);
        }
        LOG.debug("{} is not checked: {}", directory.inode(), e.getMessage());
    }

    private void correct(Suspect suspect) {
        WorkingDirectory directory = suspect.directory;
        Call call = suspect.call;
        InodeId top = resolve(call, InodeId.ROOT, directory.top());
        List<InodeId> ancestors = ancestors(call, directory.inode());
        int depth = directory.below().size();
        if (!ancestors.contains(top) && ancestors.size() >= depth) {
            // The source of the bind mount has moved, which changes no path within that mount.
            top = ancestors.get(depth - 1);
        }
        if (top == null || leadsThere(call, top, directory)) {
            return;
        }
        // The kernel's entry is in the present parent if only an ancestor has moved.
        List<Name> name = List.of(directory.below().getLast());
        if (!ancestors.isEmpty()
                && directory.inode().equals(resolve(call, ancestors.getFirst(), name))) {
            drop(suspect, ancestors.getFirst());
        }
        if (resolve(call, top, directory.below().subList(0, depth - 1)) instanceof InodeId former) {
            drop(suspect, former);
        }
    }

    private boolean leadsThere(Call call, @Nullable InodeId top, WorkingDirectory directory) {
        return top != null && directory.inode().equals(resolve(call, top, directory.below()));
    }

    /** From the parent to the root. Empty for a removed directory. */
    private List<InodeId> ancestors(Call call, InodeId directory) {
        var found = new ArrayList<InodeId>();
        InodeId at = directory;
        while (!at.equals(InodeId.ROOT)
                && resolve(call, at, List.of(Name.of(".."))) instanceof InodeId parent
                && !found.contains(parent)) {
            found.add(parent);
            at = parent;
        }
        return found;
    }

    private void drop(Suspect suspect, InodeId parent) {
        WorkingDirectory directory = suspect.directory;
        if (read(suspect.process).equals(Optional.of(directory))
                && renames.count(directory.path()).equals(suspect.renames)) {
            kernel.dropName(parent, directory.below().getLast());
        }
    }

    /** Returns null if the path leads nowhere. */
    private @Nullable InodeId resolve(Call call, InodeId from, List<Name> path) {
        try {
            InodeId at = from;
            for (Name name : path) {
                at = fs.lookup(call, at, name).attributes().inode();
            }
            return at;
        } catch (FsException e) {
            if (Set.of(Errno.ENOENT, Errno.ENOTDIR, Errno.ESTALE).contains(e.errno())) {
                return null;
            }
            throw e;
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
