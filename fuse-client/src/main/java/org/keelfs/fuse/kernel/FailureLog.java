package org.keelfs.fuse.kernel;

import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.ThrottledLog;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Converts failures to errno values for applications, and logs the reason for each EIO, because
 * that errno alone explains nothing. It logs at most one line per second, because an application
 * may repeat a call as fast as it fails. Other errors are normal results and are not logged.
 */
public final class FailureLog {
    private static final Logger LOG = LoggerFactory.getLogger(FailureLog.class);

    private final ThrottledLog log;

    public FailureLog() {
        this(System::nanoTime, LOG::warn);
    }

    /**
     * @param nanoTime as {@link System#nanoTime}
     * @param log takes a line
     */
    FailureLog(LongSupplier nanoTime, Consumer<String> log) {
        this.log = new ThrottledLog(nanoTime, TimeUnit.SECONDS.toNanos(1), log);
    }

    /** Returns the errno with which to reply to a failed operation. */
    public Errno errno(Object operation, Throwable failure) {
        if (!(failure instanceof FsException e)) {
            LOG.error("{} failed unexpectedly; returned EIO", operation, failure);
            return Errno.EIO;
        }
        LOG.debug("{}: {}", operation, e.getMessage());
        if (e.errno() == Errno.EIO) {
            log.say(Errno.EIO, "%s returned EIO: %s".formatted(operation, e.getMessage()));
        }
        return e.errno();
    }
}
