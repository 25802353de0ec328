package org.keelfs.metadata.monitor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.schema.MonitorTables.SpacePoint;

final class SpaceHistoryTest {
    private static final long HOUR = 3_600;
    private static final long GIB = 1L << 30;

    @TempDir Path directory;

    private LocalLog log;
    private SpaceHistory history;

    @BeforeEach
    void open() throws IOException {
        log = LocalLog.open(directory, StoreBudget.SMALL, Thread.ofPlatform().factory(), _ -> {});
        history = new SpaceHistory(new MonitorRows(log));
    }

    @AfterEach
    void close() {
        log.close();
    }

    private static SpacePoint point(long hour, long used) {
        return new SpacePoint(hour * HOUR, used, 1_000 * GIB);
    }

    @Test
    void tellsWhenEverythingWillBeFull() {
        for (long hour = 0; hour < 100; hour++) {
            history.add(point(hour, hour * GIB));
        }
        double days = history.daysLeft(point(100, 100 * GIB)).orElseThrow();
        assertEquals(900 / 24.0, days, 0.1);
    }

    @Test
    void saysNothingWithoutAnyGrowthOrAfterAShortTime() {
        assertTrue(history.daysLeft(point(0, 0)).isEmpty());
        history.add(point(0, GIB));
        assertTrue(history.daysLeft(point(1, 500 * GIB)).isEmpty());
        assertTrue(history.daysLeft(point(100, GIB)).isEmpty());
        assertTrue(history.daysLeft(point(100, GIB / 2)).isEmpty());
    }

    @Test
    void theNextLeaderHasAPointForEachHourOfTheLastYear() {
        int hours = 365 * 24;
        Transaction<Boolean> year =
                tables -> {
                    for (int hour = 1; hour <= hours; hour++) {
                        tables.monitor().putSpacePoint(point(hour, GIB));
                    }
                    return true;
                };
        assertTrue(log.submitSynced(year).join());
        history = new SpaceHistory(new MonitorRows(log));

        history.add(new SpacePoint(hours * HOUR + 10, GIB, GIB));
        history.add(point(hours + 1, 2 * GIB));

        var points = new SpaceHistory(new MonitorRows(log)).points();
        assertEquals(history.points(), points);
        assertEquals(hours, points.size());
        assertEquals(point(2, GIB), points.getFirst());
        assertEquals(point(hours + 1, 2 * GIB), points.getLast());
    }
}
