package org.keelfs.metadata.placement;

import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/** Counts the replicas of a chunk in each rack and on each machine. Racks count first. */
public final class Spread {
    private final Map<String, Integer> racks = new HashMap<>();

    /** By name. A machine without a name has one node, and its number is the key. */
    private final Map<Object, Integer> machines = new HashMap<>();

    /** Of replicas on these nodes. */
    public Spread(Collection<Candidate> nodes) {
        nodes.forEach(this::add);
    }

    void add(Candidate node) {
        racks.merge(node.rack(), 1, Integer::sum);
        machines.merge(machineOf(node), 1, Integer::sum);
    }

    static Object machineOf(Candidate node) {
        return node.machine().isEmpty() ? node.node() : node.machine();
    }

    /** Replicas in the rack of this node. */
    int inRackOf(Candidate node) {
        return racks.getOrDefault(node.rack(), 0);
    }

    /** Replicas on the machine of this node. */
    int onMachineOf(Candidate node) {
        return machines.getOrDefault(machineOf(node), 0);
    }

    /** Number of different racks. */
    public int racks() {
        return racks.size();
    }

    /** Number of different machines. */
    public int machines() {
        return machines.size();
    }

    /** Whether these replicas use more racks than the others, or as many and more machines. */
    public boolean isWiderThan(Spread other) {
        return racks() > other.racks()
                || (racks() == other.racks() && machines() > other.machines());
    }
}
