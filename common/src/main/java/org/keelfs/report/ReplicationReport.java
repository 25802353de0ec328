package org.keelfs.report;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.VolumesProto.VolumeReplication;

/**
 * A volume whose replica count is being changed, or is too low for the cluster. The field names are
 * part of the JSON output.
 *
 * @param chunksLeft number of chunks that still had a different replica count when they were last
 *     counted
 */
public record ReplicationReport(String volume, int replicas, boolean resizing, long chunksLeft) {
    static List<ReplicationReport> of(StatusReply status) {
        return status.getReplicationList().stream()
                .map(
                        each ->
                                new ReplicationReport(
                                        each.getName(),
                                        each.getReplicas(),
                                        each.getResizing(),
                                        each.getChunksLeft()))
                .toList();
    }

    static List<Concern> problems(StatusReply status) {
        List<Concern> all = new ArrayList<>();
        for (VolumeReplication each : status.getReplicationList()) {
            if (each.getResizing()) {
                all.add(
                        new Concern(
                                "resizing:" + each.getName(),
                                progress(status, each),
                                Duration.ofDays(1)));
            } else if (!each.getIntended()) {
                all.add(
                        new Concern(
                                "fragile:" + each.getName(),
                                "%s: run keelfs volume set %s --replicas 3, or --replicas %d to keep that"
                                        .formatted(risk(each), each.getName(), each.getReplicas()),
                                Duration.ofHours(1)));
            }
        }
        return all;
    }

    /**
     * Returns lines for {@code keelfs status} about low replica counts that were chosen
     * deliberately. These do not make the cluster unhealthy.
     */
    public static List<String> lines(StatusReply status) {
        return status.getReplicationList().stream()
                .filter(each -> !each.getResizing() && each.getIntended())
                .map(ReplicationReport::risk)
                .toList();
    }

    private static String risk(VolumeReplication volume) {
        return "volume %s has %s, and survives no lost node"
                .formatted(volume.getName(), Plural.of(volume.getReplicas(), "replica"));
    }

    /** Returns the reason why a change of the replica count is stalled, or an empty string. */
    public static String obstacle(StatusReply status, VolumeReplication volume) {
        if (status.getRestored()) {
            return "a restore is not accepted yet";
        }
        return status.getHealingPaused() ? "healing is paused" : Printable.of(volume.getObstacle());
    }

    private static String progress(StatusReply status, VolumeReplication volume) {
        String obstacle = obstacle(status, volume);
        return "volume %s changes to %s: %s%s"
                .formatted(
                        volume.getName(),
                        Plural.of(volume.getReplicas(), "replica"),
                        volume.getChunks() == 0
                                ? "its chunks are being counted"
                                : "%,d of %s left"
                                        .formatted(
                                                volume.getChunksLeft(),
                                                Plural.of(volume.getChunks(), "chunk")),
                        obstacle.isEmpty() ? "" : "; " + obstacle);
    }
}
