package org.keelfs.cli.pack;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.pack.Packer;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Visits the regular files of trees, a file with hard links once. It keeps one page of names for
 * each level, so its memory does not grow with the files. Does not follow symbolic links. Used by
 * one thread.
 */
final class FileWalk {
    /**
     * The settings of a session that walks: it changes no atime, and its cache fits a small heap.
     */
    static final Map<String, String> SETTINGS = Map.of("noatime", "true", "inodes-max", "20000");

    private static final int PAGE_NAMES = 256;

    /** The most that the server names in one answer. */
    private static final int PAGE_CHUNKS = 1_024;

    /** About 80 bytes each. A forgotten file is visited once more. */
    private static final int LINKED_FILES_MAX = 250_000;

    private final VolumeSession session;
    private final FileSystem files;
    private final Consumer<String> onRefused;
    private final Map<InodeId, Boolean> linked = BoundedMap.lru(LINKED_FILES_MAX);

    /** A directory that is being listed. */
    private static final class Listing {
        final String prefix;
        final InodeId inode;
        final Deque<Name> page = new ArrayDeque<>();
        long position;

        Listing(String path, InodeId inode) {
            this.prefix = path.equals("/") ? path : path + "/";
            this.inode = inode;
        }
    }

    /**
     * @param onRefused gets each directory that the user may not list or search
     */
    FileWalk(VolumeSession session, Consumer<String> onRefused) {
        this.session = session;
        this.files = session.fileSystem();
        this.onRefused = onRefused;
    }

    /** The attributes of a file or a directory. Throws for anything else. */
    static Attributes top(VolumeSession session, String path) {
        Attributes top = session.files().attributes(path);
        FsException.require(
                top.isRegular() || top.isDirectory(),
                Errno.EINVAL,
                path + " is neither a file nor a directory");
        return top;
    }

    /** Gives the indexes of the chunks that a file may have, ascending. */
    static void forEachChunk(
            VolumeSession session, Packer packer, Attributes file, LongConsumer action) {
        long count = FileSize.chunks(file.size(), packer.chunkBytes());
        if (count == 1) {
            action.accept(0); // A search would cost one more round trip.
            return;
        }
        for (long first = 0; first < count; ) {
            List<Long> page = packer.chunks(session.call(), file.inode(), first, PAGE_CHUNKS);
            page.stream().filter(index -> index < count).forEach(action::accept);
            first = page.size() < PAGE_CHUNKS ? count : page.getLast() + 1;
        }
    }

    /** Gives each file at or below a path to the visitor, with its path. */
    void visit(String path, Attributes top, BiConsumer<String, Attributes> visitor) {
        var levels = new ArrayDeque<Listing>();
        enter(path, top, levels, visitor);
        while (!levels.isEmpty()) {
            Listing directory = levels.getFirst();
            if (!step(directory, levels, visitor)) {
                levels.pop();
            }
        }
    }

    private void enter(
            String path,
            Attributes inode,
            Deque<Listing> levels,
            BiConsumer<String, Attributes> visitor) {
        if (inode.isDirectory()) {
            levels.push(new Listing(path, inode.inode()));
        } else if (inode.isRegular()
                && (inode.linkCount() < 2 || linked.put(inode.inode(), true) == null)) {
            visitor.accept(path, inode);
        }
    }

    /** Takes the next entry. Returns false at the end of the directory. */
    private boolean step(
            Listing directory, Deque<Listing> levels, BiConsumer<String, Attributes> visitor) {
        Name name;
        Attributes entry;
        try {
            if (directory.page.isEmpty()) {
                readPage(directory);
            }
            name = directory.page.poll();
            if (name == null) {
                return false;
            }
            entry =
                    name.equals(Name.of(".")) || name.equals(Name.of(".."))
                            ? null
                            : session.files().lookup(directory.inode, name);
        } catch (FsException e) {
            switch (e.errno()) {
                case EACCES, EPERM -> onRefused.accept(directory.prefix);
                case ENOENT, ESTALE -> {} // The directory was removed meanwhile.
                default -> throw e;
            }
            return false;
        }
        if (entry != null) {
            files.forget(entry.inode(), 1);
            enter(directory.prefix + name, entry, levels, visitor);
        }
        return true;
    }

    private void readPage(Listing directory) {
        long handle =
                files.openDirectory(session.call(), directory.inode, OpenFlags.READ_ONLY).handle();
        try {
            files.readDirectory(
                    session.call(),
                    directory.inode,
                    handle,
                    directory.position,
                    false,
                    (name, _, _, next, _) -> {
                        if (directory.page.size() == PAGE_NAMES) {
                            return false;
                        }
                        directory.page.add(name);
                        directory.position = next;
                        return true;
                    });
        } finally {
            files.releaseDirectory(session.call(), directory.inode, handle);
        }
    }
}
