package org.keelfs.process;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.PatternLayout;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.ArrayDeque;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the last lines of the log in memory, for {@link Diagnosis}: the log itself may be in a file
 * that has another name by now, or in the journal of systemd. {@code logback.xml} sets it up.
 * Thread-safe.
 */
public final class RecentLog extends AppenderBase<ILoggingEvent> {
    private static final String NAME = "RECENT";

    /** About 1 MB. */
    private static final int LINES_MAX = 4_000;

    private final ArrayDeque<String> lines = new ArrayDeque<>();
    private final PatternLayout layout = new PatternLayout();

    /** Logback calls it when the context is known. */
    @Override
    public void start() {
        layout.setContext(getContext());
        layout.setPattern(
                "%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level [%thread] %logger{36} %printable%n");
        layout.start();
        super.start();
    }

    @Override
    protected void append(ILoggingEvent event) {
        String line = layout.doLayout(event);
        synchronized (lines) {
            lines.addLast(line);
            if (lines.size() > LINES_MAX) {
                lines.removeFirst();
            }
        }
    }

    private String all() {
        synchronized (lines) {
            return String.join("", lines);
        }
    }

    /** The last lines of this process. */
    static String read() {
        return LoggerFactory.getILoggerFactory() instanceof LoggerContext context
                        && context.getLogger(Logger.ROOT_LOGGER_NAME).getAppender(NAME)
                                instanceof RecentLog log
                ? log.all()
                : "";
    }
}
