package org.keelfs.client.transfer;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.changes.InodeChange;
import org.keelfs.client.transfer.ExportHeader.OldName;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;

/**
 * Plans an incremental export. From the inodes that differ between two snapshots, it derives the
 * old paths that the import must move or remove, and the entries that the stream must contain. Used
 * by one thread.
 */
final class ChangePlan {
    /**
     * An inode that differs between the snapshots, with its paths in each. The contents of a
     * renamed directory are not separate changes.
     */
    record ChangedPaths(
            FileType type,
            List<EntryPath> before,
            List<EntryPath> after,
            boolean hasNewAttributes,
            boolean hasNewContents) {
        static ChangedPaths of(InodeChange change) {
            return new ChangedPaths(
                    change.type(),
                    change.before().stream().map(EntryPath::of).toList(),
                    change.after().stream().map(EntryPath::of).toList(),
                    change.attributes(),
                    change.contents());
        }

        /** A path of the inode, in the newer snapshot if it has one there. */
        EntryPath anyPath() {
            return (after.isEmpty() ? before : after).getFirst();
        }

        /** Keeps only the paths below a directory, and makes them relative to it. */
        ChangedPaths below(EntryPath top) {
            return new ChangedPaths(
                    type, below(top, before), below(top, after), hasNewAttributes, hasNewContents);
        }

        private static List<EntryPath> below(EntryPath top, List<EntryPath> paths) {
            String prefix = top.isTop() ? "" : top.raw() + "/";
            return paths.stream()
                    .filter(path -> !path.isTop() && path.raw().startsWith(prefix))
                    .map(path -> new EntryPath(path.raw().substring(prefix.length())))
                    .toList();
        }
    }

    private final DirectoryMoves moves;
    private final SortedMap<EntryPath, @Nullable EntryPath> entries = new TreeMap<>();
    private final List<OldName> oldNames = new ArrayList<>();
    private final SortedMap<EntryPath, EntryPath> patches = new TreeMap<>();

    /**
     * @param isPatched whether to plan a patch for a regular file of both snapshots that has new
     *     contents
     */
    ChangePlan(List<ChangedPaths> changes, Predicate<ChangedPaths> isPatched) {
        moves = DirectoryMoves.forward(changes);
        var filesThatGo = new ArrayList<EntryPath>();
        var sockets = new ArrayList<EntryPath>();
        for (ChangedPaths change : changes) {
            switch (change.type()) {
                case DIRECTORY -> planDirectory(change);
                case SOCKET -> sockets.addAll(change.after());
                default -> filesThatGo.addAll(planFile(change, isPatched));
            }
        }
        // An old path that an entry of the stream replaces is left in place until that entry is
        // imported.
        Set<EntryPath> newDirectories =
                changes.stream()
                        .filter(change -> change.type() == FileType.DIRECTORY)
                        .flatMap(change -> change.after().stream())
                        .collect(Collectors.toSet());
        for (EntryPath old : filesThatGo) {
            EntryPath place = moves.placeOf(old);
            if (place == null || !entries.containsKey(place) || newDirectories.contains(place)) {
                oldNames.add(new OldName(old, false, null));
            }
        }
        sockets.forEach(path -> entries.put(path, null));
        // The import changes the mtime of each directory that it modifies. Including these
        // directories as entries restores their mtimes.
        addDirectory(EntryPath.TOP);
        changes.forEach(change -> change.after().forEach(path -> addDirectory(path.parent())));
        oldNames.forEach(old -> addDirectory(moves.pathOf(old.from().parent())));
    }

    List<OldName> oldNames() {
        return oldNames;
    }

    /** The paths to write, each with its {@link TreeEntry#linkTo}. */
    SortedMap<EntryPath, @Nullable EntryPath> entries() {
        return entries;
    }

    /** The entries that may be patches, each with the old path of its base. */
    SortedMap<EntryPath, EntryPath> patches() {
        return patches;
    }

    private void addDirectory(@Nullable EntryPath directory) {
        if (directory != null) {
            entries.put(directory, null);
            directory.steps().forEach(step -> entries.put(step, null));
        }
    }

    private void planDirectory(ChangedPaths change) {
        EntryPath after = change.after().isEmpty() ? null : change.after().getFirst();
        for (EntryPath before : change.before()) {
            if (!before.isTop() && (after == null || !after.equals(moves.placeOf(before)))) {
                oldNames.add(new OldName(before, true, after));
            }
        }
        if (after != null) {
            entries.put(after, null);
        }
    }

    /** Plans the entries of a changed file, and returns the old paths that it does not keep. */
    private List<EntryPath> planFile(ChangedPaths change, Predicate<ChangedPaths> isPatched) {
        List<EntryPath> after = change.after().stream().sorted().toList();
        if (after.isEmpty()) {
            return change.before();
        }
        if (change.before().isEmpty()
                || change.hasNewContents()
                || change.type() != FileType.REGULAR) {
            after.forEach(path -> entries.put(path, after.getFirst()));
            entries.put(after.getFirst(), null);
            return !change.before().isEmpty()
                            && change.type() == FileType.REGULAR
                            && isPatched.test(change)
                    ? planPatch(change.before(), after.getFirst())
                    : change.before();
        }
        // The destination already has the data. One link stays or is moved, and the other paths
        // become hard links to it.
        Set<EntryPath> wanted = new HashSet<>(after);
        EntryPath old =
                change.before().stream()
                        .filter(path -> wanted.contains(moves.placeOf(path)))
                        .findFirst()
                        .orElse(change.before().getFirst());
        EntryPath first =
                wanted.contains(moves.placeOf(old))
                        ? Objects.requireNonNull(moves.placeOf(old))
                        : after.getFirst();
        if (!first.equals(moves.placeOf(old))) {
            oldNames.add(new OldName(old, false, first));
        }
        after.stream()
                .filter(path -> change.hasNewAttributes() || !path.equals(first))
                .forEach(path -> entries.put(path, first));
        return change.before().stream().filter(path -> !path.equals(old)).toList();
    }

    /**
     * Brings one link of the base to the path of its patch, where an import without a snapshot
     * finds it. Returns the other old paths.
     */
    private List<EntryPath> planPatch(List<EntryPath> before, EntryPath path) {
        EntryPath base =
                before.stream()
                        .filter(old -> path.equals(moves.placeOf(old)))
                        .findFirst()
                        .orElse(before.getFirst());
        if (!path.equals(moves.placeOf(base))) {
            oldNames.add(new OldName(base, false, path));
        }
        patches.put(path, base);
        return before.stream().filter(old -> !old.equals(base)).toList();
    }
}
