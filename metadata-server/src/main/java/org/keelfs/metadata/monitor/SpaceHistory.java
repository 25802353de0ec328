package org.keelfs.metadata.monitor;

import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import org.keelfs.schema.MonitorTables.SpacePoint;

/**
 * Records the used and total space of all storage nodes in the database once an hour, in order to
 * forecast when the cluster will be full. Thread-safe.
 */
final class SpaceHistory {
    private static final long INTERVAL_S = 3_600;

    /** The trend is that of the last month. */
    private static final long TREND_S = 30 * 86_400;

    /** A shorter history is not enough for a forecast. */
    private static final long TREND_MIN_S = 6 * 3_600;

    /** Points to keep: a year. */
    private static final int POINTS_MAX = 365 * 24;

    private final MonitorRows rows;
    private final List<SpacePoint> points;

    SpaceHistory(MonitorRows rows) {
        this.rows = rows;
        this.points = new ArrayList<>(rows.spaceHistory());
    }

    /** Adds a point if the last one is an hour old. Waits for the log. */
    void add(SpacePoint now) {
        List<SpacePoint> dropped;
        synchronized (this) {
            if (!points.isEmpty() && now.atS() - points.getLast().atS() < INTERVAL_S) {
                return;
            }
            points.add(now);
            List<SpacePoint> oldest = points.subList(0, Math.max(0, points.size() - POINTS_MAX));
            dropped = List.copyOf(oldest);
            oldest.clear();
        }
        rows.addSpacePoint(now, dropped);
    }

    synchronized List<SpacePoint> points() {
        return List.copyOf(points);
    }

    /**
     * Days until the cluster is full, extrapolated from the last month. Empty if the history is too
     * short or usage is not growing.
     */
    synchronized OptionalDouble daysLeft(SpacePoint now) {
        List<SpacePoint> recent =
                new ArrayList<>(
                        points.stream().filter(p -> now.atS() - p.atS() <= TREND_S).toList());
        recent.add(now);
        if (now.atS() - recent.getFirst().atS() < TREND_MIN_S) {
            return OptionalDouble.empty();
        }
        double meanAt = recent.stream().mapToDouble(p -> p.atS() - now.atS()).average().orElse(0);
        double meanUsed = recent.stream().mapToDouble(SpacePoint::usedBytes).average().orElse(0);
        double together = 0;
        double squares = 0;
        for (SpacePoint point : recent) {
            double at = point.atS() - now.atS() - meanAt;
            together += at * (point.usedBytes() - meanUsed);
            squares += at * at;
        }
        double bytesPerDay = together / squares * 86_400;
        return bytesPerDay < 1
                ? OptionalDouble.empty()
                : OptionalDouble.of((now.totalBytes() - now.usedBytes()) / bytesPerDay);
    }
}
