package org.keelfs.metadata.raft;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.FileTrees;
import org.keelfs.metadata.log.replicated.Applier;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.proto.Rows.RowChange;

/**
 * The database of a Raft member, which contains the committed entries. It wraps the store so that a
 * snapshot from the leader can replace it while the server runs. Thread-safe. One thread at a time
 * writes.
 */
final class CommittedStore implements Applier.Target, AutoCloseable {
    private final Path directory;
    private final StoreBudget budget;

    /** Calls into the store hold this lock for reading. Closing takes it for writing. */
    private final ReentrantReadWriteLock life = new ReentrantReadWriteLock();

    private @Nullable RocksStore store;

    CommittedStore(Path directory, StoreBudget budget) {
        this.directory = directory;
        this.budget = budget;
        this.store = RocksStore.open(directory, budget);
    }

    /** Runs a call while the store is open. Throws UNREACHABLE once it is closed. */
    <T extends @Nullable Object> T use(Function<RocksStore, T> call) {
        life.readLock().lock();
        try {
            if (store == null) {
                throw new RpcException(RpcStatus.UNREACHABLE, "this metadata server stops");
            }
            return call.apply(store);
        } finally {
            life.readLock().unlock();
        }
    }

    private void run(Consumer<RocksStore> call) {
        var _ =
                use(
                        open -> {
                            call.accept(open);
                            return true;
                        });
    }

    @Override
    public long position() {
        return use(RocksStore::position);
    }

    @Override
    public void write(List<RowChange> rows, long position) {
        run(open -> open.write(rows, position));
    }

    void sync() {
        run(RocksStore::sync);
    }

    void checkpoint(Path target) throws IOException {
        try {
            run(
                    open -> {
                        try {
                            open.checkpoint(target);
                        } catch (IOException e) {
                            throw new UncheckedIOException(e);
                        }
                    });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /**
     * Replaces the database by a snapshot. After a crash in the middle the database is older than
     * the snapshot or missing, and the next start calls this method again.
     */
    void replace(List<Path> snapshot) throws IOException {
        Path next = directory.resolveSibling(directory.getFileName() + ".new");
        Path old = directory.resolveSibling(directory.getFileName() + ".old");
        FileTrees.delete(next);
        FileTrees.delete(old);
        Files.createDirectory(next);
        for (Path file : snapshot) {
            Path copy = next.resolve(file.getFileName());
            if (file.toString().endsWith(".sst")) {
                Files.createLink(copy, file); // RocksDB never changes a sorted file.
            } else {
                AtomicFile.fsync(Files.copy(file, copy));
            }
        }
        AtomicFile.fsync(next);
        // A newer leader may have sent the snapshot.
        RocksStore.checkFormat(next);
        life.writeLock().lock();
        try {
            close();
            Files.move(directory, old, StandardCopyOption.ATOMIC_MOVE);
            Files.move(next, directory, StandardCopyOption.ATOMIC_MOVE);
            AtomicFile.fsync(directory.toAbsolutePath().resolveSibling(""));
            store = RocksStore.open(directory, budget);
        } finally {
            life.writeLock().unlock();
        }
        FileTrees.delete(old);
    }

    @Override
    public void close() {
        life.writeLock().lock();
        try {
            RocksStore open = store;
            store = null;
            if (open != null) {
                open.close();
            }
        } finally {
            life.writeLock().unlock();
        }
    }
}
