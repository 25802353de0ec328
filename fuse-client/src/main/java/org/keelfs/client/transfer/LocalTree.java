package org.keelfs.client.transfer;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.transfer.LocalFiles.LocalException;
import org.keelfs.client.transfer.LocalFiles.LocalId;
import org.keelfs.client.transfer.LocalFiles.LocalStat;
import org.keelfs.client.transfer.TreeSource.Contents;
import org.keelfs.client.transfer.TreeSource.Sourced;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;
import org.keelfs.model.Name;

/**
 * Walks a local directory tree as the source of an import. Never follows a symbolic link below the
 * top directory. Used by one thread.
 */
final class LocalTree implements TreeSource, AutoCloseable {
    private final TransferReport report;
    private final Deque<OpenDirectory> levels = new ArrayDeque<>();

    /** The first path seen for each file with several hard links. */
    private final Map<LocalId, EntryPath> linked = new HashMap<>();

    private @Nullable Sourced top;

    private record OpenDirectory(EntryPath path, int descriptor, Deque<String> names) {}

    private record LocalContents(
            int descriptor, LocalStat stat, EntryPath path, TransferReport report)
            implements Contents {
        @Override
        public void copyTo(ByteSink sink) throws IOException {
            LocalFiles.copy(descriptor, stat, sink);
            LocalStat now = LocalFiles.stat(descriptor, "");
            if (now.size() != stat.size() || now.stat().mtimeNs() != stat.stat().mtimeNs()) {
                // The copy gets the old mtime, so the next run replaces it.
                report.onLeftOut(path, "the file changed while it was read");
            }
        }

        @Override
        public void close() {
            LocalFiles.close(descriptor);
        }
    }

    LocalTree(Path directory, TransferReport report) throws IOException {
        this.report = report;
        try {
            int opened =
                    LocalFiles.open(
                            LocalFiles.WORKING_DIRECTORY,
                            EntryPath.raw((directory + "/.").getBytes(StandardCharsets.UTF_8)));
            try {
                top = read(opened, ".", EntryPath.TOP);
            } finally {
                LocalFiles.close(opened);
            }
        } catch (LocalException e) {
            throw new IOException(directory + ": " + e.getMessage(), e);
        }
    }

    @Override
    public @Nullable Sourced next() {
        Sourced found = top;
        top = null;
        while (found == null && !levels.isEmpty()) {
            OpenDirectory directory = levels.getFirst();
            String name = nextName(directory);
            if (name == null) {
                LocalFiles.close(levels.pop().descriptor());
            } else if (!name.equals(".") && !name.equals("..")) {
                EntryPath path = directory.path().child(Name.of(EntryPath.bytes(name)));
                try {
                    found = read(directory.descriptor(), name, path);
                } catch (LocalException e) {
                    report.onLeftOut(path, String.valueOf(e.getMessage()));
                }
            }
        }
        return found;
    }

    private @Nullable String nextName(OpenDirectory directory) {
        try {
            if (directory.names().isEmpty()) {
                directory.names().addAll(LocalFiles.nextNames(directory.descriptor()));
            }
        } catch (LocalException e) {
            report.onLeftOut(directory.path(), String.valueOf(e.getMessage()));
        }
        return directory.names().poll();
    }

    private @Nullable Sourced read(int directory, String name, EntryPath path)
            throws LocalException {
        LocalStat stat = LocalFiles.stat(directory, name);
        FileType type = stat.type();
        if (type == FileType.SOCKET) {
            report.onSocket(path);
            return null;
        }
        boolean hasLinks = stat.linkCount() > 1 && type != FileType.DIRECTORY;
        EntryPath first = hasLinks ? linked.get(stat.id()) : null;
        String target = type == FileType.SYMLINK ? LocalFiles.readLink(directory, name) : "";
        var xattrs = LocalFiles.xattrs(directory, name);
        Contents contents = Contents.NONE;
        int flags = 0;
        if (type == FileType.DIRECTORY || (type == FileType.REGULAR && first == null)) {
            int descriptor = open(directory, name, stat);
            flags = LocalFiles.flags(descriptor);
            if (type == FileType.DIRECTORY) {
                levels.push(new OpenDirectory(path, descriptor, new ArrayDeque<>()));
            } else {
                contents = new LocalContents(descriptor, stat, path, report);
            }
        }
        var entry =
                new TreeEntry(
                        path,
                        type,
                        stat.stat().withFlags(flags),
                        stat.rdev(),
                        stat.size(),
                        target,
                        first,
                        xattrs);
        if (hasLinks) {
            linked.putIfAbsent(stat.id(), path);
        }
        return new Sourced(entry, contents);
    }

    /**
     * Opens a file and verifies that it is still the inode that was examined, so that one file's
     * data cannot get the owner and mode of another.
     */
    private static int open(int directory, String name, LocalStat expected) throws LocalException {
        int descriptor = LocalFiles.open(directory, name);
        try {
            if (!LocalFiles.stat(descriptor, "").id().equals(expected.id())) {
                throw new LocalException("the file was replaced while it was read");
            }
            return descriptor;
        } catch (LocalException e) {
            LocalFiles.close(descriptor);
            throw e;
        }
    }

    @Override
    public void close() {
        levels.forEach(directory -> LocalFiles.close(directory.descriptor()));
    }
}
