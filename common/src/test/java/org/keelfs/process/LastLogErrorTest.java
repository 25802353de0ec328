package org.keelfs.process;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.LoggingEvent;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

final class LastLogErrorTest {
    @TempDir Path directory;

    private static void log(LastLogError appender, Level level, long atMs) {
        var event = new LoggingEvent();
        event.setLevel(level);
        event.setTimeStamp(atMs);
        appender.append(event);
    }

    private static LastLogError startedIn(Path data) {
        var appender = new LastLogError();
        appender.setContext(new LoggerContext());
        appender.useDirectory(data);
        return appender;
    }

    @Test
    void theNextProcessKnowsTheLastErrorAndWarningsDoNotCount() {
        LastLogError first = startedIn(directory);
        assertEquals(0, first.lastMs());
        log(first, Level.ERROR, 5_000);
        log(first, Level.ERROR, 7_000);
        log(first, Level.WARN, 9_000);
        assertEquals(7_000, first.lastMs());
        assertEquals(7_000, startedIn(directory).lastMs());
    }

    @Test
    void anErrorDuringTheStartReplacesThatOfTheEarlierProcess() {
        log(startedIn(directory), Level.ERROR, 5_000);
        var second = new LastLogError();
        log(second, Level.ERROR, 8_000);
        second.useDirectory(directory);
        assertEquals(8_000, startedIn(directory).lastMs());
    }

    @Test
    void anErrorCountsAlsoWhenTheFileCannotBeWritten() {
        LastLogError appender = startedIn(directory.resolve("missing"));
        log(appender, Level.ERROR, 5_000);
        assertEquals(5_000, appender.lastMs());
    }

    @Test
    void everyLoggerOfTheProcessCounts() {
        long beforeMs = System.currentTimeMillis();
        LoggerFactory.getLogger("org.apache.ratis.any").error("an error that a test provokes");
        assertTrue(LastLogError.timeMs() >= beforeMs);
    }
}
