package org.keelfs.metadata;

import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Parts that are closed together, the last one first. Thread-safe. */
final class Closer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Closer.class);

    private final Deque<AutoCloseable> open = new ConcurrentLinkedDeque<>();
    private volatile boolean closed;

    /** Adds a part. A part that comes too late is closed at once. */
    <T extends AutoCloseable> T add(T part) {
        open.push(part);
        if (closed) {
            close();
        }
        return part;
    }

    @Override
    public void close() {
        closed = true;
        for (AutoCloseable part = open.poll(); part != null; part = open.poll()) {
            try {
                part.close();
            } catch (Exception e) {
                LOG.warn("Closing {} failed", part, e);
            }
        }
    }
}
