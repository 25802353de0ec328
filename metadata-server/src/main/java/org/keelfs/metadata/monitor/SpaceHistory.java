package org.keelfs.metadata.monitor;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;

/**
 * Used and total space of all storage nodes, once an hour, in a file. The history says when the
 * cluster will be full. Thread-safe.
 */
final class SpaceHistory {
    private static final long INTERVAL_S = 3_600;

    /** The trend is that of the last month. */
    private static final long TREND_S = 30 * 86_400;

    /** A shorter history says nothing about the days to come. */
    private static final long TREND_MIN_S = 6 * 3_600;

    /** Points to keep: a year. */
    private static final int POINTS_MAX = 365 * 24;

    /**
     * Seconds since 1970 have ten digits. A longer number comes from an unfinished line that the
     * next line was appended to.
     */
    private static final String LINE = "[0-9]{1,10},[0-9]{1,18},[0-9]{1,18}";

    private final Path file;
    private final List<Point> points = new ArrayList<>();

    /**
     * @param atS seconds since 1970
     */
    record Point(long atS, long usedBytes, long totalBytes) {}

    /** Reads the file. A damaged line is left out. */
    SpaceHistory(Path file) throws IOException {
        this.file = file;
        try {
            for (String line : Files.readAllLines(file)) {
                String[] fields = line.split(",");
                if (line.matches(LINE)) {
                    points.add(
                            new Point(
                                    Long.parseLong(fields[0]),
                                    Long.parseLong(fields[1]),
                                    Long.parseLong(fields[2])));
                }
            }
        } catch (NoSuchFileException _) {
            return;
        }
        if (points.size() > POINTS_MAX) {
            points.subList(0, points.size() - POINTS_MAX).clear();
            Files.write(file, points.stream().map(SpaceHistory::line).toList());
        }
    }

    private static String line(Point point) {
        return point.atS + "," + point.usedBytes + "," + point.totalBytes;
    }

    /** Adds a point if the last one is an hour old. */
    synchronized void add(Point now) throws IOException {
        if (!points.isEmpty() && now.atS - points.getLast().atS < INTERVAL_S) {
            return;
        }
        points.add(now);
        Files.writeString(
                file, line(now) + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }

    synchronized List<Point> points() {
        return List.copyOf(points);
    }

    /**
     * Days until everything is full, if it goes on as in the last month. Empty: the history is too
     * short, or the use does not grow.
     */
    synchronized OptionalDouble daysLeft(Point now) {
        List<Point> recent =
                new ArrayList<>(points.stream().filter(p -> now.atS - p.atS <= TREND_S).toList());
        recent.add(now);
        if (now.atS - recent.getFirst().atS < TREND_MIN_S) {
            return OptionalDouble.empty();
        }
        double meanAt = recent.stream().mapToDouble(p -> p.atS - now.atS).average().orElse(0);
        double meanUsed = recent.stream().mapToDouble(Point::usedBytes).average().orElse(0);
        double together = 0;
        double squares = 0;
        for (Point point : recent) {
            double at = point.atS - now.atS - meanAt;
            together += at * (point.usedBytes - meanUsed);
            squares += at * at;
        }
        double bytesPerDay = together / squares * 86_400;
        return bytesPerDay < 1
                ? OptionalDouble.empty()
                : OptionalDouble.of((now.totalBytes - now.usedBytes) / bytesPerDay);
    }
}
