package org.keelfs.client.directory;

import java.util.Map;
import org.keelfs.base.BoundedMap;

/**
 * Recognizes application threads that do nothing but wait for the server in shared directories.
 * Under a READ or WRITE lease, the mount serves hundreds of their calls per round trip, so that
 * lease is worth getting even if other mounts recall it soon. Thread-safe.
 */
final class TightLoops {
    /** A thread is in a tight loop after this many calls without a pause. */
    static final int CALLS = 8;

    /** A longer time between a reply and the next request is a pause. */
    static final long PAUSE_NS = 2_000_000;

    private static final int THREADS_MAX = 4_096;

    private static final class Loop {
        int calls;
        long repliedNs;

        /** Whether the thread has sent a request since that reply. */
        boolean isBusy;
    }

    private final Map<Integer, Loop> threads = BoundedMap.lru(THREADS_MAX);

    /** Lets most requests skip the lock, on a mount that uses no shared directory. */
    private volatile boolean isEmpty = true;

    /** A call of this thread has had to wait for the server. */
    synchronized void onWaited(int thread, long nowNs) {
        Loop loop = threads.computeIfAbsent(thread, _ -> new Loop());
        loop.calls = Math.min(loop.calls + 1, CALLS);
        loop.repliedNs = nowNs;
        loop.isBusy = false;
        isEmpty = false;
    }

    /** The thread is resolving a path. */
    void onRequest(int thread, long nowNs) {
        if (isEmpty) {
            return;
        }
        synchronized (this) {
            if (threads.get(thread) instanceof Loop loop && !loop.isBusy) {
                loop.isBusy = true;
                loop.calls = nowNs - loop.repliedNs > PAUSE_NS ? 0 : loop.calls;
            }
        }
    }

    void onOtherWork(int thread) {
        if (isEmpty) {
            return;
        }
        synchronized (this) {
            threads.remove(thread);
            isEmpty = threads.isEmpty();
        }
    }

    synchronized boolean isLooping(int thread) {
        return threads.get(thread) instanceof Loop loop && loop.calls == CALLS;
    }
}
