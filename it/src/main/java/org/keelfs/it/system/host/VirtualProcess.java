package org.keelfs.it.system.host;

import java.io.ByteArrayOutputStream;
import java.nio.channels.FileChannel;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.rocksdb.MutableDBOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;

/** A group of threads that are paused and killed together. New threads inherit their process. */
public final class VirtualProcess {
    private final VirtualHost host;
    private final SeededScheduler scheduler;
    private final List<AutoCloseable> resources = new ArrayList<>();
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();
    private final Map<Class<?>, Object> watched = new HashMap<>();
    private boolean alive = true;
    private boolean paused;

    VirtualProcess(VirtualHost host, SeededScheduler scheduler) {
        this.host = host;
        this.scheduler = scheduler;
    }

    public VirtualHost host() {
        return host;
    }

    /** Everything that the process has printed to standard output and standard error. */
    public ByteArrayOutputStream output() {
        return output;
    }

    public boolean isAlive() {
        return alive;
    }

    public boolean isPaused() {
        return paused;
    }

    /** Starts a thread in this process. */
    public Thread spawn(String name, Runnable body) {
        return scheduler.spawn(this, name, body);
    }

    /**
     * Runs the body in a new thread of this process, and waits for its result.
     *
     * @throws java.util.concurrent.CompletionException with the body's exception as its cause
     */
    public <T> T call(Callable<T> body) {
        var result = new CompletableFuture<T>();
        spawn(
                "main",
                () -> {
                    try {
                        result.complete(body.call());
                    } catch (Throwable e) {
                        result.completeExceptionally(e);
                    }
                });
        return result.join();
    }

    /** Stops or continues all threads, as SIGSTOP and SIGCONT do. The clocks run on. */
    public void setPaused(boolean nowPaused) {
        paused = nowPaused;
        scheduler.onResumed();
    }

    /** Ends the process as SIGKILL does: no thread runs again, not even a finally block. */
    public void kill() {
        if (alive) {
            alive = false;
            scheduler.network().onKilled(this);
            closeResources();
        }
    }

    /** The last object of a class in {@code Redirections.WATCHED} that the process has created. */
    public <T> @Nullable T newest(Class<T> type) {
        return type.cast(watched.get(type));
    }

    void onCreated(Object object) {
        watched.put(object.getClass(), object);
    }

    void onOpened(AutoCloseable resource, @Nullable String path) {
        resources.removeIf(each -> each instanceof FileChannel channel && !channel.isOpen());
        resources.add(resource);
        if (resource instanceof FileChannel channel && path != null) {
            host.disk().onOpened(channel, path);
        }
    }

    void closeResources() {
        for (AutoCloseable resource : resources) {
            try {
                if (resource instanceof RocksDB database && database.isOwningHandle()) {
                    dropMemtablesAtClose(database);
                }
                resource.close();
            } catch (Exception _) {
                // The process had closed it.
            }
        }
        resources.clear();
    }

    private static void dropMemtablesAtClose(RocksDB database) {
        try {
            database.setDBOptions(
                    MutableDBOptions.builder().setAvoidFlushDuringShutdown(true).build());
        } catch (RocksDBException _) {
            // A read-only database has nothing to flush.
        }
    }

    @Override
    public String toString() {
        return host.name();
    }
}
