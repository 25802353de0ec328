package org.keelfs.it.system.kernel;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.FileSystemStatistics;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * A process with one thread that makes system calls on a mount. Each method takes the locks that
 * Linux takes for that call, and throws {@link FailedCall} for an error.
 */
public final class UserProcess {
    public static final int FILE_MODE = 0644;
    public static final int RENAME_NOREPLACE = 1;
    public static final int RENAME_EXCHANGE = 2;

    /** An entry of a directory, other than "." and "..". */
    public record Listed(Name name, InodeId inode, FileType type) {}

    private final KernelModel kernel;
    private final int pid;
    private final long startedNs = VirtualTime.now();
    private final List<Descriptor> descriptors = new ArrayList<>();

    UserProcess(KernelModel kernel, int pid) {
        this.kernel = kernel;
        this.pid = pid;
    }

    int pid() {
        return pid;
    }

    public long startedNs() {
        return startedNs;
    }

    /** False after the daemon that this process has used has died. */
    public boolean isConnected() {
        return kernel.connection.isConnected();
    }

    /** Whether the daemon has killed this process. */
    public boolean isKilled() {
        return kernel.killed.contains(pid);
    }

    /** The files that are open. */
    public List<Descriptor> descriptors() {
        return descriptors;
    }

    /** Starts a child without open files, in this session or, as sudo(8) does, in a new one. */
    public UserProcess fork(boolean newSession) {
        return new UserProcess(kernel, kernel.processes.start(pid, newSession));
    }

    /** Ends the process, whose files must be closed. */
    public void exit() {
        kernel.processes.exit(pid);
    }

    /**
     * Sends a request without any of the kernel's locks.
     *
     * @param what the request's name, then a space and its arguments if it has any
     */
    public <T> T ask(InodeId inode, String what, BiFunction<FileSystem, Call, T> request) {
        return kernel.connection.ask(pid, inode, what, request);
    }

    /** Like {@link #ask}, for a request without a result. */
    public void tell(InodeId inode, String what, BiConsumer<FileSystem, Call> request) {
        ask(
                inode,
                what,
                (files, call) -> {
                    request.accept(files, call);
                    return "ok";
                });
    }

    /** After ESTALE, Linux repeats a call by path once (retry_estale). */
    private static <T> T repeatingIfStale(Supplier<T> call) {
        try {
            return call.get();
        } catch (FailedCall e) {
            if (e.errno() != Errno.ESTALE) {
                throw e;
            }
            return call.get();
        }
    }

    /** Returns null if the name does not exist. */
    public @Nullable InodeId lookup(InodeId directory, Name name) {
        BiFunction<FileSystem, Call, Entry> request =
                (files, call) -> files.lookup(call, directory, name);
        try (Held _ = kernel.lockInode(directory, false)) {
            return repeatingIfStale(() -> ask(directory, "lookup " + name, request))
                    .attributes()
                    .inode();
        } catch (FailedCall e) {
            if (e.errno() != Errno.ENOENT) {
                throw e;
            }
            return null;
        }
    }

    /** Looks up a path from the root of the volume; returns null if it does not exist. */
    public @Nullable InodeId resolve(String path) {
        InodeId found = InodeId.ROOT;
        for (String name : path.split("/", -1)) {
            found = found == null ? null : lookup(found, Name.of(name));
        }
        return found;
    }

    private InodeId existing(InodeId directory, Name name) {
        if (lookup(directory, name) instanceof InodeId inode) {
            return inode;
        }
        throw new FailedCall(Errno.ENOENT, "lookup", directory, name + " does not exist");
    }

    private void requireAbsent(InodeId directory, Name name) {
        if (lookup(directory, name) != null) {
            throw new FailedCall(Errno.EEXIST, "lookup", directory, name + " exists");
        }
    }

    public Attributes stat(InodeId inode) {
        return ask(
                inode, "getattr", (files, call) -> files.getAttributes(call, inode).attributes());
    }

