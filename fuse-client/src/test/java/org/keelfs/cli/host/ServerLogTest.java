package org.keelfs.cli.host;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ServerLogTest {
    @Test
    void aStackTraceIsReportedByItsRootCause(@TempDir Path directory) throws IOException {
        Path log = directory.resolve("node1.log");
        try (var out = new PrintStream(Files.newOutputStream(log))) {
            out.println("starting");
            new IllegalStateException(new UnsatisfiedLinkError("no library")).printStackTrace(out);
        }

        assertEquals(
                "Caused by: java.lang.UnsatisfiedLinkError: no library",
                ServerLog.lastMessage(log));
    }
}
