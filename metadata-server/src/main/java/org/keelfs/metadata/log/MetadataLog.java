package org.keelfs.metadata.log;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.schema.Tables;

/**
 * The log behind the namespace. Thread-safe. A power cut may lose a suffix of the unsynced records,
 * never a record in the middle. A failover may lose the same.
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
     * between such a read and an order that cannot be undone.
     */
    CompletableFuture<Long> syncRead();

    /** Position of the last record. The tables change only together with this position. */
    long appliedPosition();

    /** Reads one consistent state with all completed commands. Changes throw. */
    <T extends @Nullable Object> T read(Function<Tables, T> reader);

    /**
     * Reads one consistent state that may lack the last commands. Commands go on meanwhile, so long
     * reads use this method.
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
