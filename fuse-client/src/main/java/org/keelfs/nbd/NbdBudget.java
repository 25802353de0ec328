package org.keelfs.nbd;

import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.concurrent.Executor;

/**
 * Bounds the buffers of all connections. Confined to the event loop. Connections are served in the
 * order of their asking, so small requests cannot starve a large one.
 */
final class NbdBudget {
    /** Room for four requests of the greatest size, with their headers. */
    private static final long BYTES_MAX = 129L << 20;

    private final Executor eventLoop;
    private final SequencedSet<Runnable> waiting = new LinkedHashSet<>();
    private long takenBytes;

    NbdBudget(Executor eventLoop) {
        this.eventLoop = eventLoop;
    }

    /**
     * Takes bytes if they are free and no other connection asked first.
     *
     * @param retry stands for the connection; after a refusal, it runs when a new try may succeed
     */
    boolean tryTake(int bytes, Runnable retry) {
        boolean isNext = waiting.isEmpty() || waiting.getFirst().equals(retry);
        if (!isNext || takenBytes + bytes > BYTES_MAX) {
            waiting.add(retry);
            return false;
        }
        takenBytes += bytes;
        leaveQueue(retry);
        return true;
    }

    void release(int bytes) {
        takenBytes -= bytes;
        wakeFirst();
    }

    void leaveQueue(Runnable retry) {
        if (waiting.remove(retry)) {
            wakeFirst();
        }
    }

    private void wakeFirst() {
        if (!waiting.isEmpty()) {
            eventLoop.execute(waiting.getFirst());
        }
    }
}
