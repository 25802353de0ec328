package org.keelfs.nbd;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * Runs the device calls of one connection off the event loop, and can interrupt them. Thread-safe.
 */
final class DeviceCalls {
    private final Executor executor;
    private final Set<Thread> running = new HashSet<>();
    private boolean isCancelled;

    /** Calls that were started and have not ended. */
    private int pending;

    private CompletableFuture<Boolean> idle = CompletableFuture.completedFuture(true);

    DeviceCalls(Executor executor) {
        this.executor = executor;
    }

    /**
     * Starts a call.
     *
     * @param afterwards always runs, and is told whether the call ran and returned normally
     */
    void start(Runnable call, Consumer<Boolean> afterwards) {
        onStarted();
        executor.execute(
                () -> {
                    boolean returned = false;
                    try {
                        if (enter()) {
                            call.run();
                            returned = true;
                        }
                    } finally {
                        leave();
                        afterwards.accept(returned);
                    }
                });
    }

    /** Interrupts the calls that run. Calls that have not begun are skipped. */
    synchronized void cancel() {
        isCancelled = true;
        running.forEach(Thread::interrupt);
    }

    private synchronized boolean enter() {
        return !isCancelled && running.add(Thread.currentThread());
    }

    private synchronized void leave() {
        running.remove(Thread.currentThread());
        if (--pending == 0) {
            idle.complete(true);
        }
    }

    private synchronized void onStarted() {
        if (pending++ == 0) {
            idle = new CompletableFuture<>();
        }
    }

    /** Completes when no call runs or waits for its thread. */
    synchronized CompletableFuture<Boolean> idle() {
        return idle;
    }
}
