package org.keelfs.client.mount;

import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.crypto.VolumeKeys;

/** Starts the disk cache of a mount with its threads. */
final class DiskCaches {
    /** An SSD needs several requests at once to reach its speed. */
    private static final int READERS =
            Math.clamp(2L * Runtime.getRuntime().availableProcessors(), 8, 32);

    private DiskCaches() {}

    /**
     * Returns null if the settings name no cache, and for a client that is no mount.
     *
     * @param closers receives the step that stops the cache
     */
    static @Nullable DiskCache open(
            MountConfig config, AdapterParts adapter, VolumeKeys keys, Consumer<Runnable> closers) {
        if (config.cacheDir().isEmpty() || !adapter.cachesOnDisk()) {
            return null;
        }
        ThreadFactory threads = Thread.ofPlatform().daemon().name("keelfs-cache-", 0).factory();
        ExecutorService readers = Executors.newFixedThreadPool(READERS, threads);
        ScheduledExecutorService writer = Executors.newSingleThreadScheduledExecutor(threads);
        var cache =
                new DiskCache(
                        Path.of(config.cacheDir(), keys.cacheName()),
                        config.cacheSizeBytes(),
                        readers,
                        writer);
        closers.accept(
                () -> {
                    cache.close();
                    readers.shutdown();
                    writer.shutdown();
                });
        return cache;
    }
}
