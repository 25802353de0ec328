package org.keelfs.metadata.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.schema.SnapshotRow;

final class SnapshotScheduleTest {
    private static final long MINUTE = 60_000;
    private static final long HOUR = 60 * MINUTE;
    private static final long DAY = 24 * HOUR;

    private final SnapshotSchedule schedule = SnapshotSchedule.parse("15m:8,1h:24,1d:30");
    private final List<SnapshotRow> rows = new ArrayList<>();
    private int made;

    private SnapshotRow add(long nowMs, boolean scheduled) {
        rows.add(new SnapshotRow(1, ++made, "s" + made, nowMs, false, scheduled, new byte[0]));
        return rows.getLast();
    }

    /** Runs the schedule for each minute of this time. */
    private void run(long fromMs, long toMs) {
        for (long nowMs = fromMs; nowMs < toMs; nowMs += MINUTE) {
            List<SnapshotRow> own = SnapshotSchedule.own(rows);
            if (schedule.isDue(own.isEmpty() ? null : own.getLast(), nowMs)) {
                add(nowMs, true);
                rows.removeAll(schedule.expired(rows));
            }
        }
    }

    private Set<Long> times() {
        return rows.stream()
                .map(SnapshotRow::createdMs)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    @Test
    void keepsTheFirstOfEachPeriodAndWhatCommandsHaveMade() {
        add(7, false);
        run(0, 40 * DAY);
        Set<Long> wanted = new TreeSet<>(List.of(7L));
        LongStream.rangeClosed(1, 8).forEach(i -> wanted.add(40 * DAY - i * 15 * MINUTE));
        LongStream.rangeClosed(1, 24).forEach(i -> wanted.add(40 * DAY - i * HOUR));
        LongStream.rangeClosed(1, 30).forEach(i -> wanted.add(40 * DAY - i * DAY));
        assertEquals(wanted, times());
        assertEquals(1 + 40 * 96, made);
    }

    @Test
    void aClockThatJumpsToAndFroCostsOnePeriodOfEachRule() {
        run(0, 40 * DAY);
        Set<Long> lost = times();
        for (int i = 0; i < 50; i++) {
            run(4_000 * DAY, 4_000 * DAY + 1);
            run(40 * DAY - 1, 40 * DAY);
        }
        lost.removeAll(times());
        assertEquals(Set.of(10 * DAY), lost);
        run(40 * DAY, 40 * DAY + HOUR);
        assertTrue(
                times().containsAll(
                                List.of(40 * DAY, 40 * DAY + 15 * MINUTE, 40 * DAY + 45 * MINUTE)));
    }

    @Test
    void refusesBadTextsAndMoreThanTheVolumeHolds() {
        for (String bad :
                List.of(
                        "",
                        "1h",
                        "1h:0",
                        "0h:1",
                        "1x:2",
                        "1h:2,",
                        "1h:2,60m:3",
                        "99999999999d:1",
                        "1h:-1",
                        "1s:1,2s:1,3s:1,4s:1,5s:1,6s:1,7s:1,8s:1,9s:1")) {
            assertEquals(
                    Errno.EINVAL,
                    assertThrows(FsException.class, () -> SnapshotSchedule.parse(bad), bad)
                            .errno());
        }
        SnapshotSchedule full = SnapshotSchedule.parse("1h:200,1d:54");
        add(0, true);
        full.requireCapacity(rows);
        add(0, false);
        assertThrows(FsException.class, () -> full.requireCapacity(rows));
    }
}
