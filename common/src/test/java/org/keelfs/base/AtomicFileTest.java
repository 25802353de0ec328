package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AtomicFileTest {
    @TempDir Path directory;

    /** Without the fsync of the directory, a power cut may undo the rename (fsync(2)). */
    @Test
    void theFileIsSyncedAndThenItsDirectory() throws IOException {
        Path file = directory.resolve("key");
        Path events = directory.resolve("events.jfr");
        try (var recording = new Recording()) {
            recording.enable("jdk.FileForce").withoutThreshold();
            recording.start();
            AtomicFile.write(file, new byte[] {'k'}, "rw-------");
            recording.dump(events);
        }
        List<String> synced =
                RecordingFile.readAllEvents(events).stream()
                        .map(event -> event.getString("path"))
                        .filter(path -> path != null && path.startsWith(directory.toString()))
                        .toList();
        assertEquals(List.of(file + ".new", directory.toString()), synced);
        assertEquals("k", Files.readString(file));
    }
}
