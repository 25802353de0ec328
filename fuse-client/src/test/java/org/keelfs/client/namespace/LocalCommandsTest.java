package org.keelfs.client.namespace;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandOutcome;

final class LocalCommandsTest {
    private static CommandOutcome outcome(long atimeNs, long mtimeNs) {
        var directory =
                new Attributes(
                        InodeId.ROOT,
                        FileType.DIRECTORY,
                        0755,
                        0,
                        0,
                        2,
                        0,
                        4096,
                        0,
                        atimeNs,
                        mtimeNs,
                        0,
                        0,
                        0,
                        1);
        return new CommandOutcome(null, null, directory, null, null, 11, null);
    }

    @Test
    void anotherAccessTimeIsNoOtherOutcome() {
        assertTrue(LocalCommands.isAsExpected(outcome(1, 5), outcome(2, 5)));
        assertFalse(LocalCommands.isAsExpected(outcome(1, 5), outcome(1, 6)));
    }
}
