package org.keelfs.client.mount;

import java.util.HashMap;
import java.util.Map;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the files that have lost changes or locks in a crash. The mount's record has only their
 * inode numbers, so this class searches the directories for their names. It runs once, on a thread
 * of its own.
 */
final class CrashReport implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(CrashReport.class);

    /** Further files are only counted. */
    private static final int FILES_MAX = 1_000;

    private static final Name PARENT = Name.of("..");
    private static final Call CALL = new Call(Caller.ROOT, 0, 0, true);

    private final FileSystem files;
    private final Map<InodeId, Long> damaged;
    private final Map<InodeId, Map<InodeId, Name>> listings = new HashMap<>();

    /**
     * @param damaged the inodes, each with its last known directory or with 0
     */
    CrashReport(FileSystem files, Map<InodeId, Long> damaged) {
        this.files = files;
        this.damaged = damaged;
    }

    @Override
    public void run() {
        damaged.entrySet().stream()
                .limit(FILES_MAX)
                .forEach(
                        each ->
                                LOG.error(
                                        "Unsaved changes or locks may be lost in the crash: {}",
                                        Printable.of(describe(each.getKey(), each.getValue()))));
        if (damaged.size() > FILES_MAX) {
            LOG.error("The same applies to {} more files", damaged.size() - FILES_MAX);
        }
    }

    private String describe(InodeId inode, long parent) {
        try {
            if (parent == 0) {
                return "%s/ (%s)".formatted(pathOf(inode), inode);
            }
            var directory = new InodeId(parent);
            return listing(directory).get(inode) instanceof Name name
                    ? "%s/%s (%s)".formatted(pathOf(directory), name, inode)
                    : "a file that was being created, renamed or removed in %s/ (%s)"
                            .formatted(pathOf(directory), inode);
        } catch (FsException _) {
            return "%s, which `find -inum %s` locates if it still exists"
                    .formatted(inode, Long.toUnsignedString(inode.value()));
        }
    }

    /** The path of a directory in the volume, which is empty for the root. */
    private String pathOf(InodeId directory) {
        if (directory.equals(InodeId.ROOT)) {
            return "";
        }
        InodeId parent = files.lookup(CALL, directory, PARENT).attributes().inode();
        if (!(listing(parent).get(directory) instanceof Name name) || parent.equals(directory)) {
            throw new FsException(Errno.ENOENT, "the directory has been moved");
        }
        return pathOf(parent) + "/" + name;
    }

    private Map<InodeId, Name> listing(InodeId directory) {
        return listings.computeIfAbsent(directory, this::list);
    }

    /** The names of the damaged files and of the subdirectories. */
    private Map<InodeId, Name> list(InodeId directory) {
        Map<InodeId, Name> names = new HashMap<>();
        long handle = files.openDirectory(CALL, directory, OpenFlags.READ_ONLY).handle();
        try {
            long[] position = {0};
            DirectorySink sink =
                    (name, inode, type, next, _) -> {
                        if (type == FileType.DIRECTORY || damaged.containsKey(inode)) {
                            names.putIfAbsent(inode, name);
                        }
                        position[0] = next;
                        return true;
                    };
            for (long from = -1; from != position[0]; ) {
                from = position[0];
                files.readDirectory(CALL, directory, handle, from, false, sink);
            }
        } finally {
            files.releaseDirectory(CALL, directory, handle);
        }
        return names;
    }
}
