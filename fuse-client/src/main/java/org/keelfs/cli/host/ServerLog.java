package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** Finds in the log of a process why it has ended. */
public final class ServerLog {
    private ServerLog() {}

    /** Returns the last message in a log file, or nothing if the file cannot be read. */
    public static String lastMessage(Path log) {
        try {
            return lastMessage(new String(Files.readAllBytes(log), StandardCharsets.UTF_8));
        } catch (IOException _) {
            return "";
        }
    }

    /** The frames of a stack trace are indented, so its last message is the root cause. */
    static String lastMessage(String log) {
        return log.lines()
                .filter(line -> !line.isBlank() && !line.startsWith("\t"))
                .reduce("", (_, later) -> later);
    }
}
