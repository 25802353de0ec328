package org.keelfs.metadata.raft;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.log.replicated.Proposer;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreException;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.Tables;
import org.keelfs.schema.proto.Rows.LogEntry;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The metadata log of a Raft leader, for one term. It drives a {@link Proposer}: commands are
 * applied on the submitting thread under a lock, and one committer thread sends the entries. The
 * first entry that fails terminates the log, after which all calls fail with UNREACHABLE.
 * Thread-safe.
 */
public final class RatisLog implements MetadataLog {
    private static final Logger LOG = LoggerFactory.getLogger(RatisLog.class);

    /** Commands wait while the uncommitted rows take more heap bytes than this. */
    private static final long PENDING_BYTES_MAX = 16 << 20;

    /** A closing log waits this long for its last records. */
    private static final long CLOSE_MS = 2_000;

    /** Sends one entry, and returns when the entry is committed and applied in this term. */
    interface Sender {
        void commit(LogEntry entry) throws IOException;
    }

    private record Pending(long position, CompletableFuture<Long> done) {}

    private final ThrottledLog limited = new ThrottledLog(LOG::error);
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition wanted = lock.newCondition();
    private final Condition committed = lock.newCondition();
    private final List<Pending> waiters = new ArrayList<>();
    private final CompletableFuture<String> end = new CompletableFuture<>();
    private final long term;
    private final CommittedStore store;
    private final Proposer proposer;
    private final Sender sender;
    private final Consumer<Throwable> onFatal;
    private final Thread committer;
    private volatile boolean ended;

    /**
     * @param store has all entries of earlier terms
     */
    RatisLog(
            long term,
            CommittedStore store,
            Sender sender,
            ThreadFactory threads,
            Consumer<Throwable> onFatal) {
        this.term = term;
        this.store = store;
        this.sender = sender;
        this.onFatal = onFatal;
        // The log ends before the store is replaced or closed, and the end waits for all readers.
        this.proposer =
                new Proposer(
                        term, store.use(RocksStore::keys), store.position(), System.nanoTime());
        committer = threads.newThread(this::commit);
        committer.setName("metadata-log-committer");
    }

    void start() {
        committer.start();
    }

    long term() {
        return term;
    }

    /** See {@link Proposer#mayServe}. */
    public boolean mayServe(long arrivedNs) {
        return !ended && proposer.mayServe(arrivedNs);
    }

    /** See {@link Proposer#unprovenNs}. */
    public long unprovenNs() {
        return proposer.unprovenNs(System.nanoTime());
    }

    public boolean hasEnded() {
        return ended;
    }

    /** Runs the action when the log terminates, with the reason, before any waiting call fails. */
    public void onEnd(Consumer<String> action) {
        var _ = end.thenAccept(action);
    }

