package org.keelfs.client.volume;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.Name;

/**
 * Visits a tree in pre-order, without following symbolic links. It keeps only one page of directory
 * entries per level in memory. Used by one thread.
 */
public final class TreeWalk {
    private final Volume volume;
    private final BiConsumer<EntryPath, FsException> onFailure;
    private final Deque<Level> levels = new ArrayDeque<>();
    private @Nullable Attributes top;

    /** An entry with its path below the top of the walk. */
    public record Visit(EntryPath path, Attributes attributes) {}

    private record Level(Visit directory, Iterator<Name> names) {}

    TreeWalk(Volume volume, Attributes top, BiConsumer<EntryPath, FsException> onFailure) {
        this.volume = volume;
        this.top = top;
        this.onFailure = onFailure;
    }

    /**
     * Returns the next entry, or null at the end. A directory is listed only after it has been
     * visited. A listed entry that the lookup does not find is reported as a failure with ESTALE.
     */
    public @Nullable Visit next() {
        if (top instanceof Attributes first) {
            top = null;
            return enter(EntryPath.TOP, first);
        }
        while (!levels.isEmpty()) {
            Level level = levels.getFirst();
            try {
                while (level.names.hasNext()) {
                    Name name = level.names.next();
                    if (volume.find(level.directory.attributes.inode(), name)
                            instanceof Attributes found) {
                        return enter(level.directory.path.child(name), found);
                    }
                    onFailure.accept(
                            level.directory.path.child(name),
                            new FsException(Errno.ESTALE, "the listed name is gone"));
                }
            } catch (FsException e) {
                onFailure.accept(level.directory.path, e);
            }
            levels.pop();
        }
        return null;
    }

    /** Leaves out the contents of the last visited entry, which must be a directory. */
    public void skipDirectory() {
        levels.pop();
    }

    private Visit enter(EntryPath path, Attributes entry) {
        var visit = new Visit(path, entry);
        if (entry.isDirectory()) {
            levels.push(new Level(visit, volume.list(entry.inode())));
        }
        return visit;
    }

    /**
     * Handles a failure while walking a live tree: a permission error runs the action, a removed
     * inode is ignored, and anything else is thrown.
     */
    public static void skipIfRefused(FsException failure, Runnable onRefused) {
        switch (failure.errno()) {
            case EACCES, EPERM -> onRefused.run();
            case ENOENT, ESTALE -> {}
            default -> throw failure;
        }
    }
}
