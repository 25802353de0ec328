package org.keelfs.client.transfer;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.client.transfer.ChangePlan.ChangedPaths;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;

/** A rollback visits few paths if it can, and otherwise keeps no list of them. */
final class RestoreScopeTest {
    private static final EntryPath UNCHANGED = EntryPath.parse("unchanged");

    private final RestoreScope scope = new RestoreScope(true);

    private void move(FileType type, String from, String to) {
        scope.add(
                new ChangedPaths(
                        type,
                        List.of(EntryPath.parse(from)),
                        List.of(EntryPath.parse(to)),
                        false,
                        false));
    }

    @Test
    void onlyChangedPathsAndTheirAncestorsCountUntilADirectoryIsRenamed() {
        move(FileType.REGULAR, "a/old", "b/new");
        move(FileType.DIRECTORY, "c", "c");
        for (String path : List.of("a", "a/old", "b", "b/new", "c")) {
            assertTrue(scope.contains(EntryPath.parse(path)), path);
        }
        assertFalse(scope.contains(UNCHANGED));
        move(FileType.DIRECTORY, "c", "d");
        assertTrue(scope.contains(UNCHANGED));
    }

    @Test
    void tooManyChangesMeanAllPaths() {
        String name = "x".repeat(200);
        for (int i = 0; i < 30_000; i++) {
            move(FileType.REGULAR, "a/" + name + i, "b/" + name + i);
        }
        assertTrue(scope.contains(UNCHANGED));
    }
}
