package org.keelfs.client.transfer;

import java.util.List;
import org.keelfs.client.transfer.ChangePlan.ChangedPaths;
import org.keelfs.client.volume.EntryPath;

/** The paths that an export leaves out, with everything below them. */
record ExcludedPaths(List<EntryPath> paths) {
    boolean contains(EntryPath path) {
        return paths.stream()
                .anyMatch(top -> path.equals(top) || path.raw().startsWith(top.raw() + "/"));
    }

    boolean containsAll(List<EntryPath> some) {
        return some.stream().allMatch(this::contains);
    }

    /** Drops the excluded paths of a change. The inode may then count as added or removed. */
    ChangedPaths dropFrom(ChangedPaths change) {
        List<EntryPath> before = change.before().stream().filter(path -> !contains(path)).toList();
        List<EntryPath> after = change.after().stream().filter(path -> !contains(path)).toList();
        boolean isInOne = before.isEmpty() || after.isEmpty();
        return new ChangedPaths(
                change.type(),
                before,
                after,
                isInOne || change.hasNewAttributes(),
                isInOne || change.hasNewContents());
    }
}
