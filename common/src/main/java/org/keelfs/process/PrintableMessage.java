package org.keelfs.process;

import ch.qos.logback.classic.pattern.ThrowableHandlingConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;

/**
 * Formats the message and exception of a log entry with control characters escaped, so that a name
 * cannot forge a line or control the reader's terminal. {@code logback.xml} sets it up.
 */
public final class PrintableMessage extends ThrowableHandlingConverter {
    /** Characters of a message. {@link RecentLog} keeps thousands of them. */
    private static final int CHARS_MAX = 4_000;

    @Override
    public String convert(ILoggingEvent event) {
        var text = new StringBuilder(line(event.getFormattedMessage()));
        if (event.getThrowableProxy() != null) {
            // Every line is indented, so that none looks like the start of an entry.
            ThrowableProxyUtil.asString(event.getThrowableProxy())
                    .lines()
                    .forEach(
                            each -> text.append("\n    ").append(line(each.replace("\t", "    "))));
        }
        return text.toString();
    }

    private static String line(@Nullable String text) {
        String shown = Printable.of(String.valueOf(text));
        return shown.length() <= CHARS_MAX ? shown : shown.substring(0, CHARS_MAX) + "...";
    }
}
