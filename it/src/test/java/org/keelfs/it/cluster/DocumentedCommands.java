package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Runs the commands in the code blocks of a page, and knows which ones have not run. */
final class DocumentedCommands {
    private final Hosts hosts;
    private final List<String> commands;
    private final Set<String> left;

    /**
     * @param page the name of a file in docs/operations
     */
    DocumentedCommands(Hosts hosts, String page) throws IOException {
        Path file = Path.of(System.getProperty("keelfs.root"), "docs/operations", page);
        this.hosts = hosts;
        this.commands =
                Files.readAllLines(file).stream()
                        .filter(line -> line.startsWith("keelfs "))
                        .toList();
        this.left = new TreeSet<>(commands);
    }

    /** Returns the only command of the page that contains this text, and counts it as run. */
    String take(String text) {
        List<String> found =
                commands.stream().filter(each -> each.contains(text)).distinct().toList();
        assertEquals(1, found.size(), text + " is in " + found);
        left.remove(found.getFirst());
        return found.getFirst();
    }

    /** Like {@link #take}, for a command with which others begin. */
    String takeWhole(String command) {
        assertTrue(commands.contains(command), command);
        left.remove(command);
        return command;
    }

    /** Runs that command on a host, and returns its output. */
    @CanIgnoreReturnValue
    String run(int host, String text) {
        return hosts.shell(host, take(text)).orThrow();
    }

    void assertAllHaveRun() {
        assertEquals(Set.of(), left);
    }
}
