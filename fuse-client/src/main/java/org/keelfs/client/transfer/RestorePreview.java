package org.keelfs.client.transfer;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Shows what a restore would do, by comparing a tree in a snapshot with its target entry by entry.
 * Changes nothing. Used by one thread.
 */
public final class RestorePreview {
    /**
     * What a restore does to a path. A file that is renamed back appears as one removal and one
     * creation.
     */
    public enum Effect {
        CREATE,
        OVERWRITE,
        REMOVE
    }

    private record Pair(@Nullable Attributes then, @Nullable Attributes now, EntryPath path) {}

    private final Volume tree;
    private final FileComparison comparison;
    private final boolean removes;
    private final Deque<Pair> unlisted = new ArrayDeque<>();
    private final BiConsumer<Effect, EntryPath> effects;

    /**
     * For each inode with several hard links, the inode found at its first path in the other tree.
     */
    private final Map<InodeId, InodeId> counterparts = new HashMap<>();

    /**
     * @param removes whether the restore removes entries that the snapshot lacks
     * @param effects receives each effect, with its path in the live volume
     */
    public RestorePreview(
            FileComparison comparison, boolean removes, BiConsumer<Effect, EntryPath> effects) {
        this.tree = comparison.tree();
        this.comparison = comparison;
        this.removes = removes;
        this.effects = effects;
    }

    /** Compares the trees. An entry that cannot be compared is reported and skipped. */
    public void run(Attributes then, EntryPath to, TransferReport report) {
        visit(new Pair(then, tree.find(to), to));
        while (!unlisted.isEmpty()) {
            Pair directory = unlisted.pop();
            report.attempt(directory.path, () -> list(directory, report));
        }
    }

    private void list(Pair directory, TransferReport report) {
        var names = new TreeSet<Name>();
        Stream.of(directory.then, removes ? directory.now : null)
                .filter(Objects::nonNull)
                .filter(Attributes::isDirectory)
                .forEach(each -> tree.list(each.inode()).forEachRemaining(names::add));
        for (Name name : names) {
            EntryPath path = directory.path.child(name);
            report.attempt(
                    path,
                    () ->
                            visit(
                                    new Pair(
                                            child(directory.then, name),
                                            child(directory.now, name),
                                            path)));
        }
    }

    private @Nullable Attributes child(@Nullable Attributes parent, Name name) {
        return parent != null && parent.isDirectory() ? tree.find(parent.inode(), name) : null;
    }

    private void visit(Pair pair) {
        Attributes then = pair.then;
        Attributes now = pair.now;
        if (then != null && now != null) {
            FsException.require(
                    removes
                            || then.isDirectory()
                            || !now.isDirectory()
                            || !tree.list(now.inode()).hasNext(),
                    Errno.ENOTEMPTY,
                    "a directory that is not empty is in the way");
            if (!isSame(then, now)) {
                effects.accept(Effect.OVERWRITE, pair.path);
            }
        } else if (then != null || now != null) {
            effects.accept(now == null ? Effect.CREATE : Effect.REMOVE, pair.path);
        }
        if ((then != null && then.isDirectory()) || (now != null && now.isDirectory())) {
            unlisted.push(pair);
        }
    }

    /**
     * Returns whether a restore would leave the entry unchanged. A directory's mtime is ignored
     * because it only reflects changes to its entries. File data is read only if the chunks differ.
     */
    private boolean isSame(Attributes then, Attributes now) {
        if (then.isDirectory() && now.isDirectory()) {
            return FileComparison.hasSamePermissions(then, now)
                    && FileFlags.of(then) == FileFlags.of(now)
                    && comparison.hasSameXattrs(then, now);
        }
        return isLinkedAlike(then, now)
                && isLinkedAlike(now, then)
                && (comparison.hasSameContents(then, now, 0)
                        || comparison.hasSameContents(then, now, Long.MAX_VALUE))
                && comparison.hasSameAttributes(then, now);
    }

    private boolean isLinkedAlike(Attributes one, Attributes other) {
        return one.linkCount() < 2
                || counterparts
                        .computeIfAbsent(one.inode(), _ -> other.inode())
                        .equals(other.inode());
    }
}
