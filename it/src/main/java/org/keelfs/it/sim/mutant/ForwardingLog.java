package org.keelfs.it.sim.mutant;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;

/** Passes every call on to a log. A variant overrides what it breaks. */
class ForwardingLog implements MetadataLog {
    private final MetadataLog log;

    ForwardingLog(MetadataLog log) {
        this.log = log;
    }

    @Override
    public <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command) {
        return log.submit(command);
    }

    @Override
    public CompletableFuture<Long> sync(long position) {
        return log.sync(position);
    }

    @Override
    public CompletableFuture<Long> syncRead() {
        return log.syncRead();
    }

    @Override
    public long appliedPosition() {
        return log.appliedPosition();
    }

    @Override
    public long syncedPosition() {
        return log.syncedPosition();
    }

    @Override
    public <T extends @Nullable Object> T read(Function<Tables, T> reader) {
        return log.read(reader);
    }

    @Override
    public <T extends @Nullable Object> T readCommitted(Function<Tables, T> reader) {
        return log.readCommitted(reader);
    }

    @Override
    public void checkpoint(Path directory) throws IOException {
        log.checkpoint(directory);
    }

    @Override
    public void close() {
        log.close();
    }
}
