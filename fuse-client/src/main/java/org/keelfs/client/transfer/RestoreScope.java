package org.keelfs.client.transfer;

import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.transfer.ChangePlan.ChangedPaths;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;

/**
 * The paths that a rollback must visit: the changed ones and their ancestors, or all if these are
 * too many or not known. Used by one thread.
 */
final class RestoreScope {
    /** Limit on the memory of the paths. */
    private static final long BYTES_MAX = 16 << 20;

    /** The memory of a path in the set, besides its characters. */
    private static final int ENTRY_BYTES = 100;

    /** Null for all paths. */
    private @Nullable Set<EntryPath> paths;

    private long bytes;

    /**
     * @param isWholeVolume whether the paths of the changes are those that the rollback visits
     */
    RestoreScope(boolean isWholeVolume) {
        paths = isWholeVolume ? new HashSet<>() : null;
    }

    void add(ChangedPaths change) {
        if (!(paths instanceof Set<EntryPath> known)) {
            return;
        }
        Stream.concat(change.before().stream(), change.after().stream())
                .flatMap(path -> path.steps().stream())
                .forEach(step -> bytes += known.add(step) ? ENTRY_BYTES + step.raw().length() : 0);
        // A diff omits the entries of a renamed directory.
        boolean hidesEntries =
                change.type() == FileType.DIRECTORY
                        && !change.before().isEmpty()
                        && !change.after().isEmpty()
                        && !change.before().equals(change.after());
        if (hidesEntries || bytes > BYTES_MAX) {
            paths = null;
        }
    }

    boolean contains(EntryPath path) {
        return paths == null || paths.contains(path);
    }
}
