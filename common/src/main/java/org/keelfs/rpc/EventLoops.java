package org.keelfs.rpc;

import io.netty.util.internal.ThreadExecutorMap;
import java.util.concurrent.Executor;

/** Lets work continue on the event loop that has brought its input, which saves a wake-up. */
public final class EventLoops {
    private EventLoops() {}

    /** Whether this thread is an event loop, and so must not wait. */
    public static boolean isCurrent() {
        return ThreadExecutorMap.currentExecutor() != null;
    }

    /**
     * Queues each task on the calling event loop. Other threads pass it to the given executor. A
     * task therefore never runs inside its caller, and inherits none of its locks.
     */
    public static Executor currentOr(Executor other) {
        return task -> (isCurrent() ? ThreadExecutorMap.currentExecutor() : other).execute(task);
    }
}
