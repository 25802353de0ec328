package org.keelfs.client.volume;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Gives commands path-based access to the tree below one directory of a volume, on top of the
 * inode-based {@code FileSystem} interface. Never follows a symbolic link. Thread-safe.
 */
public record Volume(FileSystem files, Call call, InodeId top) {
    /** Mode of new directories, before the umask or a default ACL removes bits. */
    private static final int DIRECTORY_MODE = 0777;

    /** Directory entries per page; as many as the server sends in one reply. */
    private static final int PAGE_NAMES = 512;

    /**
     * Settings for a session that processes many files. Write-back starts early, so that little is
     * left to do at the end.
     */
    public static final Map<String, String> SETTINGS =
            Map.of("noatime", "true", "inodes-max", "40000", "dirty-age", "300ms");

    /**
     * @param position the directory position of the next entry
     */
    private record PageName(Name name, long position) {}

    /** The whole volume, as this caller sees it. */
    public Volume(FileSystem files, Call call) {
        this(files, call, InodeId.ROOT);
    }

    /** The tree below another directory. */
    public Volume below(InodeId directory) {
        return new Volume(files, call, directory);
    }

    /** The attributes of an inode, as by fstat(2). */
    public Attributes attributes(InodeId inode) {
        return files.getAttributes(call, inode).attributes();
    }

    /**
     * Looks up a directory entry, or returns null. The file system may forget the inode afterwards,
     * so that a long walk does not accumulate memory.
     */
    public @Nullable Attributes find(InodeId parent, Name name) {
        Attributes found = lookup(parent, name);
        if (found != null) {
            files.forget(found.inode(), 1);
        }
        return found;
    }

    /**
     * Looks up a directory entry, or returns null. Unlike {@link #find}, this is safe while the
     * inode is open or known to a kernel.
     */
    public @Nullable Attributes lookup(InodeId parent, Name name) {
        try {
            return files.lookup(call, parent, name).attributes();
        } catch (FsException e) {
            if (e.errno() == Errno.ENOENT) {
                return null;
            }
            throw e;
        }
    }

    /** Returns the attributes at a path, or null if it does not exist. */
    public @Nullable Attributes find(EntryPath path) {
        Attributes at = attributes(top);
        for (EntryPath step : path.steps()) {
            at = find(requireDirectory(at, step.parent()), step.name());
            if (at == null) {
                return null;
            }
        }
        return at;
    }

    /** The attributes at a path, as by lstat(2). Throws ENOENT if it does not exist. */
    public Attributes get(EntryPath path) {
        Attributes found = find(path);
        if (found == null) {
            throw new FsException(Errno.ENOENT);
        }
        return found;
    }

    /** The directory at a path. Throws ENOENT, ENOTDIR, or ELOOP for a symbolic link. */
    public InodeId directory(EntryPath path) {
        return requireDirectory(get(path), path);
    }

    /** Returns the directory at a path, creating any missing directories. */
    public InodeId makeDirectories(EntryPath path) {
        InodeId at = top;
        for (EntryPath step : path.steps()) {
            at = requireDirectory(findOrMakeDirectory(at, step.name(), DIRECTORY_MODE), step);
        }
        return at;
    }

    /**
     * Returns the entry with this name, whatever its type, or creates a directory if there is none.
     * Tolerates another host creating it at the same time.
     */
    public Attributes findOrMakeDirectory(InodeId parent, Name name, int mode) {
        if (lookup(parent, name) instanceof Attributes found) {
            return found;
        }
        try {
            return files.makeDirectory(call, parent, name, mode).attributes();
        } catch (FsException e) {
            if (e.errno() == Errno.EEXIST && lookup(parent, name) instanceof Attributes other) {
                return other;
            }
            throw e;
        }
    }

    /**
     * Creates a file without a name (O_TMPFILE). It disappears when it is closed without a link, or
     * when this process dies.
     */
    public VolumeFile createUnnamed(InodeId parent, int mode) {
        Created created =
                files.createUnnamed(call, parent, mode, OpenFlags.READ_WRITE | OpenFlags.INTERNAL);
        return new VolumeFile(
                files, call, created.entry().attributes().inode(), created.opened().handle());
    }

