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
 * @param waiting the features, if any, that are unavailable until these processes are upgraded
 * @param summary a one-line summary of the other fields
 */
public record UpgradeReport(String kind, List<String> names, List<String> waiting, String summary) {
    private static final int NAMES_MAX = 5;

    // The features of this release that need upgraded processes. A list may be empty.
    private static final List<String> WAITING_FOR_SERVERS =
            List.of("write-back in new directories", "reports of stopped jobs");
    private static final List<String> WAITING_FOR_NODES = List.of();
    private static final List<String> WAITING_FOR_MOUNTS = List.of("reports of stopped jobs");

    private static final String OLD_MOUNTS_WARNING =
            " Warning: while its host is unreachable, a mount of release 0.3.0 can cause wrong"
                    + " results on other hosts. Upgrade its host.";

    /** One report for each kind with old processes. Empty when the upgrade is finished. */
    public static List<UpgradeReport> of(StatusReply status) {
        List<UpgradeReport> all = new ArrayList<>();
        // The metadata format is also not upgraded while a member has never responded to this
        // leader.
        List<String> servers =
                status.getMembersList().stream()
                        .filter(
                                each ->
                                        Release.isOlder(each.getRelease())
                                                || (each.getRelease().isEmpty()
                                                        && status.getFormat()
                                                                < MetadataFormat.NEWEST))
                        .map(each -> each.getMember().getName())
                        .toList();
        all.add(of("metadata-server", servers, "", WAITING_FOR_SERVERS));
        List<String> nodes =
                status.getNodesList().stream()
                        .filter(each -> Release.isOlder(each.getRelease()))
                        .map(NodeStatus::getName)
                        .sorted()
                        .toList();
        all.add(of("storage-node", nodes, "", WAITING_FOR_NODES));
        all.add(
                of(
                        "mount",
                        status.getMountsList().stream()
                                .filter(each -> Release.isOlder(each.getVersion()))
                                .map(ClusterReport::location)
                                .sorted()
                                .toList(),
                        OLD_MOUNTS_WARNING,
                        WAITING_FOR_MOUNTS));
        return all.stream().filter(each -> !each.names.isEmpty()).toList();
    }

    private static UpgradeReport of(
            String kind, List<String> names, String warning, List<String> waiting) {
        String summary =
                "not upgraded yet: %s%s %s%s.%s%s"
                        .formatted(
                                kind.replace('-', ' '),
                                names.size() == 1 ? "" : "s",
                                String.join(
                                        ", ", names.subList(0, Math.min(NAMES_MAX, names.size()))),
                                names.size() > NAMES_MAX
                                        ? " and %d more".formatted(names.size() - NAMES_MAX)
                                        : "",
                                warning,
                                waiting.isEmpty()
                                        ? ""
                                        : " Features that wait: " + String.join(", ", waiting));
        return new UpgradeReport(kind, names, waiting, Printable.of(summary));
    }
}
