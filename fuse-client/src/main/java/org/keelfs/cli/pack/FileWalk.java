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
 * Visits the regular files in directory trees, and a file with several hard links only once. It
 * holds one page of directory entries per level, so that its memory does not grow with the number
 * of files. Does not follow symbolic links. Used by one thread.
 */
final class FileWalk {
    /**
     * Settings for a session that walks trees: it does not update atimes, and its cache fits into a
     * small heap.
     */
    static final Map<String, String> SETTINGS = Map.of("noatime", "true", "inodes-max", "20000");

    /** The maximum number of chunks that the server returns in one reply. */
    private static final int PAGE_CHUNKS = 1_024;

    /**
     * How many hard-linked files are remembered, at about 80 bytes each. A file that has been
     * forgotten is visited again.
     */
    private static final int LINKED_FILES_MAX = 250_000;

    private final VolumeSession session;

    private final Consumer<String> onRefused;
    private final Map<InodeId, Boolean> linked = BoundedMap.lru(LINKED_FILES_MAX);

    /**
     * @param onRefused receives each directory that the user may not list or search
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

    /** Passes the indexes of the chunks that a file may have to the action, in ascending order. */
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

    /** Passes each file at or below a path to the visitor, together with its path. */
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
