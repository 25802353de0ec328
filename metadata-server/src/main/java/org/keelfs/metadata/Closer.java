package org.keelfs.metadata;

import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A set of resources that are closed together, in reverse order of addition. Thread-safe. */
final class Closer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Closer.class);

    private final Deque<AutoCloseable> open = new ConcurrentLinkedDeque<>();
    private volatile boolean closed;

    /** Adds a resource. If this object is already closed, the resource is closed immediately. */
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
