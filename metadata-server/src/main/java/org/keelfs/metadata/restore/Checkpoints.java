package org.keelfs.metadata.restore;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FileTrees;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.Poll;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the database checkpoints for backups. Each is taken at the log record of its hold, so that
 * it matches the chunks that the hold preserves. The nightly timers of all hosts share one
 * checkpoint. Thread-safe; calls wait for each other.
 */
public final class Checkpoints {
    private static final Logger LOG = LoggerFactory.getLogger(Checkpoints.class);

    /**
     * How long to wait for mounts to yield. An unreachable mount is suspended before this time is
     * up.
     */
    private static final long PATIENCE_NS = TimeUnit.SECONDS.toNanos(60);

    private static final long RETRY_MS = 500;

    /**
     * Number of refusals after which the backup stops waiting for mounts. A mount may just be slow,
     * but each attempt blocks layout requests for two seconds.
     */
    private static final int REFUSALS_MAX = 2;

    private final ServiceContext context;
    private final BackupHolds holds;
    private final Consumer<CompletableFuture<?>> pauseUntil;
    private final ExecutorService threads;
    private final ReentrantLock lock = new ReentrantLock();

    /** Changes under the lock. */
    private volatile @Nullable Nightly nightly;

    private record Nightly(Path directory, BackupHold hold, byte @Nullable [] key, long madeNs) {}

    /**
     * @param pauseUntil stops the executor of the context after its present task
     * @param threads runs each task on a thread of its own
     */
    public Checkpoints(
            ServiceContext context,
            BackupHolds holds,
            Consumer<CompletableFuture<?>> pauseUntil,
            ExecutorService threads) {
        this.context = context;
        this.holds = holds;
        this.pauseUntil = pauseUntil;
        this.threads = threads;
    }

    /**
     * Makes a checkpoint, and returns its hold.
     *
     * @param store the checkpoint's directory, which must not exist yet
     * @param shared a directory in which the checkpoint may stay for other timers, or null for a
     *     manual backup
     */
    BackupHold make(Path store, @Nullable Path shared) throws IOException, InterruptedException {
        lock.lockInterruptibly();
        try {
            if (shared == null) {
                return makeNew(store);
            }
            if (nightly instanceof Nightly last && isCurrent(last)) {
                link(last.directory, store);
                return last.hold;
            }
            drop();
            byte[] key = backupKey();
            BackupHold hold = makeNew(store);
            if (hold.getId() != 0) {
                Path directory = Files.createTempDirectory(shared, "nightly");
                link(store, directory);
                nightly = new Nightly(directory, hold, key, context.clock().nanoTime());
            }
            return hold;
        } finally {
            lock.unlock();
        }
    }

    private byte @Nullable [] backupKey() {
        return context.log().read(tables -> tables.authority().backupKey());
    }

    private boolean isCurrent(Nightly last) {
        return context.clock().nanoTime() - last.madeNs
                        < TimeUnit.MILLISECONDS.toNanos(Holds.UNCONFIRMED_MS)
                && Arrays.equals(last.key, backupKey())
                && !Holds.denies(Holds.list(context.log().read(Holds::state)), last.hold.getId());
    }

    private static void link(Path from, Path to) throws IOException {
        Files.createDirectories(to);
        for (Path file : FileTrees.list(from)) {
            if (Files.isRegularFile(file)) {
                Files.createLink(to.resolve(from.relativize(file)), file);
            }
        }
    }

    private BackupHold makeNew(Path store) throws IOException, InterruptedException {
        // This flushes the memtables, so that little is left for the pause.
        context.log().checkpoint(store);
        FileTrees.delete(store);
        long beganNs = System.nanoTime();
        int refusals = 0;
        while (true) {
            long waitedNs = System.nanoTime() - beganNs;
            try {
                return CompletableFuture.completedFuture(
                                waitedNs < PATIENCE_NS && refusals < REFUSALS_MAX)
                        .thenComposeAsync(
                                waits -> holds.create(waits, durable -> atRecord(durable, store)),
                                context.executor())
                        .get();
            } catch (ExecutionException e) {
                Throwable why = Futures.cause(e);
                boolean isBusy =
                        why instanceof RpcException refusal && refusal.status() == RpcStatus.BUSY;
                if ((why instanceof FsException && ++refusals > REFUSALS_MAX)
                        || (isBusy && waitedNs > 2 * PATIENCE_NS)) {
                    context.log().checkpoint(store);
                    return BackupHold.newBuilder()
                            .setCreatedMs(context.clock().wallNs() / 1_000_000)
                            .setInexact(String.valueOf(why.getMessage()))
                            .build();
                }
                if (!isBusy && !(why instanceof FsException)) {
                    throw why instanceof RuntimeException failure
                            ? failure
                            : new IllegalStateException(why);
                }
            }
            Poll.pause(Duration.ofMillis(RETRY_MS));
        }
    }

    /**
     * Takes the checkpoint at the hold's record by pausing the executor, which alone changes the
     * rows of volumes.
     */
    private CompletableFuture<BackupHold> atRecord(
            CompletableFuture<BackupHold> durable, Path store) {
        long beganNs = System.nanoTime();
        CompletableFuture<BackupHold> copied =
                durable.thenApplyAsync(
                        hold -> {
                            try {
                                context.log().checkpoint(store);
                            } catch (IOException e) {
                                throw new UncheckedIOException(e.getMessage(), e);
                            }
                            LOG.info(
                                    "Calls have waited {} ms for the checkpoint of a backup",
                                    (System.nanoTime() - beganNs) / 1_000_000);
                            return hold;
                        },
                        threads);
        pauseUntil.accept(copied);
        return copied;
    }

    /**
     * Deletes the shared checkpoint if it is stale, because it keeps deleted database files on the
     * disk. Never waits.
     */
    void dropIfStale() {
        if (nightly instanceof Nightly last && !isCurrent(last) && lock.tryLock()) {
            try {
                drop();
            } finally {
                lock.unlock();
            }
        }
    }

    /** Deletes the shared checkpoint in the background. */
    void drop() {
        if (nightly instanceof Nightly last) {
            nightly = null;
            threads.execute(
                    () -> {
                        try {
                            FileTrees.delete(last.directory);
                        } catch (IOException e) {
                            LOG.warn(
                                    "{} stays until the next start: {}",
                                    last.directory,
                                    e.toString());
                        }
                    });
        }
    }
}
