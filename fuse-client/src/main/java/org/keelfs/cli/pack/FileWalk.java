package org.keelfs.cli.pack;

import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;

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

    /** The most that the server names in one answer. */
    private static final int PAGE_CHUNKS = 1_024;

    /** About 80 bytes each. A forgotten file is visited once more. */
    private static final int LINKED_FILES_MAX = 250_000;

    private final VolumeSession session;

    private final Consumer<String> onRefused;
    private final Map<InodeId, Boolean> linked = BoundedMap.lru(LINKED_FILES_MAX);

    /**
     * @param onRefused gets each directory that the user may not list or search
     */
    FileWalk(VolumeSession session, Consumer<String> onRefused) {
        this.session = session;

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
        TreeWalk walk =
                session.files()
                        .volume()
                        .walk(
                                top,
                                (at, e) ->
                                        TreeWalk.skipIfRefused(
                                                e, () -> onRefused.accept(at.below(path))));
        while (walk.next() instanceof TreeWalk.Visit(EntryPath at, Attributes file)) {
            if (file.isRegular()
                    && (file.linkCount() < 2 || linked.put(file.inode(), true) == null)) {
                visitor.accept(at.below(path), file);
            }
        }
    }
}
