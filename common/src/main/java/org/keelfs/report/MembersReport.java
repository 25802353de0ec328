package org.keelfs.report;

import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/** Judges whether a cluster has the right number of metadata servers. */
public final class MembersReport {
    /** The smallest number of metadata servers that survives the loss of one. */
    public static final int ENOUGH = 3;

    private MembersReport() {}

    /**
     * Whether the next storage host should also run a metadata server. A cluster that has grown
     * beyond three hosts with one server is left to its administrator, because a second server
     * alone would make it less available.
     */
    public static boolean wantsServer(StatusReply status) {
        return !status.getSingleMetadata()
                && status.getMembersCount() < ENOUGH
                && (status.getMembersCount() > 1 || storageHosts(status) < ENOUGH);
    }

    static List<Concern> problems(StatusReply status) {
        int count = status.getMembersCount();
        // A group grows and shrinks by one server at a time.
        Duration alertAfter = Duration.ofHours(1);
        if (isFragile(status) && !status.getSingleMetadata()) {
            String text =
                    risk(status)
                            + ": add two with keelfs cluster invite --metadata, or run keelfs metadata single to keep that";
            return List.of(new Concern("members-single", text, alertAfter));
        }
        if (count == 0 || count % 2 == 1) {
            return List.of();
        }
        String text =
                count == 2
                        ? "the file system stops when either of the 2 metadata servers fails: add a third"
                        : "%d metadata servers survive no more failures than %d: add or remove one"
                                .formatted(count, count - 1);
        return List.of(new Concern("members-even", text, alertAfter));
    }

    /** Returns a line for {@code keelfs status} if a single server was chosen deliberately. */
    public static List<String> lines(StatusReply status) {
        return isFragile(status) && status.getSingleMetadata() ? List.of(risk(status)) : List.of();
    }

    private static boolean isFragile(StatusReply status) {
        return status.getMembersCount() == 1 && storageHosts(status) >= ENOUGH;
    }

    private static String risk(StatusReply status) {
        return "%s is the only metadata server, so the cluster does not survive the loss of its host"
                .formatted(status.getMembers(0).getMember().getName());
    }

    /** The nodes of a local cluster only pretend to have several hosts, but share one address. */
    private static long storageHosts(StatusReply status) {
        return Math.min(
                distinct(status, NodeStatus::getHost), distinct(status, NodeStatus::getHostname));
    }

    private static long distinct(StatusReply status, Function<NodeStatus, String> property) {
        return status.getNodesList().stream().map(property).distinct().count();
    }
}
