package org.keelfs.nbd;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/** Runs the calls of one connection beside the event loop, and can interrupt them. Thread-safe. */
final class DeviceCalls {
    private final Executor executor;
    private final Set<Thread> running = new HashSet<>();
    private boolean isCancelled;

    DeviceCalls(Executor executor) {
        this.executor = executor;
    }

    /**
     * Starts a call.
     *
     * @param afterwards runs in any case; gets whether the call ran and returned
     */
    void start(Runnable call, Consumer<Boolean> afterwards) {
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
    }
}
