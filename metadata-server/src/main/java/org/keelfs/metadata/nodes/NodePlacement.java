package org.keelfs.metadata.nodes;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.nodes.NodeTable.Node;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.ClassPlacement;
import org.keelfs.metadata.placement.Copysets;
import org.keelfs.metadata.placement.FragmentPlacement;
import org.keelfs.metadata.placement.PlaceableSpace;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.VolumeClasses;

/**
 * Chooses storage nodes for new chunks, and lists those that can take a moved replica. It turns the
 * current state of the {@link NodeTable} into the input of the placement rules, and remembers the
 * node sets in use, so that new chunks reuse them. Confined to the service's executor.
 */
public final class NodePlacement {
    private final NodeTable table;
    private Copysets copysets = new Copysets(List.of());
    private boolean usesClasses;

    NodePlacement(NodeTable table) {
        this.table = table;
    }

    /**
     * Sets whether healing, rebalancing and reads go by disk classes. They do not until a volume or
     * a pack has a class, because {@code cluster join} gives a class to every new node, which would
     * otherwise get nothing from the older nodes.
     */
    public void useClasses(boolean uses) {
        usesClasses = uses;
    }

    /** The class that healing, rebalancing and reads go by. */
    DiskClass effectiveClass(NodeRow row) {
        return usesClasses ? row.diskClass() : DiskClass.NONE;
    }

    private List<Candidate> withEffectiveClasses(List<Candidate> nodes) {
        return usesClasses
                ? nodes
                : nodes.stream().map(node -> node.withClass(DiskClass.NONE)).toList();
    }

    /** The {@link #candidates} that are alive and have free space, with their classes. */
    public Map<NodeId, DiskClass> targets(long nowNs) {
        return candidates(nowNs).stream()
                .filter(node -> node.alive() && node.hasCapacity())
                .collect(Collectors.toUnmodifiableMap(Candidate::node, Candidate::diskClass));
    }

    /**
     * Nodes to which replicas may move. Of all stores under one certificate only the live one, or
     * else the newest, is included, so that the replicas of a new chunk never share a certificate.
     */
    public List<Candidate> candidates(long nowNs) {
        return withEffectiveClasses(classified(nowNs));
    }

    /** The {@link #candidates} with their own classes, even before {@link #useClasses}. */
    public List<Candidate> classified(long nowNs) {
        return candidates(node -> !isLastChoice(node), nowNs);
    }

    /**
     * Throws unless the nodes suffice for these classes. Dead nodes count, because other classes
     * step in for them.
     */
    public void requireClasses(VolumeClasses classes, int replicas, long nowNs) {
        List<Candidate> all = classified(nowNs);
        Stream.of(classes.main(), classes.snapshots())
                .filter(each -> each != DiskClass.NONE)
                .forEach(each -> ClassPlacement.requireWide(all, each, replicas));
        if (classes.overflow() != DiskClass.NONE) {
            ClassPlacement.requireWide(all, classes.overflow(), 1);
        }
    }

    private List<Candidate> candidates(Predicate<Node> filter, long nowNs) {
        Map<String, Candidate> byName = new TreeMap<>();
        for (Node node : table.all()) {
            if (!node.row().gone() && filter.test(node)) {
                byName.merge(
                        node.row().name(),
                        candidate(node, nowNs),
                        (older, newer) -> older.alive() && !newer.alive() ? older : newer);
            }
        }
        return List.copyOf(byName.values());
    }

    private static boolean isLastChoice(Node node) {
        return node.row().draining() || node.isUnreachable();
    }

