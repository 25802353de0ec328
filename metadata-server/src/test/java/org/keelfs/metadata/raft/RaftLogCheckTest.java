package org.keelfs.metadata.raft;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RaftLogCheckTest {
    /** After a failed sync, only another write makes the pages dirty again. */
    @Test
    void theOpenSegmentIsWrittenAgainUnchanged(@TempDir Path storage) throws IOException {
        Path current = Files.createDirectory(storage.resolve("current"));
        FileTime old = FileTime.fromMillis(0);
        Path closed = Files.writeString(current.resolve("log_0-6"), "older entries");
        Path open = Files.writeString(current.resolve("log_inprogress_7"), "entries");
        Files.setLastModifiedTime(closed, old);
        Files.setLastModifiedTime(open, old);

        RaftLogCheck.sync(storage);

        assertEquals("entries", Files.readString(open));
        assertNotEquals(old, Files.getLastModifiedTime(open));
        assertEquals(old, Files.getLastModifiedTime(closed));
    }
}