    @Override
    public <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command) {
        lock.lock();
        try {
            awaitCapacity();
            requireOpen();
            long nowNs = System.nanoTime();
            long before = proposer.delayNs(nowNs);
            T result = proposer.apply(command::apply, nowNs);
            if (proposer.delayNs(nowNs) < before) {
                wanted.signal();
            }
            return CompletableFuture.completedFuture(
                    new Submitted<>(result, proposer.appliedPosition()));
        } catch (FsException | RpcException refused) {
            return CompletableFuture.failedFuture(refused);
        } catch (StoreException | Error fatal) {
            onFatal.accept(fatal);
            return CompletableFuture.failedFuture(fatal);
        } catch (RuntimeException bug) {
            // Nothing was changed. Another leader would only meet the same command again.
            String more = limited.admit(command.kind());
            if (more != null) {
                LOG.error("{} failed and has changed nothing{}", command.kind(), more, bug);
            }
            return CompletableFuture.failedFuture(bug);
        } finally {
            lock.unlock();
        }
    }

    private void awaitCapacity() {
        while (!ended
                && proposer.pendingBytes() > PENDING_BYTES_MAX
                && !Thread.currentThread().equals(committer)) {
            committed.awaitUninterruptibly();
        }
    }

    private void requireOpen() {
        if (ended) {
            throw gone();
        }
    }

    private static RpcException gone() {
        return new RpcException(
                RpcStatus.UNREACHABLE, "this metadata server does not lead any more");
    }

    @Override
    public CompletableFuture<Long> sync(long position) {
        lock.lock();
        try {
            if (ended) {
                return CompletableFuture.failedFuture(gone());
            }
            // A position of an earlier term may be above all present ones. Its record is lost.
            long known = Math.min(position, proposer.appliedPosition());
            if (known <= proposer.committedPosition()) {
                return CompletableFuture.completedFuture(proposer.committedPosition());
            }
            var waiter = new Pending(known, new CompletableFuture<>());
            waiters.add(waiter);
            proposer.want(known);
            wanted.signal();
            return waiter.done;
        } finally {
            lock.unlock();
        }
    }

    @Override
    public CompletableFuture<Long> syncRead() {
        return sync(Long.MAX_VALUE);
    }

    @Override
    public long appliedPosition() {
        return proposer.appliedPosition();
    }

    @Override
    public <T extends @Nullable Object> T read(Function<Tables, T> reader) {
        lock.lock();
        try {
            requireOpen();
            return proposer.read(reader);
        } catch (StoreException e) {
            onFatal.accept(e);
            throw e;
        } finally {
            lock.unlock();
        }
    }

    @Override
    public <T extends @Nullable Object> T readCommitted(Function<Tables, T> reader) {
        requireOpen();
        try {
            return store.use(open -> open.read(reader));
        } catch (StoreException e) {
            onFatal.accept(e);
            throw e;
        }
    }

    @Override
    public void checkpoint(Path directory) throws IOException {
        requireOpen();
        store.checkpoint(directory);
    }

    private void commit() {
        try {
            for (LogEntry entry = awaitEntry(); entry != null; entry = awaitEntry()) {
                sender.commit(entry);
                onCommitted();
            }
        } catch (IOException e) {
            end(String.valueOf(e.getMessage()));
        } catch (RuntimeException | Error e) {
            end(e.toString());
            onFatal.accept(e);
        }
    }

    /** The next entry, or null at the end. */
    private @Nullable LogEntry awaitEntry() throws InterruptedIOException {
        lock.lock();
        try {
            while (!ended) {
                long nowNs = System.nanoTime();
                LogEntry entry = proposer.next(nowNs);
                if (entry != null) {
                    return entry;
                }
                var _ = wanted.awaitNanos(proposer.delayNs(nowNs));
            }
            return null;
        } catch (InterruptedException e) {
            throw new InterruptedIOException("the committer was interrupted");
        } finally {
            lock.unlock();
        }
    }

    private void onCommitted() {
        List<Pending> reached;
        long position;
        lock.lock();
        try {
            if (ended) {
                return;
            }
            proposer.onCommitted();
            position = proposer.committedPosition();
            reached = waiters.stream().filter(waiter -> waiter.position <= position).toList();
            waiters.removeIf(waiter -> waiter.position <= position);
            committed.signalAll();
        } finally {
            lock.unlock();
        }
        reached.forEach(waiter -> waiter.done.complete(position));
    }

    /**
     * Terminates the log. On return no command or read is in progress, and none begins afterwards.
     */
    void end(String reason) {
        List<Pending> lost;
        lock.lock();
        try {
            ended = true;
            end.complete(reason);
            lost = List.copyOf(waiters);
            waiters.clear();
            wanted.signal();
            committed.signalAll();
        } finally {
            lock.unlock();
        }
        lost.forEach(waiter -> waiter.done.completeExceptionally(gone()));
    }

    /** Commits the last records if the group still takes them, and ends the log. */
    @Override
    public void close() {
        var _ = syncRead().orTimeout(CLOSE_MS, TimeUnit.MILLISECONDS).exceptionally(_ -> 0L).join();
        end("it hands the leadership over");
    }
}