    /**
     * The GETATTR with which the kernel checks the permissions of a path, during a call such as
     * open(2). Only the mode and the owner of the result mean anything.
     */
    public Attributes permissions(InodeId inode) {
        return ask(
                inode,
                "permission",
                (files, call) -> files.getAttributes(call, inode).attributes());
    }

    public FileSystemStatistics statfs(InodeId inode) {
        return ask(inode, "statfs", (files, call) -> files.statfs(call, inode));
    }

    public void setAttributes(InodeId inode, String what, AttributeChange change) {
        try (Held _ = kernel.lockInode(inode, true)) {
            tell(inode, what, (files, call) -> files.setAttributes(call, inode, change));
        }
    }

    public void setXattr(InodeId inode, Name name, byte[] value) {
        try (Held _ = kernel.lockInode(inode, true)) {
            tell(
                    inode,
                    "setxattr " + value.length,
                    (files, call) -> files.setXattr(call, inode, name, value, 0, false));
        }
    }

    /** The length of an extended attribute; 0 if the inode has none of this name. */
    public int xattrLength(InodeId inode, Name name) {
        return ask(
                inode,
                "getxattr",
                (files, call) ->
                        files.listXattrs(call, inode).contains(name)
                                ? files.getXattr(call, inode, name).length
                                : 0);
    }

    /** open(2) of a file that has been looked up. */
    public Descriptor open(InodeId inode, int flags) {
        boolean truncates = (flags & OpenFlags.TRUNCATE) != 0;
        try (Held _ = truncates ? kernel.lockInode(inode, true) : Held.NONE) {
            if (truncates) {
                kernel.writeBack(inode);
            }
            Opened opened =
                    ask(inode, "open " + flags, (files, call) -> files.open(call, inode, flags));
            return keep(inode, opened, flags & ~OpenFlags.TRUNCATE);
        }
    }

    /** open(2) of an existing name. */
    public Descriptor open(InodeId directory, Name name, int flags) {
        return repeatingIfStale(() -> open(existing(directory, name), flags));
    }

    /** open(2) with O_CREAT, for a name that did not exist a moment ago or with O_EXCL. */
    public Descriptor create(InodeId directory, Name name, int flags) {
        try (Held _ = kernel.lockInode(directory, true)) {
            if ((flags & OpenFlags.EXCLUSIVE) != 0) {
                requireAbsent(directory, name);
            }
            return keep(
                    ask(
                            directory,
                            "create " + name,
                            (files, call) -> files.create(call, directory, name, FILE_MODE, flags)),
                    flags);
        }
    }

    /** open(2) with O_TMPFILE. */
    public Descriptor createUnnamed(InodeId directory) {
        int flags = OpenFlags.READ_WRITE;
        return keep(
                ask(
                        directory,
                        "tmpfile",
                        (files, call) -> files.createUnnamed(call, directory, FILE_MODE, flags)),
                flags);
    }

    private Descriptor keep(Created created, int flags) {
        return keep(created.entry().attributes().inode(), created.opened(), flags);
    }

    private Descriptor keep(InodeId inode, Opened opened, int flags) {
        descriptors.add(new Descriptor(this, kernel, inode, opened, flags));
        return descriptors.getLast();
    }

    public InodeId mkdir(InodeId directory, Name name) {
        try (Held _ = kernel.lockInode(directory, true)) {
            requireAbsent(directory, name);
            return ask(
                            directory,
                            "mkdir " + name,
                            (files, call) -> files.makeDirectory(call, directory, name, 0777))
                    .attributes()
                    .inode();
        }
    }

    public void symlink(InodeId directory, Name name, byte[] target) {
        try (Held _ = kernel.lockInode(directory, true)) {
            requireAbsent(directory, name);
            tell(
                    directory,
                    "symlink " + name,
                    (files, call) -> files.symlink(call, directory, name, target));
        }
    }

