package org.keelfs.client.volume;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** A directory of a volume, and the paths below it. Never follows a symbolic link. Thread-safe. */
public record VolumeTree(FileSystem files, Call call, InodeId top) {
    /** The umask or a default ACL takes bits away. */
    private static final int DIRECTORY_MODE = 0777;

    /** As many as the server sends at a time. */
    private static final int PAGE_NAMES = 512;

    /**
     * The settings of a session that goes through many files. The write-back starts early, so
     * little is left for the end.
     */
    public static final Map<String, String> SETTINGS =
            Map.of("noatime", "true", "inodes-max", "40000", "dirty-age", "300ms");

    /**
     * @param position of the next name
     */
    public record PageName(Name name, long position) {}

    public VolumeTree below(InodeId directory) {
        return new VolumeTree(files, call, directory);
    }

    public Attributes attributes(InodeId inode) {
        return files.getAttributes(call, inode).attributes();
    }

    /** Null: the directory has no such entry. */
    public @Nullable Attributes find(InodeId parent, Name name) {
        try {
            Attributes found = files.lookup(call, parent, name).attributes();
            files.forget(found.inode(), 1);
            return found;
        } catch (FsException e) {
            if (e.errno() == Errno.ENOENT) {
                return null;
            }
            throw e;
        }
    }

    /** Null: the path does not exist. */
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

    public Attributes get(EntryPath path) {
        Attributes found = find(path);
        if (found == null) {
            throw new FsException(Errno.ENOENT);
        }
        return found;
    }

    public InodeId directory(EntryPath path) {
        return requireDirectory(get(path), path);
    }

    /** The directory at a path. Makes those that are missing. */
    public InodeId makeDirectories(EntryPath path) {
        InodeId at = top;
        for (EntryPath step : path.steps()) {
            Attributes found = find(at, step.name());
            at =
                    requireDirectory(
                            found != null
                                    ? found
                                    : files.makeDirectory(call, at, step.name(), DIRECTORY_MODE)
                                            .attributes(),
                            step);
        }
        return at;
    }

    private static InodeId requireDirectory(Attributes found, EntryPath path) {
        if (found.type() == FileType.SYMLINK) {
            throw new FsException(Errno.ELOOP, "the path passes through the symbolic link " + path);
        }
        if (!found.isDirectory()) {
            throw new FsException(Errno.ENOTDIR, path + " is no directory");
        }
        return found.inode();
    }

    public void remove(InodeId parent, Name name, boolean isDirectory) {
        if (isDirectory) {
            files.removeDirectory(call, parent, name);
        } else {
            files.unlink(call, parent, name);
        }
    }

    /** The next names behind a position, without "." and "..". Empty at the end. */
    public List<PageName> page(InodeId directory, long position) {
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

    public SortedMap<Name, byte[]> xattrs(InodeId inode) {
        var xattrs = new TreeMap<Name, byte[]>();
        files.listXattrs(call, inode)
                .forEach(name -> xattrs.put(name, files.getXattr(call, inode, name)));
        return xattrs;
    }

    /** Whether the caller may give files away, and needs no permission bits. */
    public boolean isPrivileged() {
        return !files.rights().isLimited() && (files.rights().isPerson() || call.caller().isRoot());
    }

    public void chmod(InodeId inode, int mode) {
        var _ =
                files.setAttributes(
                        call,
                        inode,
                        new AttributeChange(mode, null, null, null, null, null, null, 0, false));
    }

    /**
     * Gives the owner all rights on a file, if the caller needs them and is that owner. Returns
     * whether the mode has changed.
     */
    public boolean openUp(Attributes file) {
        int rights = file.isDirectory() ? 0700 : 0600;
        if (isPrivileged() || (file.mode() & rights) == rights) {
            return false;
        }
        try {
            chmod(file.inode(), file.mode() | rights);
            return true;
        } catch (FsException e) {
            if (e.errno() == Errno.EPERM) {
                return false;
            }
            throw e;
        }
    }
}
