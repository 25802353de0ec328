package org.keelfs.metadata.placement;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.VolumeClasses;

/** Chooses the nodes of a new chunk. Pure: the same candidates and seed give the same set. */
public final class Placement {
    private Placement() {}

    /**
     * Spreads replicas over racks first, and then over hosts. Among equals a node's chance grows
     * with its free space and shrinks with its load (weighted random sampling with keys u^(1/w),
     * Efraimidis and Spirakis). Dead nodes are used only if there are too few live ones, and only
     * as a minority: a new chunk without a live majority could not be written.
     *
     * @param lastChoices nodes that get a replica only if the other live nodes are too few
     * @param replicas how many
     * @param seed randomness of this choice
     * @throws FsException EIO when there are not enough nodes, EAGAIN when there would be, but too
     *     few are alive at the moment, ENOSPC when the live nodes are full
     */
    public static ReplicaSet choose(
            List<Candidate> candidates, Set<NodeId> lastChoices, int replicas, long seed) {
        return choose(candidates, lastChoices, replicas, VolumeClasses.NONE, seed);
    }

    /** Chooses as without classes, but among equally safe nodes it prefers those of the classes. */
    static ReplicaSet choose(
            List<Candidate> candidates,
            Set<NodeId> lastChoices,
            int replicas,
            VolumeClasses classes,
            long seed) {
        if (candidates.size() < replicas) {
            throw new FsException(
                    Errno.EIO,
                    "%s as many storage nodes; registered: %d"
                            .formatted(
                                    Plural.of(replicas, "replica needs", "replicas need"),
                                    candidates.size()));
        }
        int majority = replicas / 2 + 1;
        long alive = candidates.stream().filter(Candidate::alive).count();
        if (alive < majority) {
            throw new FsException(
                    Errno.EAGAIN,
                    "%s %s; alive: %d of %d"
                            .formatted(
                                    Plural.of(replicas, "replica needs", "replicas need"),
                                    Plural.of(majority, "live storage node"),
                                    alive,
                                    candidates.size()));
        }
        List<Candidate> withSpace =
                new ArrayList<>(candidates.stream().filter(Candidate::hasCapacity).toList());
        long aliveWithSpace = withSpace.stream().filter(Candidate::alive).count();
        if (withSpace.size() < replicas || aliveWithSpace < majority) {
            throw new FsException(
                    Errno.ENOSPC,
                    "too few storage nodes have space: %d of %d, %d of them alive; needed: %d"
                            .formatted(
                                    withSpace.size(), candidates.size(), aliveWithSpace, replicas));
        }
        return new ReplicaSet(spread(withSpace, lastChoices, replicas, classes, seed));
    }

    /**
     * Chooses a node for one more replica of a chunk: in the rack that has the fewest of its
     * replicas, there on the host that has the fewest, and then by free space and load.
     *
     * @param staying nodes that have the other replicas
     * @return null if no other live node has free space
     */
    public static @Nullable Candidate another(
            List<Candidate> candidates, List<Candidate> staying, long seed) {
        return best(
                candidates.stream()
                        .filter(c -> c.alive() && c.hasCapacity() && !isAmong(staying, c))
                        .toList(),
                Set.of(),
                new Spread(staying),
                VolumeClasses.NONE,
                seed);
    }

    /** Whether one of these nodes has the same certificate as this node. */
    static boolean isAmong(List<Candidate> nodes, Candidate node) {
        for (Candidate each : nodes) {
            if (each.name().equals(node.name())) {
                return true;
            }
        }
        return false;
    }

    /** Whether a node can take the place of one member without sharing another's certificate. */
    static boolean mayReplace(List<Candidate> members, NodeId out, Candidate target) {
        for (Candidate each : members) {
            if (!each.node().equals(out) && each.name().equals(target.name())) {
                return false;
            }
        }
        return true;
    }

    /**
     * Returns a member that has the same certificate as another one, or null. Release 0.2.0 has
     * stored such sets. A dead member is preferred, and then the older store.
     */
    public static @Nullable Candidate duplicate(List<Candidate> members) {
        return members.stream()
                .filter(each -> !mayReplace(members, each.node(), each))
                .min(Comparator.comparing(Candidate::alive).thenComparing(Candidate::node))
                .orElse(null);
    }

    /**
     * Takes one node after another, always from the least used rack, and there from the least used
     * host. The last choices come after the other live nodes, and dead nodes after these.
     */
    private static List<NodeId> spread(
            List<Candidate> withSpace,
            Set<NodeId> lastChoices,
            int replicas,
            VolumeClasses classes,
            long seed) {
        List<NodeId> chosen = new ArrayList<>(replicas);
        var spread = new Spread(List.of());
        while (chosen.size() < replicas) {
            Candidate best =
                    Objects.requireNonNull(best(withSpace, lastChoices, spread, classes, seed));
            withSpace.remove(best);
            spread.add(best);
            chosen.add(best.node());
        }
        return chosen;
    }

    private static @Nullable Candidate best(
            List<Candidate> nodes,
            Set<NodeId> lastChoices,
            Spread spread,
            VolumeClasses classes,
            long seed) {
        Candidate best = null;
        int bestRank = Integer.MAX_VALUE;
        double bestKey = 0;
        for (Candidate node : nodes) {
            int risk =
                    (node.alive() ? 0 : 1 << 17)
                            | (lastChoices.contains(node.node()) ? 1 << 16 : 0)
                            | spread.crowding(node);
            int rank = risk << 2 | ClassPlacement.rank(node, classes);
            if (rank <= bestRank) {
                double key = key(node, seed);
                if (rank < bestRank || key > bestKey) {
                    best = node;
                    bestRank = rank;
                    bestKey = key;
                }
            }
        }
        return best;
    }

    private static double key(Candidate candidate, long seed) {
        double weight =
                (double) (candidate.freeBytes() >>> 20) / (1 + Math.max(0, candidate.load()));
        double uniform = (mix(seed ^ mix(candidate.node().value())) >>> 11) * 0x1.0p-53;
        return Math.log(Math.max(uniform, 0x1.0p-53)) / Math.max(weight, 1e-6);
    }

    /** The finaliser of SplitMix64. */
    static long mix(long value) {
        long z = value + 0x9E3779B97F4A7C15L;
        z = (z ^ (z >>> 30)) * 0xBF58476D1CE4E5B9L;
        z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
        return z ^ (z >>> 31);
    }
}