    private Set<NodeId> lastChoices() {
        return table.all().stream()
                .filter(NodePlacement::isLastChoice)
                .map(node -> node.row().id())
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Chooses the nodes of a new chunk with {@link ClassPlacement#choose}. Draining and unreachable
     * nodes are the last choice.
     *
     * @param avoided further nodes that get a replica only if the other live nodes are too few
     */
    public ReplicaSet choose(
            int replicas, VolumeClasses classes, Set<NodeId> avoided, long seed, long nowNs) {
        List<Candidate> all = candidates(_ -> true, nowNs);
        Set<NodeId> last = new LinkedHashSet<>(lastChoices());
        last.addAll(avoided);
        var main = VolumeClasses.of(classes.main());
        List<Candidate> preferred =
                all.stream()
                        .filter(c -> !last.contains(c.node()) && main.includes(c.diskClass()))
                        .toList();
        return new ReplicaSet(
                reuse(
                        ClassPlacement.choose(all, last, replicas, classes, seed).nodes(),
                        preferred,
                        seed));
    }

    /**
     * Chooses the nodes for the fragments of an erasure-coded chunk (pack) with {@link
     * FragmentPlacement#choose}.
     *
     * @param strict whether to fail if the main class has too few live nodes. Otherwise all classes
     *     are used then
     */
    public List<NodeId> choose(
            ErasureCode code, VolumeClasses classes, boolean strict, long seed, long nowNs) {
        List<Candidate> all = classified(nowNs);
        if (classes.main() == DiskClass.NONE) {
            return choose(code, all, seed);
        }
        try {
            return choose(code, ClassPlacement.of(classes.main(), all), seed);
        } catch (FsException e) {
            if (e.errno() == Errno.ENOSPC && classes.overflow() != DiskClass.NONE) {
                return choose(
                        code,
                        all.stream().filter(node -> classes.includes(node.diskClass())).toList(),
                        seed);
            }
            if (e.errno() == Errno.ENOSPC || strict) {
                throw ClassPlacement.naming(classes.main(), e);
            }
            return choose(code, all, seed);
        }
    }

    private List<NodeId> choose(ErasureCode code, List<Candidate> nodes, long seed) {
        return reuse(FragmentPlacement.choose(nodes, code, seed), nodes, seed);
    }

    private List<NodeId> reuse(List<NodeId> proposal, List<Candidate> candidates, long seed) {
        Map<NodeId, Candidate> usable = HashMap.newHashMap(candidates.size());
        candidates.forEach(each -> usable.put(each.node(), each));
        return copysets.reuse(proposal, usable::get, seed);
    }

    /** The node sets in use. */
    public Copysets copysets() {
        return copysets;
    }

    /** Adopts the node sets that the census has counted. */
    public void onCounted(Copysets counted) {
        counted.inherit(copysets);
        copysets = counted;
    }

    /** Bytes of files with this many replicas that {@link #choose} can still place. */
    public long placeableBytes(int replicas, VolumeClasses classes, long nowNs) {
        List<Candidate> all = candidates(_ -> true, nowNs);
        List<Candidate> pool = ClassPlacement.pool(all, replicas, classes);
        long bytes = PlaceableSpace.bytes(all, lastChoices(), replicas);
        return pool.size() == all.size()
                ? bytes
                : Math.min(
                        bytes,
                        PlaceableSpace.bytes(pool, lastChoices(), Math.min(replicas, pool.size())));
    }

    /** The nodes whose space limits {@link #placeableBytes}. */
    public List<Candidate> pool(int replicas, VolumeClasses classes, long nowNs) {
        return ClassPlacement.pool(candidates(_ -> true, nowNs), replicas, classes);
    }

    /** All nodes, including those that no longer get replicas. */
    public List<Candidate> allNodes(long nowNs) {
        return withEffectiveClasses(
                table.all().stream().map(node -> candidate(node, nowNs)).toList());
    }

    private Candidate candidate(Node node, long nowNs) {
        return new Candidate(
                        node.row().id(),
                        node.row().name(),
                        node.row().rack(),
                        node.row().hostname(),
                        node.isRegistered() ? node.report().freeBytes() : Long.MAX_VALUE >>> 1,
                        node.report().totalBytes(),
                        (long) node.load,
                        table.isAlive(node.row().id(), nowNs))
                .withClass(node.row().diskClass());
    }

    /**
     * Notes that a chunk or a pack is being placed on a node set. It adds to the load of the nodes
     * that join.
     *
     * @param staying the members that have it already
     */
    public void notePlaced(List<NodeId> set, List<NodeId> staying) {
        copysets.add(set);
        for (NodeId id : set) {
            if (!staying.contains(id) && table.node(id) instanceof Node node) {
                node.load += 1;
            }
        }
    }
}
