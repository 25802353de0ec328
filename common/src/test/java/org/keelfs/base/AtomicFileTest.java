package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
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
                        .map(path -> path.replaceFirst("\\.\\w+\\.new$", ".new"))
                        .toList();
        assertEquals(List.of(file + ".new", directory.toString()), synced);
        assertEquals("k", Files.readString(file));
    }

    /** `up` and its connection store the list of metadata servers at the same moment. */
    @Test
    void writersOfOneFileDoNotDisturbEachOther() throws Exception {
        Path file = directory.resolve("members");
        Callable<Boolean> writer =
                () -> {
                    boolean whole = true;
                    for (int i = 0; i < 100; i++) {
                        AtomicFile.write(file, new byte[] {'k'}, "rw-------");
                        whole &= Files.size(file) == 1;
                    }
                    return whole;
                };
        try (var threads = Executors.newFixedThreadPool(4)) {
            for (var done : threads.invokeAll(Collections.nCopies(4, writer))) {
                assertTrue(done.get());
            }
        }
        assertEquals(List.of(directory, file), FileTrees.list(directory));
    }
}
