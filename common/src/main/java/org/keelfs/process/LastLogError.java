package org.keelfs.process;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A log appender that records the time of the last ERROR in this process, which servers report so
 * that an alert can be raised. The message stays on the host, because a log may name files and
 * users. {@code logback.xml} sets up the appender. Thread-safe.
 */
public final class LastLogError extends UnsynchronizedAppenderBase<ILoggingEvent> {
    private static final String NAME = "LAST_ERROR";

    /**
     * The file whose modification time stores the time of the error. It is empty, so that it also
     * works on a full disk.
     */
    private static final String FILE = "last-error";

    private volatile long lastMs;
    private volatile @Nullable File file;

    @Override
    protected void append(ILoggingEvent event) {
        if (event.getLevel().isGreaterOrEqual(Level.ERROR)) {
            lastMs = event.getTimeStamp();
            save();
        }
    }

    private void save() {
        File target = file;
        if (target == null) {
            return;
        }
        try {
            var _ = target.createNewFile();
            var _ = target.setLastModified(lastMs);
        } catch (IOException e) {
            // The disk may be the cause of the error. The time is still in memory.
            addWarn("cannot write " + target, e);
        }
    }

    void useDirectory(Path directory) {
        File target = directory.resolve(FILE).toFile();
        file = target;
        if (lastMs == 0) {
            lastMs = target.lastModified();
        } else {
            save();
        }
    }

    long lastMs() {
        return lastMs;
    }

    /**
     * Persists the time in a server's directory, and loads that of an earlier run. A fatal error
     * terminates the process before its next report, so the next process reports that error.
     */
    public static void keepIn(Path directory) {
        installed().ifPresent(appender -> appender.useDirectory(directory));
    }

    /** Returns the time of the last error in milliseconds since 1970, or 0 if none is known. */
    public static long timeMs() {
        return installed().map(LastLogError::lastMs).orElse(0L);
    }

    private static Optional<LastLogError> installed() {
        return LoggerFactory.getILoggerFactory() instanceof LoggerContext context
                        && context.getLogger(Logger.ROOT_LOGGER_NAME).getAppender(NAME)
                                instanceof LastLogError appender
                ? Optional.of(appender)
                : Optional.empty();
    }
}
