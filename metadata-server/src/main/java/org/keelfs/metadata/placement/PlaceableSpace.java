package org.keelfs.metadata.placement;

import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.keelfs.model.NodeId;

/**
 * Computes how many bytes of files {@link Placement} can still place. The replicas of a chunk need
 * different nodes, so a large disk beside small ones does not count in full. Pure.
 */
public final class PlaceableSpace {
    /** Bytes that each node can still take. */
    private final Map<Candidate, Double> headroom = new LinkedHashMap<>();

    private PlaceableSpace() {}

    /**
     * Bytes of files that fit. Without a live majority the nodes' last reports are used, because an
     * outage is not a full disk and applications must not get ENOSPC for it.
     */
    public static long bytes(List<Candidate> candidates, Set<NodeId> lastChoices, int replicas) {
        int majority = replicas / 2 + 1;
        boolean outage = candidates.stream().filter(Candidate::alive).count() < majority;
        var space = new PlaceableSpace();
        int dead = 0;
        for (Candidate node : candidates.stream().filter(Candidate::hasCapacity).toList()) {
            if (!node.alive() && !outage) {
                dead++;
            } else if (node.totalBytes() > 0) {
                space.headroom.put(node, (double) (node.freeBytes() - Candidate.FREE_BYTES_MIN));
            }
        }
        List<Candidate> all = List.copyOf(space.headroom.keySet());
        List<Candidate> first = all.stream().filter(c -> !lastChoices.contains(c.node())).toList();
        double bytes = space.fill(first, Candidate::rack, replicas);
        bytes += space.fill(first, Spread::hostOf, replicas);
        bytes += space.fill(first, Candidate::node, replicas);
        // A dead node stands in for a minority of the replicas, and stores nothing.
        for (int live = replicas; live >= Math.max(majority, replicas - dead); live--) {
            bytes += space.fill(all, Candidate::node, live);
        }
        return Math.round(bytes);
    }

    /**
     * The fraction of the space for files that is free, from 0 to 1. It is 1 while most nodes are
     * unresponsive.
     *
     * @param placeableBytes {@link #bytes} of all nodes, which can also be 0 because there are too
     *     few nodes
     */
    public static double freeShare(List<Candidate> candidates, int replicas, long placeableBytes) {
        List<Candidate> known = known(candidates);
        if (2 * known.size() <= candidates.size()) {
            return 1;
        }
        int stored = Math.min(replicas, known.size());
        long total = totalBytes(known, replicas);
        return Math.min(
                1,
                (double) Math.max(placeableBytes, bytes(known, Set.of(), stored))
                        / Math.max(1, total));
    }

    /** Bytes of files that would fit if the disks of the living nodes were empty. */
    public static long totalBytes(List<Candidate> candidates, int replicas) {
        List<Candidate> empty = known(candidates).stream().map(Candidate::unused).toList();
        return empty.isEmpty() ? 0 : bytes(empty, Set.of(), Math.min(replicas, empty.size()));
    }

    private static List<Candidate> known(List<Candidate> candidates) {
        return candidates.stream().filter(node -> node.alive() && node.totalBytes() > 0).toList();
    }

    /**
     * Places as many bytes as possible with each replica in a different failure domain, and deducts
     * them from the nodes' free space. Returns the bytes of one replica.
     */
    private double fill(List<Candidate> nodes, Function<Candidate, Object> domain, int replicas) {
        Map<Object, Double> domains = new HashMap<>();
        nodes.forEach(
                node ->
                        domains.merge(
                                domain.apply(node), headroom.getOrDefault(node, 0.0), Double::sum));
        double bytes = fitting(domains.values(), replicas);
        for (Candidate node : nodes) {
            double whole = domains.getOrDefault(domain.apply(node), 0.0);
            headroom.computeIfPresent(
                    node, (_, left) -> whole <= bytes ? 0.0 : left * (1 - bytes / whole));
        }
        return bytes;
    }

    /** If the k largest domains take one replica each, the others must take the remaining ones. */
    private static double fitting(Collection<Double> domains, int replicas) {
        double[] sizes = domains.stream().mapToDouble(Double::doubleValue).sorted().toArray();
        double bytes = sizes.length < replicas ? 0 : Double.MAX_VALUE;
        double smaller = 0;
        for (int i = 0; i < sizes.length; i++) {
            smaller += sizes[i];
            int remaining = replicas - (sizes.length - 1 - i);
            if (remaining > 0) {
                bytes = Math.min(bytes, smaller / remaining);
            }
        }
        return bytes;
    }
}
