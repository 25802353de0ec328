package org.keelfs.metadata.raft;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.function.Consumer;
import org.keelfs.base.AtomicFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Protects the file in which Ratis keeps its term and its vote. Thread-safe.
 *
 * <p>Ratis writes a new file and renames it over the old one, also when the write has failed. So a
 * full disk leaves an empty file. A second name keeps the last whole one. No other member hears of
 * a term or a vote before {@link #keep} has returned, so this file lacks none that counts.
 */
final class VoteFile {
    private static final Logger LOG = LoggerFactory.getLogger(VoteFile.class);

    private final Path directory;
    private final Path current;
    private final Path kept;
    private final Path beside;
    private final Consumer<Throwable> onFatal;

    /** Whether the second name is durable. */
    private boolean synced;

    /**
     * @param storage Ratis' directory of the group
     */
    VoteFile(Path storage, Consumer<Throwable> onFatal) {
        this.directory = storage.resolve("current");
        this.current = directory.resolve("raft-meta");
        this.kept = directory.resolve("vote");
        this.beside = directory.resolve("vote.new");
        this.onFatal = onFatal;
    }

    /** Replaces an empty file by the last whole one. Runs before Ratis starts. */
    synchronized void recover() throws IOException {
        if (!Files.exists(current)) {
            return;
        }
        if (Files.size(current) > 0) {
            keep();
        } else if (Files.exists(kept)) {
            LOG.warn("{} is empty, so the last whole term and vote take its place", current);
            linkBeside(kept);
            Files.move(beside, current, StandardCopyOption.ATOMIC_MOVE);
            AtomicFile.fsync(directory);
        }
    }

    /**
     * Makes the present term and vote durable under both names. Ratis does not sync the directory.
     */
    synchronized void keep() throws IOException {
        if (!Files.exists(kept) || !Files.isSameFile(current, kept)) {
            synced = false;
            linkBeside(current);
            if (Files.size(beside) == 0) {
                // Ratis goes on with a term that only its memory has, and does not write it again.
                var lost =
                        new IOException(
                                "Raft could not write " + current + " (No space left on device?)");
                onFatal.accept(lost);
                throw lost;
            }
            Files.move(beside, kept, StandardCopyOption.ATOMIC_MOVE);
        }
        if (!synced) {
            AtomicFile.fsync(directory);
            synced = true;
        }
    }

    /** A hard link needs no block of a full disk. Ratis never changes a file in place. */
    private void linkBeside(Path file) throws IOException {
        Files.deleteIfExists(beside);
        Files.createLink(beside, file);
    }
}
