package org.keelfs.metadata.placement;

import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;

/**
 * Counts the replicas of a chunk in each rack and on each host, to compare how widely placements
 * are spread. Racks take precedence over hosts.
 */
public final class Spread {
    private final Map<String, Integer> racks = new HashMap<>();

    /** Replica counts by host name. A host without a name has one node, whose number is the key. */
    private final Map<Object, Integer> hosts = new HashMap<>();

    /** Counts one replica on each of these nodes. */
    public Spread(Collection<Candidate> nodes) {
        nodes.forEach(this::add);
    }

    void add(Candidate node) {
        racks.merge(node.rack(), 1, Integer::sum);
        hosts.merge(hostOf(node), 1, Integer::sum);
    }

    static Object hostOf(Candidate node) {
        return node.hostname().isEmpty() ? node.node() : node.hostname();
    }

    /** Replicas in the rack of this node. */
    int inRackOf(Candidate node) {
        return racks.getOrDefault(node.rack(), 0);
    }

    /** Replicas on the host of this node. */
    int onHostOf(Candidate node) {
        return hosts.getOrDefault(hostOf(node), 0);
    }

    /**
     * Grows with the replicas in the rack of this node, and then with those on its host. Below
     * 2^16.
     */
    int crowding(Candidate node) {
        return (inRackOf(node) << 8) | onHostOf(node);
    }

    /** Replicas on the host that has the most. */
    public int mostOnOneHost() {
        return hosts.values().stream().max(Integer::compare).orElse(0);
    }

    /** Number of different racks. */
    public int racks() {
        return racks.size();
    }

    /** Number of different hosts. */
    public int hosts() {
        return hosts.size();
    }

    /** Whether these replicas use more racks than the others, or as many and more hosts. */
    public boolean isWiderThan(Spread other) {
        return racks() > other.racks() || (racks() == other.racks() && hosts() > other.hosts());
    }

    /** Whether no loss of a rack or a host costs these replicas more than the others. */
    boolean isAsSafeAs(Spread other) {
        return !other.isWiderThan(this)
                && mostOnOneHost() <= other.mostOnOneHost()
                && Collections.max(racks.values()) <= Collections.max(other.racks.values());
    }

    /**
     * Whether the target would share its rack and its host with no more replicas than this member
     * does.
     */
    boolean allowsSwap(Candidate member, Candidate target) {
        return (member.rack().equals(target.rack()) || inRackOf(target) < inRackOf(member))
                && (hostOf(member).equals(hostOf(target)) || onHostOf(target) < onHostOf(member));
    }
}
