package org.keelfs.metadata.nodes;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.Copysets;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.metadata.placement.Placement;
import org.keelfs.metadata.placement.Spread;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.register.NonVoting;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetCount;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.NodeSetTables;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackTables;
import org.keelfs.schema.Tables;

/**
 * One count by {@link ReplicaCensus} of how the replicas and fragments are spread over the nodes,
 * taken from one consistent state. It reads the counters by node set, the index entries of chunks
 * with a non-voting replica, and the erasure-coded chunks (packs) with a bad fragment. One thread
 * does the count, and the result does not change afterwards.
 */
public final class CensusCount {
    /** Number of node sets handled by one {@link MoveChooser}, which remembers each of them. */
    private static final int CHOOSER_SETS = 4_096;

    private final Map<NodeId, NonVoting> nonVoting = new HashMap<>();
    private final List<Candidate> all;

    /** The stores that have the same name as another one. */
    private final List<Candidate> namesakes;

    private final List<Candidate> candidates;
    private final List<ChunkId> badFragments;
    private final List<NodeSetCount> chunkSets = new ArrayList<>();
    private final List<NodeSetCount> packSets = new ArrayList<>();
    private final Set<Long> damagedPacks = new LinkedHashSet<>();
    final List<NodeSetShare> chunks = new ArrayList<>();
    final List<NodeSetShare> packs = new ArrayList<>();
    final Map<NodeId, Long> sharingCertificate = new HashMap<>();
    long crowdedRacks;
    long crowdedHosts;
    long crowdedPacks;
    long nonVotingChunks;
    Copysets copysets = new Copysets(List.of());

    /** Copies what the count needs to know of the nodes. Runs on the service's executor. */
    CensusCount(NodeTable nodes, long nowNs) {
        all = nodes.placement().allNodes(nowNs);
        namesakes =
                all.stream().collect(Collectors.groupingBy(Candidate::name)).values().stream()
                        .filter(stores -> stores.size() > 1)
                        .flatMap(List::stream)
                        .toList();
        candidates = nodes.placement().candidates(nowNs);
        badFragments = nodes.badFragments().all();
        nodes.all().stream()
                .map(NodeTable.Node::row)
                .filter(row -> !row.nonVoting().equals(NonVoting.NONE))
                .forEach(row -> nonVoting.put(row.id(), row.nonVoting()));
    }

    /** All replica sets that have chunks. */
    public List<NodeSetCount> chunkSets() {
        return chunkSets;
    }

    /** All node sets of packs. */
    public List<NodeSetCount> packSets() {
        return packSets;
    }

    /** The ids of the packs that have a bad fragment. */
    public Set<Long> damagedPacks() {
        return damagedPacks;
    }

    /** Performs the count. An interrupt aborts it. */
    CensusCount read(Tables tables) {
        tables.nodeSets()
                .forEachCount(
                        set -> {
                            endIfInterrupted();
                            (set.nodeSet().isOfPacks() ? packSets : chunkSets).add(set);
                        });
        copysets = new Copysets(Stream.concat(chunkSets.stream(), packSets.stream()).toList());
        // Shuffle, because neighbouring keys have the same first node. The order is deterministic,
        // so each round of healing gets the same one.
        Comparator<NodeSetCount> mixed =
                Comparator.comparingInt(set -> set.nodeSet().hashCode() * 0x9E3779B9);
        chunkSets.sort(mixed);
        packSets.sort(mixed);
        for (int at = 0; at < chunkSets.size(); at += CHOOSER_SETS) {
            var chooser = new MoveChooser(all, candidates, Set.of(), Map.of());
            for (NodeSetCount set :
                    chunkSets.subList(at, Math.min(at + CHOOSER_SETS, chunkSets.size()))) {
                addShares(chunks, set, nonVotingOf(tables.nodeSets(), set.nodeSet()));
                if (countIfSharingCertificate(set)) {
                    continue;
                }
                int urgency = chooser.urgency(set.nodeSet().replicas());
                crowdedRacks += urgency == MoveChooser.RACK ? set.count() : 0;
                crowdedHosts += urgency == MoveChooser.HOST ? set.count() : 0;
            }
        }
        Map<NodeSet, Map<List<NodeId>, Long>> damaged = damaged(tables.packs());
        packSets.forEach(
                set -> addShares(packs, set, damaged.getOrDefault(set.nodeSet(), Map.of())));
        packSets.forEach(this::countIfSharingCertificate);
        nonVotingChunks =
                NodeSetShare.sum(chunks, each -> 2 * each.impaired().size() >= each.size());
        crowdedPacks =
                NodeSetShare.sum(
                        packs,
                        each ->
                                new Spread(each.among(all)).mostOnOneHost()
                                        > each.nodeSet().code().parity());
        return this;
    }

