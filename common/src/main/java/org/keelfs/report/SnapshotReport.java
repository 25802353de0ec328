package org.keelfs.report;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.keelfs.base.Printable;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.SnapshotProto.ScheduleValue;
import org.keelfs.wire.proto.SnapshotProto.SnapshotCounts;

/**
 * The snapshots of all volumes. The names of the fields are part of the JSON output.
 *
 * @param count includes those that are being deleted
 * @param failingSchedules whose last attempt has made no snapshot
 */
public record SnapshotReport(long count, int schedules, int failingSchedules) {
    /** The session of a dead mount ends much earlier, and the next attempt then succeeds. */
    private static final Duration ALERT_AFTER = Duration.ofMinutes(30);

    public static SnapshotReport of(StatusReply status) {
        SnapshotCounts counts = status.getSnapshots();
        return new SnapshotReport(
                counts.getSnapshots(), counts.getSchedules(), counts.getFailing());
    }

    /** The failing schedules of ordinary volumes. */
    static List<Concern> problems(StatusReply status) {
        return status.getSnapshots().getFailuresList().stream()
                .filter(each -> !each.getIsPrivate())
                .map(each -> new Concern("schedule:" + each.getVolume(), text(each), ALERT_AFTER))
                .toList();
    }

    /**
     * Lines for {@code keelfs status}. The schedule of a private volume is the matter of its owner,
     * so the cluster stays healthy.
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
