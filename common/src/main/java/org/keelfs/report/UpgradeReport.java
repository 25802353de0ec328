package org.keelfs.report;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Printable;
import org.keelfs.base.Release;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * The processes of one kind that run an older release than this program. They do not make the
 * cluster unhealthy.
 *
 * @param kind metadata-server, storage-node or mount
 * @param names names of the processes; for mounts, only those that the status lists
 * @param summary a one-line summary of the other fields, with the next step
 */
public record UpgradeReport(String kind, List<String> names, String summary) {
    private static final int NAMES_MAX = 5;

    /** One report for each kind with old processes, in the order of an upgrade. */
    public static List<UpgradeReport> of(StatusReply status) {
        List<UpgradeReport> all = new ArrayList<>();
        // The metadata format is also not upgraded while a member has never responded to this
        // leader.
        add(
                all,
                "metadata-server",
                status.getMembersList().stream()
                        .filter(
                                each ->
                                        Release.isOlder(each.getRelease())
                                                || (each.getRelease().isEmpty()
                                                        && status.getFormat()
                                                                < MetadataFormat.NEWEST))
                        .map(each -> each.getMember().getName())
                        .toList());
        add(
                all,
                "storage-node",
                status.getNodesList().stream()
                        .filter(each -> Release.isOlder(each.getRelease()))
                        .map(NodeStatus::getName)
                        .sorted()
                        .toList());
        add(
                all,
                "mount",
                status.getMountsList().stream()
                        .filter(each -> Release.isOlder(each.getVersion()))
                        .map(ClusterReport::location)
                        .sorted()
                        .toList());
        return all;
    }

    private static void add(List<UpgradeReport> all, String kind, List<String> names) {
        if (names.isEmpty()) {
            return;
        }
        String summary =
                "not upgraded yet: %s%s %s%s. %s"
                        .formatted(
                                kind.replace('-', ' '),
                                names.size() == 1 ? "" : "s",
                                String.join(
                                        ", ", names.subList(0, Math.min(NAMES_MAX, names.size()))),
                                names.size() > NAMES_MAX
                                        ? " and %d more".formatted(names.size() - NAMES_MAX)
                                        : "",
                                all.isEmpty()
                                        ? "Next to restart with the new release."
                                        : "To restart after the "
                                                + all.getLast().kind.replace('-', ' ')
                                                + "s.");
        all.add(new UpgradeReport(kind, names, Printable.of(summary)));
    }
}
