package org.keelfs.metadata.nodes;

import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.keelfs.base.Clock;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.FragmentPlacement;
import org.keelfs.model.NodeId;

/**
 * The part of {@link ReplicaCensus} that covers erasure-coded chunks (packs): how many have their
 * fragments on which nodes, and how many are degraded or unreadable. A pack has k data and m parity
 * fragments. Confined to the service's executor.
 */
public final class PackCensus {
    private final CensusCount counted;
    private final NodeTable nodes;
    private final Clock clock;

    PackCensus(CensusCount counted, NodeTable nodes, Clock clock) {
        this.counted = counted;
        this.nodes = nodes;
        this.clock = clock;
    }

    private long count(Predicate<NodeSetShare> which) {
        return NodeSetShare.sum(counted.packs, which);
    }

    /** Number of packs, readable or not, that lack some fragments on the responsive nodes. */
    public long incomplete() {
        Set<NodeId> answering = answering();
        return count(each -> each.left(answering::contains) < each.size());
    }

    /** Number of packs with fewer than k good fragments on the responsive nodes. */
    public long unreadable() {
        Set<NodeId> answering = answering();
        return count(each -> each.left(answering::contains) < each.nodeSet().dataFragments());
    }

    private Set<NodeId> answering() {
        long nowNs = clock.nanoTime();
        return nodes.living(nowNs).stream()
                .filter(node -> nodes.answers(node, nowNs))
                .collect(Collectors.toUnmodifiableSet());
    }

    /** Packs with more than m fragments on one host. */
    public long crowded() {
        return counted.crowdedPacks;
    }

    /** Fragments on this node. */
    public long heldBy(NodeId node) {
        return count(each -> each.has(node));
    }

    /** Of the packs on a node, those with fewer than k good fragments on the other usable nodes. */
    public long unreadableWithout(NodeId removed, Set<NodeId> usable) {
        return count(
                each ->
                        each.has(removed)
                                && each.left(node -> !node.equals(removed) && usable.contains(node))
                                        < each.nodeSet().dataFragments());
    }

    /** Fragments on this node that none of the targets can take. */
    public long withoutTarget(NodeId drained, Set<NodeId> targets) {
        List<Candidate> others =
                nodes.placement().allNodes(clock.nanoTime()).stream()
                        .filter(each -> !each.node().equals(drained))
                        .toList();
        List<Candidate> usable =
                others.stream().filter(each -> targets.contains(each.node())).toList();
        return count(
                each ->
                        each.has(drained)
                                && FragmentPlacement.another(
                                                usable,
                                                each.among(others),
                                                each.nodeSet().code(),
                                                0)
                                        == null);
    }
}
