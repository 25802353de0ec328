package org.keelfs.client.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files whose changes the servers lacked when a mount ended. The mount lists them in its state
 * directory, one a line, for {@code down} and {@code keelfs umount}.
 *
 * @param isSpooled whether the spool has the changes, which are otherwise lost
 */
public record UnsavedFiles(List<String> names, boolean isSpooled) {
    private static final Logger LOG = LoggerFactory.getLogger(UnsavedFiles.class);
    private static final String FILE = "unsaved";

    /** The first line of a list whose changes are in the spool. */
    private static final String SPOOLED = "# spooled";

    /** Returns the list of the last mount, or nothing if that has saved everything. */
    public static Optional<UnsavedFiles> read(Path stateDir) throws IOException {
        if (!Files.exists(stateDir.resolve(FILE))) {
            return Optional.empty();
        }
        List<String> lines = Files.readAllLines(stateDir.resolve(FILE));
        boolean isSpooled = lines.indexOf(SPOOLED) == 0;
        return Optional.of(
                new UnsavedFiles(lines.subList(isSpooled ? 1 : 0, lines.size()), isSpooled));
    }

    /** Removes the list, but not the spool. */
    public static void delete(Path stateDir) {
        boolean _ = stateDir.resolve(FILE).toFile().delete();
    }

    /** Logs and lists the files whose changes are in this spool file. */
    static void reportKept(List<String> names, Path spoolFile, Path stateDir) {
        names.forEach(name -> LOG.error("Unsaved data is kept for the next mount: {}", name));
        LOG.error("The next mount with the same state-dir stores the spool file {}", spoolFile);
        new UnsavedFiles(names, true).write(stateDir);
    }

    /** Logs and lists the files whose changes are lost. */
    static void reportLost(List<String> names, Path stateDir) {
        names.forEach(name -> LOG.error("Unsaved data is lost: {}", name));
        new UnsavedFiles(names, false).write(stateDir);
    }

    void write(Path stateDir) {
        Stream<String> head = isSpooled ? Stream.of(SPOOLED) : Stream.empty();
        try {
            Files.write(stateDir.resolve(FILE), Stream.concat(head, names.stream()).toList());
        } catch (IOException e) {
            LOG.error("The names of unsaved files could not be written to {}", stateDir, e);
        }
    }

    /** Tells the user what becomes of the changes. */
    public String outcome(Path stateDir) {
        return isSpooled
                ? "the changes are kept in %s, and the next mount with this state-dir stores them, or puts them in lost+found"
                        .formatted(stateDir)
                : "the changes are lost";
    }
}