    /**
     * The names in a directory, without "." and "..". The iterator reads one page at a time, and
     * may throw {@link FsException}.
     */
    public Iterator<Name> list(InodeId directory) {
        return new Iterator<>() {
            private final Deque<PageName> names = new ArrayDeque<>();
            private long position;

            @Override
            public boolean hasNext() {
                return !names.isEmpty() || names.addAll(page(directory, position));
            }

            @Override
            public Name next() {
                if (!hasNext()) {
                    throw new NoSuchElementException();
                }
                position = names.getFirst().position;
                return names.removeFirst().name;
            }
        };
    }

    /**
     * Begins a walk at a file or a directory.
     *
     * @param onFailure receives each directory that cannot be listed or searched, and each listed
     *     entry that has disappeared. The walk continues unless it throws
     */
    public TreeWalk walk(Attributes from, BiConsumer<EntryPath, FsException> onFailure) {
        return new TreeWalk(this, from, onFailure);
    }

    private static InodeId requireDirectory(Attributes found, EntryPath path) {
        if (found.type() == FileType.SYMLINK) {
            throw new FsException(Errno.ELOOP, "the path passes through the symbolic link " + path);
        }
        if (!found.isDirectory()) {
            throw new FsException(Errno.ENOTDIR, path + " is not a directory");
        }
        return found.inode();
    }

    /** Removes a name, as by unlinkat(2). */
    public void remove(InodeId parent, Name name, boolean isDirectory) {
        if (isDirectory) {
            files.removeDirectory(call, parent, name);
        } else {
            files.unlink(call, parent, name);
        }
    }

    /**
     * Returns the next page of entries after a position, without "." and "..". The page is empty at
     * the end of the directory.
     */
    private List<PageName> page(InodeId directory, long position) {
        var page = new ArrayList<PageName>();
        long handle = files.openDirectory(call, directory, OpenFlags.READ_ONLY).handle();
        try {
            files.readDirectory(
                    call,
                    directory,
                    handle,
                    position,
                    true,
                    (name, _, _, next, _) -> {
                        if (page.size() == PAGE_NAMES) {
                            return false;
                        }
                        if (!name.equals(Name.of(".")) && !name.equals(Name.of(".."))) {
                            page.add(new PageName(name, next));
                        }
                        return true;
                    });
        } finally {
            files.releaseDirectory(call, directory, handle);
        }
        return page;
    }

    /** All listed extended attributes of an inode, with their values. */
    public SortedMap<Name, byte[]> xattrs(InodeId inode) {
        var xattrs = new TreeMap<Name, byte[]>();
        files.listXattrs(call, inode)
                .forEach(name -> xattrs.put(name, files.getXattr(call, inode, name)));
        return xattrs;
    }

    /**
     * Returns whether the caller may change the owner of files, and is exempt from permission
     * checks.
     */
    public boolean isPrivileged() {
        return !files.privileges().isUnprivileged()
                && (files.privileges().isLoggedInUser() || call.caller().isRoot());
    }

    /** Sets the permission bits, as by fchmod(2). */
    public void chmod(InodeId inode, int mode) {
        var _ = files.setAttributes(call, inode, AttributeChange.ofMode(mode));
    }

    /**
     * Gives the owner read and write permission on a file, and also search permission on a
     * directory, if the caller needs them and is that owner. Returns whether the mode has changed.
     */
    public boolean grantOwnerAccess(Attributes file) {
        int privileges = file.isDirectory() ? 0700 : 0600;
        if (isPrivileged() || (file.mode() & privileges) == privileges) {
            return false;
        }
        try {
            chmod(file.inode(), file.mode() | privileges);
            return true;
        } catch (FsException e) {
            if (e.errno() == Errno.EPERM) {
                return false;
            }
            throw e;
        }
    }
}