    private boolean countIfSharingCertificate(NodeSetCount set) {
        List<NodeId> members = set.nodeSet().nodes();
        Candidate duplicate =
                Placement.duplicate(
                        namesakes.stream().filter(each -> members.contains(each.node())).toList());
        if (duplicate != null) {
            sharingCertificate.merge(duplicate.node(), set.count(), Long::sum);
        }
        return duplicate != null;
    }

    private static void endIfInterrupted() {
        if (Thread.currentThread().isInterrupted()) {
            throw new CancellationException();
        }
    }

    private static void addShares(
            List<NodeSetShare> shares, NodeSetCount set, Map<List<NodeId>, Long> impaired) {
        endIfInterrupted();
        impaired.forEach(
                (nodes, count) -> shares.add(new NodeSetShare(set.nodeSet(), nodes, count)));
        long others = set.count() - impaired.values().stream().mapToLong(Long::longValue).sum();
        if (others > 0) {
            shares.add(new NodeSetShare(set.nodeSet(), List.of(), others));
        }
    }

    /**
     * Counts the chunks of a node set by their non-voting members. A range in which a node has no
     * vote begins at 0 or at a gap.
     */
    private Map<List<NodeId>, Long> nonVotingOf(NodeSetTables index, NodeSet nodeSet) {
        var begins = new TreeSet<Long>();
        nodeSet.nodes().stream()
                .map(nonVoting::get)
                .filter(Objects::nonNull)
                .forEach(each -> begins.addAll(List.of(0L, each.gapFrom())));
        Map<List<NodeId>, Long> counts = new HashMap<>();
        for (long begin : begins) {
            long end = Objects.requireNonNullElse(begins.higher(begin), Long.MAX_VALUE);
            index.forEachAfter(
                    NodeSetEntry.before(nodeSet, begin),
                    entry -> {
                        endIfInterrupted();
                        List<NodeId> members =
                                nodeSet.nodes().stream()
                                        .filter(
                                                node ->
                                                        nonVoting
                                                                .getOrDefault(node, NonVoting.NONE)
                                                                .covers(entry.since()))
                                        .toList();
                        if (members.isEmpty() || entry.since() >= end) {
                            return false;
                        }
                        counts.merge(members, 1L, Long::sum);
                        return true;
                    });
        }
        return counts;
    }

    /** The numbers of damaged packs by their node set, and by the nodes of their bad fragments. */
    private Map<NodeSet, Map<List<NodeId>, Long>> damaged(PackTables tables) {
        Set<ChunkId> bad = new HashSet<>(badFragments);
        Map<NodeSet, Map<List<NodeId>, Long>> counts = new HashMap<>();
        for (ChunkId fragment : badFragments) {
            endIfInterrupted();
            if (tables.packOf(fragment) instanceof PackRow pack && damagedPacks.add(pack.id())) {
                List<NodeId> nodes =
                        pack.fragments().stream()
                                .filter(each -> bad.contains(each.id()))
                                .map(Fragment::node)
                                .sorted()
                                .toList();
                counts.computeIfAbsent(NodeSet.of(pack), _ -> new HashMap<>())
                        .merge(nodes, 1L, Long::sum);
            }
        }
        return counts;
    }
}
