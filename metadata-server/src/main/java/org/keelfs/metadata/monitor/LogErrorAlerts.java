package org.keelfs.metadata.monitor;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.Concern;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * Raises alerts for errors in the logs of servers. A past error does not make the cluster
 * unhealthy. Servers report the time of their last error instead of a count, so that no earlier
 * value is needed for comparison after a restart or a change of leader.
 */
final class LogErrorAlerts {
    /** Errors that are less than this apart share one alert. */
    private static final long RECENT_MS = Duration.ofMinutes(10).toMillis();

    private static final String MEMBER_KEY = "member-log:";

    private LogErrorAlerts() {}

    /** Whether an alert with this key is about an error in the log of a metadata server. */
    static boolean isOfMember(String key) {
        return key.startsWith(MEMBER_KEY);
    }

    /**
     * One concern for each server with a recent error.
     *
     * @param nowMs milliseconds since 1970
     */
    static List<Concern> of(StatusReply status, long nowMs) {
        var all = new ArrayList<Concern>();
        for (MemberStatus member : status.getMembersList()) {
            if (isRecent(member.getLastErrorMs(), nowMs)) {
                String name = member.getMember().getName();
                all.add(
                        concern(
                                MEMBER_KEY + name,
                                "metadata server " + name,
                                member.getMember().getHost(),
                                member.getLastErrorMs()));
            }
        }
        for (NodeStatus node : status.getNodesList()) {
            if (isRecent(node.getLastErrorMs(), nowMs + node.getClockAheadMs())) {
                String name = new ClusterHealth(status).name(node);
                all.add(
                        concern(
                                "log:" + node.getNode(),
                                name,
                                node.getHost(),
                                node.getLastErrorMs()));
            }
        }
        return all;
    }

    /**
     * Whether an error is recent. A time far in the future is ignored, because it would keep the
     * alert open and hide later errors.
     */
    private static boolean isRecent(long errorMs, long nowMs) {
        return errorMs != 0 && errorMs > nowMs - RECENT_MS && errorMs < nowMs + RECENT_MS;
    }

    private static Concern concern(String key, String server, String host, long errorMs) {
        Instant at = Instant.ofEpochMilli(errorMs).truncatedTo(ChronoUnit.SECONDS);
        String text =
                "%s logged an error at %s: look for ERROR in its log on %s"
                        .formatted(server, at, host);
        return new Concern(key, text, Duration.ZERO);
    }
}
