package org.keelfs.metadata.log;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.schema.Tables;

/**
 * The ordered log through which the metadata tables are changed and read. Applying a command and
 * making it durable are separate steps, so a caller waits for the disk only when it must. A power
 * cut or a failover may lose a suffix of the unsynced records, but never a record in the middle.
 * Thread-safe.
 */
public interface MetadataLog extends AutoCloseable {
    /**
     * Applies the command at its place in the log. The future completes on the applying thread when
     * the log has the command, not yet synced. A refused command completes it with an FsException.
     */
    <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command);

    /** As {@link #submit}, but completes only when the command survives a power cut. */
    default <T> CompletableFuture<T> submitSynced(Transaction<T> command) {
        return submit(command)
                .thenCompose(done -> sync(done.position()).thenApply(_ -> done.result()));
    }

    /**
     * Completes with the synced position when everything up to this position survives a power cut.
     */
    CompletableFuture<Long> sync(long position);

    /**
     * Completes when everything that earlier reads returned survives a power cut. Wait for it
     * before sending an irreversible instruction that is based on such a read.
     */
    CompletableFuture<Long> syncRead();

    /** Position of the last record. The tables change only together with this position. */
    long appliedPosition();

    /**
     * Reads one consistent state with all completed commands. An attempt to change the tables
     * throws.
     */
    <T extends @Nullable Object> T read(Function<Tables, T> reader);

    /**
     * Reads one consistent state that may lack the last commands. It does not block commands, so
     * long reads use this method.
     */
    default <T extends @Nullable Object> T readCommitted(Function<Tables, T> reader) {
        return read(reader);
    }

    /**
     * Makes a consistent copy of the database, with all synced commands. Blocks.
     *
     * @param directory does not exist yet; on the file system of the database
     */
    void checkpoint(Path directory) throws IOException;

    /** Syncs the log and frees everything. */
    @Override
    void close();
}
