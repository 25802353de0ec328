package org.keelfs.metadata.nodes;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.keelfs.metadata.nodes.NodeTable.Node;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.Copysets;
import org.keelfs.metadata.placement.FragmentPlacement;
import org.keelfs.metadata.placement.PlaceableSpace;
import org.keelfs.metadata.placement.Placement;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/**
 * Chooses storage nodes for new chunks, and lists those that can take a moved replica. It turns the
 * current state of the {@link NodeTable} into the input of the placement rules, and remembers the
 * node sets in use, so that new chunks reuse them. Confined to the service's executor.
 */
public final class NodePlacement {
    private final NodeTable table;
    private Copysets copysets = new Copysets(List.of());

    NodePlacement(NodeTable table) {
        this.table = table;
    }

    /** The {@link #candidates} that are alive and have free space. */
    public Set<NodeId> targets(long nowNs) {
        return candidates(nowNs).stream()
                .filter(node -> node.alive() && node.hasCapacity())
                .map(Candidate::node)
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Nodes to which replicas may move. Of all stores under one certificate only the live one, or
     * else the newest, is included, so that the replicas of a new chunk never share a certificate.
     */
    public List<Candidate> candidates(long nowNs) {
        return candidates(node -> !isLastChoice(node), nowNs);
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
     * Chooses the nodes of a new chunk with {@link Placement#choose}. Draining and unreachable
     * nodes are the last choice.
     *
     * @param avoided further nodes that get a replica only if the other live nodes are too few
     */
    public ReplicaSet choose(int replicas, Set<NodeId> avoided, long seed, long nowNs) {
        List<Candidate> all = candidates(_ -> true, nowNs);
        Set<NodeId> last = new LinkedHashSet<>(lastChoices());
        last.addAll(avoided);
        List<Candidate> preferred = all.stream().filter(c -> !last.contains(c.node())).toList();
        return new ReplicaSet(
                reuse(Placement.choose(all, last, replicas, seed).nodes(), preferred, seed));
    }

    /**
     * Chooses the nodes for the fragments of an erasure-coded chunk (pack) with {@link
     * FragmentPlacement#choose}.
     */
    public List<NodeId> choose(ErasureCode code, long seed, long nowNs) {
        List<Candidate> all = candidates(nowNs);
        return reuse(FragmentPlacement.choose(all, code, seed), all, seed);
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
    public long placeableBytes(int replicas, long nowNs) {
        return PlaceableSpace.bytes(candidates(_ -> true, nowNs), lastChoices(), replicas);
    }

    /** All nodes, including those that no longer get replicas. */
    public List<Candidate> allNodes(long nowNs) {
        return table.all().stream().map(node -> candidate(node, nowNs)).toList();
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
                table.isAlive(node.row().id(), nowNs));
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
