package org.keelfs.metadata.monitor;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.ClusterReport;
import org.keelfs.wire.proto.MetadataProto.MountStatus;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * The recent events for the dashboard, such as a node joining or a mount ending. They are derived
 * by comparing successive polls of the cluster's status. Thread-safe.
 */
final class ClusterEvents {
    private static final int EVENTS_MAX = 100;

    /**
     * @param atMs milliseconds since 1970
     */
    record Event(long atMs, String text) {}

    private final ArrayDeque<Event> events = new ArrayDeque<>();
    private @Nullable StatusReply before;

    synchronized void add(String text) {
        events.addFirst(new Event(System.currentTimeMillis(), text));
        if (events.size() > EVENTS_MAX) {
            events.removeLast();
        }
    }

    /** Returns the events, newest first. */
    synchronized List<Event> latest() {
        return List.copyOf(events);
    }

    synchronized void onStatus(StatusReply now) {
        StatusReply old = before;
        before = now;
        if (old == null) {
            add(
                    now.getMembersCount() > 1
                            ? "this metadata server has become the leader"
                            : "the metadata server has started");
            return;
        }
        compareMembers(old, now);
        compareNodes(old, now);
        compareMounts(old, now);
        boolean healed = old.getHealingMs() > 0 && now.getHealingMs() == 0;
        if (old.getHealingMs() == 0 && now.getHealingMs() > 0) {
            add("healing begins");
        } else if (healed) {
            add("healing has ended");
        }
    }

    private void compareMembers(StatusReply old, StatusReply now) {
        Map<String, String> roles = new HashMap<>();
        ClusterReport.metadataServers(old).forEach(each -> roles.put(each.name(), each.role()));
        for (var server : ClusterReport.metadataServers(now)) {
            String earlier = roles.remove(server.name());
            if (!server.role().equals(earlier)) {
                String change =
                        earlier == null
                                ? "has joined"
                                : server.role().equals("silent") ? "is down" : "responds again";
                add("metadata server " + server.name() + " " + change);
            }
        }
        roles.keySet().forEach(gone -> add("metadata server " + gone + " is removed"));
    }

    private void compareNodes(StatusReply old, StatusReply now) {
        Map<Integer, NodeStatus> known = new HashMap<>();
        old.getNodesList().forEach(node -> known.put(node.getNode(), node));
        for (NodeStatus node : now.getNodesList()) {
            NodeStatus earlier = known.remove(node.getNode());
            String name = new ClusterHealth(now).name(node);
            if (earlier == null) {
                add(name + " has joined");
            } else if (earlier.getState() != node.getState()) {
                add(name + " is " + ClusterHealth.state(node).replaceAll(" [0-9].*", ""));
            }
        }
        known.values().forEach(gone -> add(new ClusterHealth(old).name(gone) + " is removed"));
    }

    private void compareMounts(StatusReply old, StatusReply now) {
        Map<Long, MountStatus> known = new HashMap<>();
        old.getMountsList().forEach(mount -> known.put(mount.getSession(), mount));
        for (MountStatus mount : now.getMountsList()) {
            MountStatus earlier = known.remove(mount.getSession());
            // A mount has a name from its first report on.
            if (!mount.getHost().isEmpty() && (earlier == null || earlier.getHost().isEmpty())) {
                add(ClusterReport.location(mount) + " is mounted");
            }
        }
        known.values().stream()
                .filter(gone -> !gone.getHost().isEmpty())
                .forEach(gone -> add(ClusterReport.location(gone) + " has ended"));
    }
}
