package org.keelfs.cli.pack;

import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.pack.PackImage;
import org.keelfs.client.pack.Packer;

/**
 * A pool of threads that each convert one chunk at a time to an erasure-coded chunk (pack). Each
 * task needs a buffer ({@code PackImage}), and the next chunk waits until one is free, which bounds
 * memory use. Used by one thread.
 */
public final class PackWorkers implements AutoCloseable {
    private final Packer packer;
    private final ExecutorService threads =
            Executors.newCachedThreadPool(
                    Thread.ofPlatform().daemon().name("keelfs-pack").factory());
    private final Semaphore turns =
            new Semaphore(
                    Math.clamp(Runtime.getRuntime().availableProcessors(), 2, Packer.THREADS_MAX));
    private final List<PackImage> images = new ArrayList<>();
    private final Deque<PackImage> free = new ConcurrentLinkedDeque<>();
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();

    public PackWorkers(Packer packer) {
        this.packer = packer;
    }

    /**
     * Waits for a free image, which the caller must pass to {@link #start}. Throws the first
     * failure of a task, if there is one.
     */
    public PackImage take() {
        throwFailure();
        turns.acquireUninterruptibly();
        PackImage image = free.poll();
        if (image == null) {
            image = packer.newImage();
            images.add(image);
        }
        return image;
    }

    /** Runs a task, and frees its image afterwards. */
    public void start(PackImage image, Runnable task) {
        threads.execute(
                () -> {
                    try {
                        task.run();
                    } catch (RuntimeException | Error e) {
                        failure.compareAndSet(null, e);
                    } finally {
                        free.push(image);
                        turns.release();
                    }
                });
    }

    /** Waits for all tasks, and throws the first failure. */
    public void finish() {
        threads.close();
        throwFailure();
    }

    /** Throws the first failure of a task, if there is one. */
    public void throwFailure() {
        switch (failure.get()) {
            case RuntimeException e -> throw e;
            case Error e -> throw e;
            case null, default -> {}
        }
    }

    @Override
    public void close() {
        threads.close();
        images.forEach(PackImage::close);
    }
}
