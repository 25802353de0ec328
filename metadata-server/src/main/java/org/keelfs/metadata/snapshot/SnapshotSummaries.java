package org.keelfs.metadata.snapshot;

import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.keelfs.schema.Counter;
import org.keelfs.schema.ScheduleRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.SnapshotProto.ScheduleValue;
import org.keelfs.wire.proto.SnapshotProto.SnapshotCounts;
import org.keelfs.wire.proto.SnapshotProto.SnapshotSummary;

/** The snapshots and schedules of all volumes, for the status and the dashboard. Stateless. */
public final class SnapshotSummaries {
    /** The most failing schedules that the status lists. */
    private static final int FAILURES_MAX = 20;

    private SnapshotSummaries() {}

    /**
     * @param withNames whether the caller may see all volumes
     */
    public static SnapshotCounts counts(Tables tables, boolean withNames) {
        List<ScheduleValue> schedules =
                tables.snapshots().schedules().stream()
                        .flatMap(
                                row ->
                                        Stream.ofNullable(tables.volume(row.volume()))
                                                .map(volume -> encode(volume, row)))
                        .toList();
        List<ScheduleValue> failing =
                schedules.stream()
                        .filter(each -> !each.getFailure().isEmpty())
                        .sorted(Comparator.comparing(ScheduleValue::getIsPrivate))
                        .toList();
        return SnapshotCounts.newBuilder()
                .setSnapshots(
                        tables.counter(Counter.SNAPSHOTS)
                                - tables.counter(Counter.HIDDEN_SNAPSHOTS))
                .setSchedules(schedules.size())
                .setFailing(failing.size())
                .addAllFailures(failing.stream().limit(withNames ? FAILURES_MAX : 0).toList())
                .build();
    }

    /** The volumes with snapshots or a schedule. */
    static List<SnapshotSummary> all(Tables tables) {
        return tables.volumes().stream()
                .map(volume -> of(tables, volume))
                .filter(each -> each.getSnapshots() > 0 || each.hasSchedule())
                .toList();
    }

    private static SnapshotSummary of(Tables tables, VolumeRow volume) {
        List<SnapshotRow> rows =
                tables.snapshots().of(volume.id()).stream().filter(SnapshotRow::isVisible).toList();
        var summary =
                SnapshotSummary.newBuilder()
                        .setVolume(volume.name())
                        .setSnapshots(rows.size())
                        .setNewestMs(rows.isEmpty() ? 0 : rows.getLast().createdMs());
        if (tables.snapshots().schedule(volume.id()) instanceof ScheduleRow row) {
            summary.setSchedule(encode(volume, row));
        }
        return summary.build();
    }

    static ScheduleValue encode(VolumeRow volume, ScheduleRow row) {
        return ScheduleValue.newBuilder()
                .setVolume(volume.name())
                .setKeep(row.keep())
                .setFailure(row.failure())
                .setIsPrivate(volume.isPrivate())
                .build();
    }
}
