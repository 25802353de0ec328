package org.keelfs.metadata.nodes;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.keelfs.base.Clock;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.FragmentPlacement;
import org.keelfs.metadata.placement.Spread;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Fragment;
import org.keelfs.namespace.PackRow;

/**
 * The part of {@link ReplicaCensus} that counts how many packs have their fragments on which nodes.
 * Confined to the service's executor.
 */
public final class PackCensus {
    /** Rows of one step: a millisecond of reading. */
    private static final int STEP_ROWS = 256;

    /** The nodes that have the good and the bad fragments of some packs, in ascending order. */
    private record FragmentHolders(ErasureCode code, List<NodeId> good, List<NodeId> bad) {
        boolean has(NodeId node) {
            return good.contains(node) || bad.contains(node);
        }

        long left(Predicate<NodeId> usable) {
            return good.stream().filter(usable).count();
        }

        List<Candidate> among(List<Candidate> all) {
            return all.stream().filter(each -> has(each.node())).toList();
        }
    }

    private final MetadataLog log;
    private final NodeTable nodes;
    private final Clock clock;
    private Map<FragmentHolders, Long> counted = Map.of();
    private Map<FragmentHolders, Long> counting = new HashMap<>();
    private long crowded;
    private long crowding;
    private long last;

    PackCensus(MetadataLog log, NodeTable nodes, Clock clock) {
        this.log = log;
        this.nodes = nodes;
        this.clock = clock;
    }

    /** Whether a count has begun, and is not complete. */
    boolean isCounting() {
        return last != 0;
    }

    /** Counts the next rows. */
    void step() {
        List<PackRow> rows = log.read(tables -> tables.packs().packsAfter(last, STEP_ROWS));
        List<Candidate> all = nodes.allNodes(clock.nanoTime());
        for (PackRow row : rows) {
            var holders =
                    new FragmentHolders(row.form().code(), nodesOf(row, false), nodesOf(row, true));
            counting.merge(holders, 1L, Long::sum);
            crowding +=
                    new Spread(holders.among(all)).mostOnOneHost() > holders.code.parity() ? 1 : 0;
        }
        last = rows.size() == STEP_ROWS ? rows.getLast().id() : 0;
        if (last == 0) {
            counted = counting;
            counting = new HashMap<>();
            crowded = crowding;
            crowding = 0;
        }
    }

    private List<NodeId> nodesOf(PackRow row, boolean bad) {
        return row.fragments().stream()
                .filter(each -> nodes.badFragments().contains(each.id()) == bad)
                .map(Fragment::node)
                .sorted()
                .toList();
    }

    private long count(Predicate<FragmentHolders> which) {
        return counted.entrySet().stream()
                .filter(each -> which.test(each.getKey()))
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    /** Packs that miss fragments on the nodes that answer, readable or not. */
    public long incomplete() {
        Set<NodeId> answering = answering();
        return count(each -> each.left(answering::contains) < each.code.fragments());
    }

    /** Packs with fewer than k good fragments on the nodes that answer. */
    public long unreadable() {
        Set<NodeId> answering = answering();
        return count(each -> each.left(answering::contains) < each.code.data());
    }

    private Set<NodeId> answering() {
        long nowNs = clock.nanoTime();
        return nodes.living(nowNs).stream()
                .filter(node -> nodes.answers(node, nowNs))
                .collect(Collectors.toUnmodifiableSet());
    }

    /** Packs with more than m fragments on one host. */
    public long crowded() {
        return crowded;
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
                                        < each.code.data());
    }

    /** Fragments on this node that none of the targets can take. */
    public long withoutTarget(NodeId drained, Set<NodeId> targets) {
        List<Candidate> others =
                nodes.allNodes(clock.nanoTime()).stream()
                        .filter(each -> !each.node().equals(drained))
                        .toList();
        List<Candidate> usable =
                others.stream().filter(each -> targets.contains(each.node())).toList();
        return count(
                each ->
                        each.has(drained)
                                && FragmentPlacement.another(
                                                usable, each.among(others), each.code, 0)
                                        == null);
    }
}
