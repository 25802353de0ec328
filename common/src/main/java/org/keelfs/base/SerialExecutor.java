package org.keelfs.base;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs tasks one after another, without a thread of its own. A thread that submits a task while the
 * executor is idle runs that task, and all tasks that arrive in the meantime.
 *
 * <p>State that only these tasks touch needs no lock, and an uncontended call causes no thread
 * switch. A task submitted by another task never runs nested inside it. Tasks must not block.
 */
public final class SerialExecutor implements Executor {
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final AtomicLong left = new AtomicLong();
    private final Consumer<Throwable> onFailure;

    /** Confined to the tasks. */
    private @Nullable CompletableFuture<?> pausedUntil;

    /**
     * @param onFailure gets what a task threw; the next tasks still run
     */
    public SerialExecutor(Consumer<Throwable> onFailure) {
        this.onFailure = onFailure;
    }

    /**
     * Creates an executor that only queues tasks until {@link #resume}. Until then, the caller can
     * set up the tasks' state as if it were the first task.
     */
    public static SerialExecutor paused(Consumer<Throwable> onFailure) {
        var executor = new SerialExecutor(onFailure);
        executor.left.set(1);
        return executor;
    }

    /** Runs the queued tasks on this thread. Call it once, on the result of {@link #paused}. */
    public void resume() {
        if (left.decrementAndGet() > 0) {
            work();
        }
    }

    /**
     * Holds back all further tasks until the future completes, normally or not. Only a task may
     * call this.
     */
    public void pauseUntil(CompletableFuture<?> end) {
        pausedUntil = end;
    }

    @Override
    public void execute(Runnable task) {
        tasks.add(task);
        if (left.getAndIncrement() == 0) {
            work();
        }
    }

    private void work() {
        do {
            Runnable task = tasks.poll();
            try {
                if (task != null) {
                    task.run();
                }
            } catch (RuntimeException | Error e) {
                onFailure.accept(e);
            }
            if (pausedUntil instanceof CompletableFuture<?> end) {
                pausedUntil = null;
                var _ = end.whenComplete((_, _) -> resume());
                return;
            }
        } while (left.decrementAndGet() > 0);
    }
}
