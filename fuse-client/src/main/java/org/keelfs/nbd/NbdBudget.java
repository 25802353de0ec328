package org.keelfs.nbd;

import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.concurrent.Executor;

/**
 * Limits the total buffer memory of all connections. Connections are served in first-come,
 * first-served order, so that small requests cannot starve a large one. Confined to the event loop.
 */
final class NbdBudget {
    /** Enough for four requests of the maximum size, with their headers. */
    private static final long BYTES_MAX = 129L << 20;

    private final Executor eventLoop;
    private final SequencedSet<Runnable> waiting = new LinkedHashSet<>();
    private long takenBytes;

    NbdBudget(Executor eventLoop) {
        this.eventLoop = eventLoop;
    }

    /**
     * Reserves bytes if they are free and no other connection has asked first.
     *
     * @param retry identifies the connection; after a refusal, it is run when another attempt may
     *     succeed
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
