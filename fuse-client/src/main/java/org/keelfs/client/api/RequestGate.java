package org.keelfs.client.api;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Holds back the kernel's requests while a mount prepares for its successor
 * (docs/design/restart.md). A request enters the gate before it has any effect, and leaves after
 * its reply is written. So once the gate is closed and empty, the kernel can send every unanswered
 * request to another process, and none takes effect twice. Thread-safe.
 */
public final class RequestGate {
    private final AtomicInteger inside = new AtomicInteger();
    private volatile boolean closed;

    /** The threads that wait for file locks inside the gate. Guarded by this object's monitor. */
    private final Set<Thread> lockWaits = new LinkedHashSet<>();

    /** Those of them that {@link #close} has interrupted. Guarded by this object's monitor. */
    private final Set<Thread> cancelled = new HashSet<>();

    /** The stay of one request inside the gate. Confined to the thread that serves the request. */
    public final class Pass implements AutoCloseable {
        private boolean isInside = true;

        private Pass() {}

        /**
         * Runs a request that may wait for a file lock indefinitely. If the gate closes, the wait
         * is cancelled, and the request starts again after the gate has opened.
         *
         * @param request fails with EINTR and has no effect if its thread is interrupted
         * @param isSignalled whether the application has interrupted the request
         * @throws FsException the error of the request, or EINTR if the application interrupts it
         */
        public void runLockWait(Runnable request, BooleanSupplier isSignalled) {
            while (!tryLockWait(request)) {
                close();
                FsException.require(!isSignalled.getAsBoolean(), Errno.EINTR, "interrupted");
                awaitEntry();
                isInside = true;
            }
        }

        @Override
        public void close() {
            if (isInside) {
                isInside = false;
                inside.decrementAndGet();
            }
        }
    }

    /** Enters the gate, or returns null if it is closed. Never waits. */
    public @Nullable Pass tryEnter() {
        return tryCount() ? new Pass() : null;
    }

    /**
     * Enters the gate, and waits while it is closed. An interrupt does not end that wait, because
     * even the request of a killed process may have to release locks. It stays pending.
     */
    public Pass enter() {
        awaitEntry();
        return new Pass();
    }

    /** Counts first and checks then, so that either this thread or a closing one sees the other. */
    private boolean tryCount() {
        inside.incrementAndGet();
        if (!closed) {
            return true;
        }
        inside.decrementAndGet();
        return false;
    }

    private void awaitEntry() {
        while (!tryCount()) {
            awaitOpen();
        }
    }

    private synchronized void awaitOpen() {
        boolean wasInterrupted = false;
        while (closed) {
            try {
                wait();
            } catch (InterruptedException _) {
                wasInterrupted = true;
            }
        }
        if (wasInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns false if the request has had no effect because the gate is closed. */
    private boolean tryLockWait(Runnable request) {
        synchronized (this) {
            if (closed) {
                return false;
            }
            lockWaits.add(Thread.currentThread());
        }
        try {
            request.run();
            return true;
        } catch (FsException e) {
            if (endLockWait() && e.errno() == Errno.EINTR) {
                return false;
            }
            throw e;
        } finally {
            boolean _ = endLockWait();
        }
    }

    /** Returns whether {@link #close} has interrupted this thread, and clears that interrupt. */
    private synchronized boolean endLockWait() {
        lockWaits.remove(Thread.currentThread());
        boolean wasCancelled = cancelled.remove(Thread.currentThread());
        if (wasCancelled) {
            boolean _ = Thread.interrupted();
        }
        return wasCancelled;
    }

    /** Lets no more requests in, and cancels the waits for file locks. Never waits. */
    public synchronized void close() {
        closed = true;
        lockWaits.stream().filter(cancelled::add).forEach(Thread::interrupt);
    }

    /** Lets all requests in again. */
    public synchronized void open() {
        closed = false;
        notifyAll();
    }

    /** Whether no request is inside. While the gate is closed, it then stays that way. */
    public boolean isEmpty() {
        return inside.get() == 0;
    }
}
