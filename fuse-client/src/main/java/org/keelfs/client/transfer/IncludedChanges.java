package org.keelfs.client.transfer;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.changes.InodeChange;
import org.keelfs.client.transfer.ChangePlan.ChangedPaths;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;

/**
 * Turns the diff of two snapshots into the diff that they would have without their excluded paths.
 * A diff omits the contents of a renamed directory, so this class walks each subtree that has
 * crossed the boundary. An instance serves one diff, on one thread.
 */
final class IncludedChanges {
    private final Volume older;
    private final Volume newer;
    private final ExcludedPaths excluded;

    /** The changes that have an included path, with all their paths. */
    private final Map<InodeId, ChangedPaths> changes = new LinkedHashMap<>();

    /** The unchanged inodes that have crossed the boundary with a directory. */
    private final Map<InodeId, CrossedInode> crossed = new HashMap<>();

    /**
     * @param paths those found so far, as the newer snapshot has them
     */
    private record CrossedInode(FileType type, long linkCount, SortedSet<EntryPath> paths) {}

    IncludedChanges(Volume older, Volume newer, ExcludedPaths excluded) {
        this.older = older;
        this.newer = newer;
        this.excluded = excluded;
    }

    void add(InodeChange inode) {
        ChangedPaths change = ChangedPaths.of(inode);
        if (!excluded.containsAll(change.before()) || !excluded.containsAll(change.after())) {
            changes.put(inode.inode(), change);
        }
    }

    /** Returns the changes. Call it once, after the whole diff has been added. */
    List<ChangedPaths> finish() {
        var forward = DirectoryMoves.forward(changes.values());
        var backward = DirectoryMoves.backward(changes.values());
        Set<EntryPath> leaving = new HashSet<>();
        Set<EntryPath> entering = new HashSet<>();
        for (ChangedPaths change : changes.values()) {
            if (change.type() == FileType.DIRECTORY
                    && !change.before().isEmpty()
                    && !change.after().isEmpty()) {
                if (excluded.containsAll(change.after())) {
                    leaving.addAll(change.before());
                } else if (excluded.containsAll(change.before())) {
                    entering.addAll(change.after());
                }
            }
        }
        // An entry also crosses if a directory above an excluded path is renamed.
        for (EntryPath path : excluded.paths()) {
            leaving.add(Objects.requireNonNullElse(backward.placeOf(path), path));
            entering.add(Objects.requireNonNullElse(forward.placeOf(path), path));
        }
        leaving.forEach(top -> walk(older, top, (path, file) -> note(forward.placeOf(path), file)));
        entering.forEach(top -> walk(newer, top, this::note));
        findOtherLinks();

        var all = new ArrayList<>(changes.values());
        for (CrossedInode inode : crossed.values()) {
            List<EntryPath> after = List.copyOf(inode.paths);
            List<EntryPath> before =
                    after.stream()
                            .map(path -> Objects.requireNonNull(backward.placeOf(path)))
                            .toList();
            all.add(new ChangedPaths(inode.type, before, after, false, false));
        }
        return all.stream().map(excluded::dropFrom).toList();
    }

    private void note(@Nullable EntryPath newPath, Attributes file) {
        InodeId inode = file.inode().live();
        if (!changes.containsKey(inode)) {
            long links = file.isDirectory() ? 1 : file.linkCount();
            crossed.computeIfAbsent(
                            inode, _ -> new CrossedInode(file.type(), links, new TreeSet<>()))
                    .paths
                    .add(Objects.requireNonNull(newPath));
        }
    }

    /** Only a walk of the whole snapshot finds the other hard links of an unchanged file. */
    private void findOtherLinks() {
        if (crossed.values().stream().anyMatch(inode -> inode.paths.size() < inode.linkCount)) {
            walk(
                    newer,
                    EntryPath.TOP,
                    (path, file) -> {
                        if (crossed.containsKey(file.inode().live())) {
                            note(path, file);
                        }
                    });
        }
    }

    /** Visits the included entries at and below a path. Any failure aborts the export. */
    private void walk(Volume tree, EntryPath top, BiConsumer<EntryPath, Attributes> visitor) {
        if (excluded.contains(top) || !(find(tree, top) instanceof Attributes first)) {
            return;
        }
        TreeWalk walk =
                tree.walk(
                        first,
                        (path, failure) -> {
                            throw TransferReport.at(join(top, path), failure);
                        });
        while (walk.next() instanceof TreeWalk.Visit(EntryPath below, Attributes file)) {
            EntryPath path = join(top, below);
            if (!excluded.contains(path)) {
                visitor.accept(path, file);
            } else if (file.isDirectory()) {
                walk.skipDirectory();
            }
        }
    }

    private static EntryPath join(EntryPath top, EntryPath below) {
        return new EntryPath(top.raw() + (top.isTop() || below.isTop() ? "" : "/") + below.raw());
    }

    private static @Nullable Attributes find(Volume tree, EntryPath path) {
        try {
            return tree.find(path);
        } catch (FsException e) {
            if (e.errno() == Errno.ENOTDIR || e.errno() == Errno.ELOOP) {
                return null;
            }
            throw TransferReport.at(path, e);
        }
    }
}
