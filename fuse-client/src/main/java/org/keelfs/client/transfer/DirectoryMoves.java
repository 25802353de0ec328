package org.keelfs.client.transfer;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.transfer.ChangePlan.ChangedPaths;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;

/** Translates paths from one snapshot to another, by the directories that differ. Immutable. */
final class DirectoryMoves {
    /** The other path of each changed directory, or null if it has none. */
    private final Map<EntryPath, @Nullable EntryPath> directories = new HashMap<>();

    private DirectoryMoves(
            Collection<ChangedPaths> changes,
            Function<ChangedPaths, List<EntryPath>> from,
            Function<ChangedPaths, List<EntryPath>> to) {
        for (ChangedPaths change : changes) {
            if (change.type() == FileType.DIRECTORY && !from.apply(change).isEmpty()) {
                directories.put(
                        from.apply(change).getFirst(),
                        to.apply(change).isEmpty() ? null : to.apply(change).getFirst());
            }
        }
    }

    /** From the older snapshot to the newer one. */
    static DirectoryMoves forward(Collection<ChangedPaths> changes) {
        return new DirectoryMoves(changes, ChangedPaths::before, ChangedPaths::after);
    }

    /** From the newer snapshot to the older one. */
    static DirectoryMoves backward(Collection<ChangedPaths> changes) {
        return new DirectoryMoves(changes, ChangedPaths::after, ChangedPaths::before);
    }

    /**
     * Returns the other path of an entry that stays in its directory, or null if the other snapshot
     * lacks that directory.
     */
    @Nullable EntryPath placeOf(EntryPath entry) {
        EntryPath parent = pathOf(entry.parent());
        return parent == null ? null : parent.child(entry.name());
    }

    /** Returns the other path of a directory, or null if the other snapshot lacks it. */
    @Nullable EntryPath pathOf(EntryPath directory) {
        EntryPath path = EntryPath.TOP;
        for (EntryPath step : directory.steps()) {
            path =
                    directories.containsKey(step)
                            ? directories.get(step)
                            : path == null ? null : path.child(step.name());
        }
        return path;
    }
}
