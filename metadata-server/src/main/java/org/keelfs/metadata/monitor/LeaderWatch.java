package org.keelfs.metadata.monitor;

import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.keelfs.report.Concern;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Sends an alert when the group has no leader. Without a leader no row can be written to record the
 * alert, so each server sends it independently, and again after a restart. Used by one thread.
 */
public final class LeaderWatch {
    /** An election takes seconds, and the restart of all servers less than a minute. */
    private static final Duration ALERT_AFTER = Duration.ofMinutes(1);

    private final Alerts alerts = new Alerts(List.of(), 0);
    private final String self;
    private final AlertSender sender;

    /**
     * @param self name of this server
     */
    public LeaderWatch(String self, AlertSender sender) {
        this.self = self;
        this.sender = sender;
    }

    /**
     * Checks the current view of the group.
     *
     * @param nowMs milliseconds since 1970
     */
    public void onView(FindLeaderReply view, long nowMs) {
        for (var alert : alerts.onConcerns(concerns(view), nowMs)) {
            var _ = sender.send(alert);
        }
    }

    private List<Concern> concerns(FindLeaderReply view) {
        String leader = view.getLeader();
        boolean isLed = leader.equals(self) ? view.getIncarnation() != 0 : !leader.isEmpty();
        // A server that is not a member yet knows nothing about the group.
        if (isLed || view.getMembersCount() == 0) {
            return List.of();
        }
        String text =
                "metadata server %s finds no leader: the file system needs %d of %s, with a network between them"
                        .formatted(
                                self,
                                view.getMembersCount() / 2 + 1,
                                view.getMembersList().stream()
                                        .map(MetadataMember::getName)
                                        .collect(Collectors.joining(", ")));
        return List.of(new Concern("no-leader:" + self, text, ALERT_AFTER));
    }
}
