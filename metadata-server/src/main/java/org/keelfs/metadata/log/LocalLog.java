package org.keelfs.metadata.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.store.StoreException;
import org.keelfs.schema.Tables;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The log of a single, unreplicated metadata server. RocksDB's write-ahead log holds the effects of
 * commands. Commands are applied on the submitting thread under a lock, and one committer thread
 * syncs for all waiting callers (group commit). A failure of the store is fatal: {@code onFatal} is
 * called once, and nothing is retried.
 */
public final class LocalLog implements MetadataLog {
    private static final Logger LOG = LoggerFactory.getLogger(LocalLog.class);

    /** A record for which no caller waits is synced after this time. */
    static final long SYNC_INTERVAL_MS = 500;

    private final ThrottledLog limited = new ThrottledLog(LOG::error);
    private final RocksStore store;
    private final Consumer<Throwable> onFatal;
    private final Thread committer;

    /** Calls into the store hold this lock for reading. Closing takes it for writing. */
    private final ReentrantReadWriteLock life = new ReentrantReadWriteLock();

    private volatile boolean closed;

    /** Serialises commands. */
    private final ReentrantLock applying = new ReentrantLock();

    private volatile long appliedPosition;
    private volatile long syncedPosition;

    private final ReentrantLock waiting = new ReentrantLock();
    private final Condition wanted = waiting.newCondition();

    @GuardedBy("waiting")
    private List<Waiter> waiters = new ArrayList<>();

    @GuardedBy("waiting")
    private boolean stopping;

    @GuardedBy("waiting")
    private @Nullable Throwable failure;

    private record Waiter(long position, CompletableFuture<Long> done) {}

    private LocalLog(RocksStore store, ThreadFactory threads, Consumer<Throwable> onFatal) {
        this.store = store;
        this.onFatal = onFatal;
        // Opening has written the log's content to synced files.
        appliedPosition = store.position();
        syncedPosition = appliedPosition;
        committer = threads.newThread(this::commit);
        committer.setName("metadata-log-committer");
    }

    /**
     * Opens or creates the log and the tables in a directory of their own.
     *
     * @param threads creates the log's single thread
     * @param onFatal called once, from any thread, if the store fails; the process must then
     *     terminate
     */
    public static LocalLog open(
            Path directory,
            StoreBudget budget,
            ThreadFactory threads,
            Consumer<Throwable> onFatal) {
        LocalLog log = new LocalLog(RocksStore.open(directory, budget), threads, onFatal);
        log.committer.start();
        return log;
    }