    public void link(InodeId inode, InodeId directory, Name name) {
        try (Held _ = kernel.lockInode(directory, true);
                Held _ = kernel.lockInode(inode, true)) {
            tell(
                    inode,
                    "link as " + directory + "/" + name,
                    (files, call) -> files.link(call, inode, directory, name));
        }
    }

    /** unlink(2), or rmdir(2) if {@code isDirectory}. */
    public void remove(InodeId directory, Name name, boolean isDirectory) {
        try (Held _ = kernel.lockInode(directory, true);
                Held _ = kernel.lockInode(existing(directory, name), true)) {
            if (isDirectory) {
                tell(
                        directory,
                        "rmdir " + name,
                        (files, call) -> files.removeDirectory(call, directory, name));
            } else {
                tell(
                        directory,
                        "unlink " + name,
                        (files, call) -> files.unlink(call, directory, name));
            }
        }
    }

    /** renameat2(2). Does nothing if both names refer to the same inode. */
    public void rename(InodeId from, Name oldName, InodeId to, Name newName, int flags) {
        try (Held _ = from.equals(to) ? Held.NONE : kernel.renames.lock(true);
                Held _ = kernel.lockInodes(from, to)) {
            InodeId source = existing(from, oldName);
            InodeId target = lookup(to, newName);
            if (source.equals(target)) {
                return;
            }
            try (Held _ = kernel.lockInodes(source, target)) {
                tell(
                        from,
                        "rename " + oldName + " to " + to + "/" + newName + " flags " + flags,
                        (files, call) -> files.rename(call, from, oldName, to, newName, flags));
            }
        }
    }

    public void fsyncDirectory(InodeId directory) {
        tell(
                directory,
                "fsyncdir",
                (files, call) -> files.fsyncDirectory(call, directory, 0, false));
    }

    /** Opens a directory without reading it. */
    public OpenDirectory openDirectory(InodeId directory) {
        return openDirectory(directory, 0);
    }

    /** opendir(3) and one readdir(3). The directory stays open. */
    public OpenDirectory openAndList(InodeId directory) {
        OpenDirectory open = openDirectory(directory, OpenFlags.NON_BLOCKING);
        try (Held _ = kernel.lockInode(directory, false)) {
            tell(
                    directory,
                    "readdir 0",
                    (files, call) ->
                            files.readDirectory(
                                    call,
                                    directory,
                                    open.handle,
                                    0,
                                    false,
                                    (_, _, _, _, _) -> true));
        }
        return open;
    }

    private OpenDirectory openDirectory(InodeId directory, int flags) {
        long handle =
                repeatingIfStale(
                        () ->
                                ask(
                                        directory,
                                        "opendir",
                                        (files, call) ->
                                                files.openDirectory(call, directory, flags)
                                                        .handle()));
        var open = new OpenDirectory(this, kernel, directory, handle);
        kernel.openDirectories.add(open);
        return open;
    }

    /**
     * Reads a whole directory.
     *
     * @param plus whether to ask for attributes too, with READDIRPLUS
     */
    public List<Listed> list(InodeId directory, boolean plus) {
        long handle =
                ask(
                        directory,
                        "opendir",
                        (files, call) ->
                                files.openDirectory(call, directory, OpenFlags.NON_BLOCKING)
                                        .handle());
        var entries = new ArrayList<Listed>();
        long[] position = {0};
        DirectorySink sink =
                (name, inode, type, next, _) -> {
                    position[0] = next;
                    return name.toString().matches("\\.\\.?")
                            || entries.add(new Listed(name, inode, type));
                };
        try {
            for (long before = -1; position[0] != before; ) {
                before = position[0];
                try (Held _ = kernel.lockInode(directory, false)) {
                    tell(
                            directory,
                            "readdir " + before,
                            (files, call) ->
                                    files.readDirectory(
                                            call, directory, handle, position[0], plus, sink));
                }
            }
            return entries;
        } finally {
            tell(
                    directory,
                    "releasedir",
                    (files, call) -> files.releaseDirectory(call, directory, handle));
        }
    }
}
