package org.keelfs.report;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.keelfs.base.Printable;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.SnapshotProto.ScheduleValue;
import org.keelfs.wire.proto.SnapshotProto.SnapshotCounts;

/**
 * Snapshot statistics over all volumes. The field names are part of the JSON output.
 *
 * @param count number of snapshots, including those that are being deleted
 * @param failingSchedules number of schedules whose last attempt produced no snapshot
 */
public record SnapshotReport(long count, int schedules, int failingSchedules) {
    /**
     * Long enough that a crashed mount causes no alert: its session expires much earlier, and the
     * next attempt then succeeds.
     */
    private static final Duration ALERT_AFTER = Duration.ofMinutes(30);

    public static SnapshotReport of(StatusReply status) {
        SnapshotCounts counts = status.getSnapshots();
        return new SnapshotReport(
                counts.getSnapshots(), counts.getSchedules(), counts.getFailing());
    }

    /** Returns a problem for each failing schedule of a volume that is not private. */
    static List<Concern> problems(StatusReply status) {
        return status.getSnapshots().getFailuresList().stream()
                .filter(each -> !each.getIsPrivate())
                .map(each -> new Concern("schedule:" + each.getVolume(), text(each), ALERT_AFTER))
                .toList();
    }

    /**
     * Returns lines for {@code keelfs status}. A failing schedule of a private volume is its
     * owner's responsibility, so it does not make the cluster unhealthy.
     */
    public static List<String> lines(StatusReply status) {
        SnapshotReport report = of(status);
        if (report.count == 0 && report.schedules == 0) {
            return List.of();
        }
        return Stream.concat(
                        status.getSnapshots().getFailuresList().stream()
                                .filter(ScheduleValue::getIsPrivate)
                                .map(SnapshotReport::text),
                        Stream.of(
                                "snapshots %d, volumes with a schedule %d"
                                        .formatted(report.count, report.schedules)))
                .toList();
    }

    private static String text(ScheduleValue schedule) {
        return Printable.of(
                "the snapshot schedule of volume %s fails: %s"
                        .formatted(schedule.getVolume(), schedule.getFailure()));
    }
}