    @Override
    public <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command) {
        applying.lock();
        try {
            return CompletableFuture.completedFuture(apply(command));
        } catch (FsException refused) {
            return CompletableFuture.failedFuture(refused);
        } catch (StoreException | StoreIsClosed | Error fatal) {
            fail(fatal, "applying " + command.kind());
            return CompletableFuture.failedFuture(fatal);
        } catch (RuntimeException bug) {
            // Nothing was written. A restart would only meet the same command again.
            String more = limited.admit(command.kind());
            if (more != null) {
                LOG.error("{} failed and has changed nothing{}", command.kind(), more, bug);
            }
            return CompletableFuture.failedFuture(bug);
        } finally {
            applying.unlock();
        }
    }

    private <T> Submitted<T> apply(Transaction<T> command) {
        enter();
        try {
            T result = store.change(command::apply);
            long position = store.position();
            appliedPosition = position;
            return new Submitted<>(result, position);
        } finally {
            life.readLock().unlock();
        }
    }

    @Override
    public CompletableFuture<Long> sync(long position) {
        if (position <= syncedPosition) {
            return CompletableFuture.completedFuture(syncedPosition);
        }
        Waiter waiter = new Waiter(position, new CompletableFuture<>());
        waiting.lock();
        try {
            if (failure != null) {
                return CompletableFuture.failedFuture(failure);
            }
            if (stopping) {
                return CompletableFuture.failedFuture(isClosed());
            }
            waiters.add(waiter);
            wanted.signal();
        } finally {
            waiting.unlock();
        }
        return waiter.done;
    }

    @Override
    public CompletableFuture<Long> syncRead() {
        long position;
        applying.lock(); // A reader may see a change shortly before its position is set.
        try {
            position = appliedPosition;
        } finally {
            applying.unlock();
        }
        return sync(position);
    }

    @Override
    public long appliedPosition() {
        return appliedPosition;
    }

    @Override
    public <T extends @Nullable Object> T read(Function<Tables, T> reader) {
        enter();
        try {
            return store.read(reader);
        } catch (StoreException e) {
            fail(e, "reading");
            throw e;
        } finally {
            life.readLock().unlock();
        }
    }

    @Override
    public void checkpoint(Path directory) throws IOException {
        enter();
        try {
            store.checkpoint(directory);
        } finally {
            life.readLock().unlock();
        }
    }

    /** Takes the life lock for reading. The caller releases it. */
    private void enter() {
        life.readLock().lock();
        if (closed) {
            life.readLock().unlock();
            throw isClosed();
        }
    }

    private static StoreIsClosed isClosed() {
        return new StoreIsClosed();
    }

    /** Thrown because the server is stopping. This is not a failure of the store. */
    public static final class StoreIsClosed extends IllegalStateException {
        private static final long serialVersionUID = 1L;

        StoreIsClosed() {
            super("the metadata log is closed");
        }
    }

    /**
     * The committer: one sync for all waiting callers, and one now and then when no caller waits.
     */
    private void commit() {
        try {
            while (awaitWork()) {
                syncApplied();
            }
            syncApplied();
        } catch (RuntimeException | Error e) {
            fail(e, "syncing the log");
        }
    }

    /** Waits for work. Returns false when the log closes. */
    private boolean awaitWork() {
        waiting.lock();
        try {
            long leftNs = TimeUnit.MILLISECONDS.toNanos(SYNC_INTERVAL_MS);
            while (waiters.isEmpty() && !stopping && leftNs > 0) {
                leftNs = wanted.awaitNanos(leftNs);
            }
            return !stopping;
        } catch (InterruptedException e) {
            // Only close() ends this thread.
            return true;
        } finally {
            waiting.unlock();
        }
    }

    private void syncApplied() {
        long applied = appliedPosition;
        if (applied > syncedPosition) {

            store.sync();

            syncedPosition = applied;
        }
        List<Waiter> reached = new ArrayList<>();
        waiting.lock();
        try {
            List<Waiter> left = new ArrayList<>();
            for (Waiter w : waiters) {
                // A position from before a power cut may be above all present ones. Its record is
                // lost or synced.
                boolean unknown = w.position > appliedPosition;
                (w.position <= applied || unknown ? reached : left).add(w);
            }
            waiters = left;
        } finally {
            waiting.unlock();
        }
        reached.forEach(w -> w.done.complete(applied));
    }

    private void fail(Throwable cause, String doing) {
        if (cause instanceof StoreIsClosed) {
            return;
        }
        List<Waiter> lost;
        waiting.lock();
        try {
            if (failure != null) {
                return;
            }
            failure = cause;
            lost = waiters;
            waiters = new ArrayList<>();
        } finally {
            waiting.unlock();
        }
        LOG.error("metadata log failed while {}; this server has to end", doing, cause);
        lost.forEach(w -> w.done.completeExceptionally(cause));
        onFatal.accept(cause);
    }

    @Override
    public void close() {
        waiting.lock();
        try {
            if (stopping) {
                return;
            }
            stopping = true;
            wanted.signal();
        } finally {
            waiting.unlock();
        }
        joinCommitter();
        life.writeLock().lock();
        try {
            closed = true;
            syncRest();
            store.close();
        } finally {
            life.writeLock().unlock();
        }
    }

    /** Syncs whatever was applied while the committer was stopping. */
    private void syncRest() {
        try {
            if (appliedPosition > syncedPosition) {
                store.sync();
                syncedPosition = appliedPosition;
            }
        } catch (StoreException e) {
            fail(e, "closing");
        }
    }

    private void joinCommitter() {
        boolean interrupted = false;
        while (committer.isAlive()) {
            try {
                committer.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
