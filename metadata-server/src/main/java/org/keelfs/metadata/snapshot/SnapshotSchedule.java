package org.keelfs.metadata.snapshot;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.schema.SnapshotRow;

/**
 * The retention policy of scheduled snapshots: decides when a snapshot is due, and which ones are
 * kept. It has no side effects.
 *
 * <p>Each rule divides the time since 1970 into periods, and keeps the first snapshot of each of
 * the most recent periods that have one. Because no rule depends on the age of a snapshot, an
 * outage deletes nothing, and a jump of the clock counts as a single period.
 */
record SnapshotSchedule(List<KeepRule> rules) {
    private static final int RULES_MAX = 8;

    /**
     * Extra snapshot slots that a schedule needs, because the newest snapshot is always kept, and
     * its successor is created before any deletion.
     */
    private static final int SPARE = 2;

    private static final Pattern RULE =
            Pattern.compile("([1-9][0-9]{0,3})([smhd]):([1-9][0-9]{0,5})");

    /** Keeps one snapshot from each of the last {@code count} periods that have one. */
    record KeepRule(long periodMs, int count) {
        long periodOf(long timeMs) {
            return Math.floorDiv(timeMs, periodMs);
        }
    }

    /** Parses a schedule such as "15m:8,1h:24". Throws EINVAL if it is invalid. */
    static SnapshotSchedule parse(String keep) {
        List<KeepRule> rules = new ArrayList<>();
        for (String each : keep.split(",", -1)) {
            Matcher rule = RULE.matcher(each);
            FsException.require(
                    rule.matches(),
                    Errno.EINVAL,
                    "'" + each + "' is not PERIOD:COUNT, such as 15m:8, 1h:24 or 7d:4");
            TimeUnit unit =
                    switch (rule.group(2)) {
                        case "s" -> TimeUnit.SECONDS;
                        case "m" -> TimeUnit.MINUTES;
                        case "h" -> TimeUnit.HOURS;
                        default -> TimeUnit.DAYS;
                    };
            rules.add(
                    new KeepRule(
                            unit.toMillis(Long.parseLong(rule.group(1))),
                            Integer.parseInt(rule.group(3))));
        }
        FsException.require(
                rules.size() <= RULES_MAX
                        && rules.stream().map(KeepRule::periodMs).distinct().count()
                                == rules.size(),
                Errno.EINVAL,
                "a schedule has up to " + RULES_MAX + " periods, and each of them once");
        return new SnapshotSchedule(List.copyOf(rules));
    }

    /**
     * Throws unless each period is longer than the one before, because the last rule of {@code
     * 1d:30,1m:12} is meant as months. A schedule that is already stored may have any order.
     */
    void requireAscending() {
        for (int i = 1; i < rules.size(); i++) {
            FsException.require(
                    rules.get(i - 1).periodMs() < rules.get(i).periodMs(),
                    Errno.EINVAL,
                    "list the periods from the shortest to the longest; m means minutes, so write a month as 30d");
        }
    }

    /**
     * Throws unless the volume has capacity for this schedule in addition to its manual snapshots.
     */
    void requireCapacity(List<SnapshotRow> snapshots) {
        long headroom =
                Math.max(
                        0,
                        SnapshotRow.COUNT_MAX
                                - SPARE
                                - snapshots.stream()
                                        .filter(row -> row.isVisible() && !row.scheduled())
                                        .count());
        int kept = rules.stream().mapToInt(KeepRule::count).sum();
        FsException.require(
                kept <= headroom,
                Errno.EINVAL,
                "this schedule keeps %d snapshots, and the volume has space for %d"
                        .formatted(kept, headroom));
    }

    /**
     * Whether a snapshot is due. A clock that moves backward also starts a new period, so a
     * snapshot with a wrong time in the future does not block the schedule.
     *
     * @param last the newest snapshot of the schedule, or null
     */
    boolean isDue(@Nullable SnapshotRow last, long nowMs) {
        return last == null
                || rules.stream()
                        .anyMatch(rule -> rule.periodOf(last.createdMs()) != rule.periodOf(nowMs));
    }

    /** The snapshots that a schedule has made and not deleted, in the same order. */
    static List<SnapshotRow> own(List<SnapshotRow> snapshots) {
        return snapshots.stream().filter(row -> row.scheduled() && row.isVisible()).toList();
    }

    /**
     * The snapshots to delete.
     *
     * @param snapshots of the volume, the oldest first
     */
    List<SnapshotRow> expired(List<SnapshotRow> snapshots) {
        List<SnapshotRow> own = own(snapshots);
        Set<Integer> kept = new HashSet<>();
        for (KeepRule rule : rules) {
            var firsts = new LinkedHashMap<Long, Integer>();
            own.forEach(row -> firsts.putIfAbsent(rule.periodOf(row.createdMs()), row.number()));
            firsts.sequencedValues().reversed().stream().limit(rule.count()).forEach(kept::add);
        }
        return own.stream()
                .filter(
                        row ->
                                !kept.contains(row.number())
                                        && row.number() != own.getLast().number())
                .toList();
    }
}
