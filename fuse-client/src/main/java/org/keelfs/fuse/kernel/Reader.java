package org.keelfs.fuse.kernel;

import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.base.Errno;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The loop of a platform thread that reads and serves one request after another until the mount
 * terminates. It is not a virtual thread, because a blocked read would pin the carrier.
 */
final class Reader implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(Reader.class);

    private final Exchange exchange;
    private final Serving serving;
    private final Runnable onEnd;
    private volatile boolean isServing;
    private final AtomicBoolean hasRead = new AtomicBoolean();

    Reader(Device device, Serving serving, Runnable onEnd) {
        this.exchange =
                new Exchange(
                        device,
                        new NativeBuffer(Serving.BUFFER_BYTES),
                        new NativeBuffer(Serving.BUFFER_BYTES));
        this.serving = serving;
        this.onEnd = onEnd;
    }

    @Override
    public void run() {
        try {
            while (readOne()) {
                isServing = true;
                hasRead.lazySet(true);
                serving.serveOnReader(exchange);
                isServing = false;
            }
        } finally {
            onEnd.run();
        }
    }

    /** Whether this reader is free, or has read a request since the last call. */
    boolean takeProgress() {
        return hasRead.getAndSet(false) || !isServing;
    }

    /** Returns false when no more requests will come. */
    private boolean readOne() {
        while (true) {
            int n = exchange.readRequest();
            if (n >= 0) {
                return true;
            }
            switch (Errno.of(-n)) {
                // ENOENT: the request was interrupted before it was read.
                case EINTR, EAGAIN, ENOENT -> {}
                case ENODEV -> {
                    return false;
                }
                default -> {
                    LOG.warn("the connection to the kernel ended: {}", Libc.CALLS.strerror(-n));
                    return false;
                }
            }
        }
    }
}
