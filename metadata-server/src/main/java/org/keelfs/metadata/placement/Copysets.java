package org.keelfs.metadata.placement;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.schema.NodeSetCount;

/**
 * The node sets in use. New and moving chunks reuse them, so that few combinations of failed nodes
 * lose data, and the server has few sets to count (Cidon et al., "Copysets", USENIX ATC 2013).
 * Erasure-coded chunks (packs) do the same.
 *
 * <p>A node gets new sets until it is in {@link #PER_NODE} of them, so placement is unrestricted
 * for three replicas on up to 12 nodes. The sets come from the counters of the census, and need no
 * table of their own. Pure; confined to one thread at a time.
 */
public final class Copysets {
    /** More sets let more nodes share the healing of a disk, and make a loss more likely. */
    static final int PER_NODE = 64;

    /** Up to this many nodes, every possible set of three may be used. */
    static final int FEW_NODES = 12;

    /**
     * A set that is being healed may get additional targets until its nodes are in this many sets.
     */
    private static final int PER_NODE_MAX = 96;

    private static final int TARGETS_MAX = 3;

    /**
     * Only this many of a node's fullest sets are reused, because release 0.1.0 created an
     * unbounded number of sets.
     */
    private static final int REUSED_MAX = 160;

    /** A node gets a new set if this many random draws from its sets find no usable one. */
    private static final int DRAWS_MAX = 24;

    /**
     * A new set is preferred to a target whose free fraction is less than this multiple of the
     * proposed node's.
     */
    private static final double HEADROOM_MIN = 0.2;

    /**
     * Number of census counts for which a chosen set is kept without a chunk. This gives its first
     * copy some minutes.
     */
    private static final int COUNTS_KEPT = 64;

    private record MemberKey(NodeId node, int size) {}

    private final Map<MemberKey, List<List<NodeId>>> byMember = new HashMap<>();

    private final Set<List<NodeId>> all = new HashSet<>();

    /**
     * Sets that no census count has seen yet, each with the number of counts for which it is still
     * kept.
     */
    private final Map<List<NodeId>, Integer> chosen = new LinkedHashMap<>();

    /** Indexes the sets of one census count. */
    public Copysets(Collection<NodeSetCount> counts) {
        counts.stream()
                .sorted(
                        Comparator.comparingLong(NodeSetCount::count)
                                .reversed()
                                // In the order of their keys, all sets would have the same first
                                // nodes.
                                .thenComparingLong(each -> hash(each.nodeSet().nodes())))
                .map(each -> each.nodeSet().nodes())
                .forEachOrdered(
                        set -> {
                            if (!isSurplus(set)) {
                                index(set);
                            }
                        });
    }

    /**
     * Hashes a set. {@link List#hashCode} is unsuitable, because it collides for many sets of small
     * numbers.
     */
    static long hash(List<NodeId> set) {
        long hash = 0;
        for (NodeId node : set) {
            hash = Placement.mix(hash + node.value());
        }
        return hash;
    }

    private void index(List<NodeId> set) {
        // A restore may put two lost fragments on one node.
        if (Set.copyOf(set).size() == set.size() && all.add(set)) {
            set.forEach(
                    node ->
                            byMember.computeIfAbsent(
                                            new MemberKey(node, set.size()), _ -> new ArrayList<>())
                                    .add(set));
        }
    }

    /** Takes over the sets whose first chunk is still on its way. */
    public void inherit(Copysets earlier) {
        earlier.chosen.forEach((set, counts) -> add(set, counts - 1));
    }

    /** A chunk or a pack is on its way to these nodes. */
    public void add(Collection<NodeId> nodes) {
        add(nodes.stream().sorted().toList(), COUNTS_KEPT);
    }

    private void add(List<NodeId> set, int counts) {
        if (counts > 0 && !all.contains(set) && !isSurplus(set)) {
            chosen.put(set, counts);
            index(set);
        }
    }

    private List<List<NodeId>> setsOf(NodeId node, int size) {
        return byMember.getOrDefault(new MemberKey(node, size), List.of());
    }

    /**
     * Whether a set is surplus, that is, not reused because all its nodes have enough fuller sets.
     * The nodes must be in ascending order.
     */
    boolean isSurplus(List<NodeId> set) {
        return set.stream().allMatch(node -> setsOf(node, set.size()).size() >= REUSED_MAX)
                && !all.contains(set);
    }

    /**
     * Returns one move from a surplus set towards the most similar reused set, or null. The
     * sequence of moves terminates, because each raises that similarity and undoes at most half of
     * what a rebalancing move gains.
     *
     * @param usable the live nodes that may get replicas
     */
    MoveChooser.@Nullable Move consolidate(List<Candidate> members, Map<NodeId, Candidate> usable) {
        List<NodeId> ids = members.stream().map(Candidate::node).sorted().toList();
        if (!isSurplus(ids) || !members.stream().allMatch(Candidate::alive)) {
            return null;
        }
        var spread = new Spread(members);
        MoveChooser.Move best = null;
        double bestGain = -MoveChooser.FILL_DIFFERENCE_MAX / 2;
        for (List<NodeId> set : mostSimilar(ids, usable.keySet())) {
            for (Candidate out : members) {
                for (NodeId id : set) {
                    Candidate target = Objects.requireNonNull(usable.get(id));
                    double gain = out.fill() - target.fill();
                    if (gain > bestGain
                            && out.diskClass() == target.diskClass()
                            && !set.contains(out.node())
                            && Placement.mayReplace(members, out.node(), target)
                            && spread.allowsSwap(out, target)) {
                        best = new MoveChooser.Move(out.node(), id);
                        bestGain = gain;
                    }
                }
            }
        }
        return best;
    }

    private Set<List<NodeId>> mostSimilar(List<NodeId> ids, Set<NodeId> usable) {
        var members = new BitSet();
        ids.forEach(node -> members.set(node.value()));
        Set<List<NodeId>> similar = new LinkedHashSet<>();
        int most = 0;
        for (NodeId id : ids) {
            for (List<NodeId> set : setsOf(id, ids.size())) {
                int common = 0;
                for (NodeId node : set) {
                    common += members.get(node.value()) ? 1 : 0;
                }
                if (common >= most && usable.containsAll(set)) {
                    if (common > most) {
                        similar.clear();
                        most = common;
                    }
                    similar.add(set);
                }
            }
        }
        return similar;
    }

    /** Whether one of these nodes has enough sets of this size. */
    boolean isSaturated(List<Candidate> nodes, int size) {
        return nodes.stream().anyMatch(each -> setsOf(each.node(), size).size() >= PER_NODE);
    }

    /**
     * Chooses the nodes for a new chunk or pack: the emptier of two existing sets of one of the
     * proposed nodes, or else the proposal.
     *
     * @param proposal chosen by {@link Placement} or {@link FragmentPlacement}. The result is
     *     spread at least as widely
     * @param usable returns null for a node that must not get data
     */
    public List<NodeId> reuse(
            List<NodeId> proposal, Function<NodeId, @Nullable Candidate> usable, long seed) {
        var random = new SplittableRandom(seed);
        List<List<NodeId>> sets =
                setsOf(proposal.get(random.nextInt(proposal.size())), proposal.size());
        List<Candidate> proposed = sets.size() < PER_NODE ? List.of() : members(proposal, usable);
        if (proposed.isEmpty()) {
            return proposal;
        }
        var wanted = new Spread(proposed);
        List<Candidate> one = drawUsable(sets, random, usable, wanted);
        if (one.isEmpty()) {
            return proposal;
        }
        List<Candidate> other = drawUsable(sets, random, usable, wanted);
        var nodes =
                new ArrayList<>(
                        (other.isEmpty() || fill(one) <= fill(other) ? one : other)
                                .stream().map(Candidate::node).toList());
        Collections.shuffle(nodes, random); // Reads go to the first fragments.
        return nodes;
    }

    private static double fill(List<Candidate> members) {
        return members.stream().mapToDouble(Candidate::fill).sum();
    }

    private static List<Candidate> drawUsable(
            List<List<NodeId>> sets,
            SplittableRandom random,
            Function<NodeId, @Nullable Candidate> usable,
            Spread wanted) {
        for (int i = 0; i < DRAWS_MAX; i++) {
            List<Candidate> members = members(sets.get(random.nextInt(sets.size())), usable);
            if (!members.isEmpty() && new Spread(members).isAsSafeAs(wanted)) {
                return members;
            }
        }
        return List.of();
    }

    /** Returns the members of a set, or an empty list unless all are usable. */
    private static List<Candidate> members(
            List<NodeId> set, Function<NodeId, @Nullable Candidate> usable) {
        List<Candidate> members = new ArrayList<>(set.size());
        for (NodeId id : set) {
            if (!(usable.apply(id) instanceof Candidate node
                    && node.alive()
                    && node.hasCapacity())) {
                return List.of();
            }
            members.add(node);
        }
        return members;
    }

    /** The candidates that are in one set of this size with all staying nodes. */
    List<Candidate> completing(List<Candidate> candidates, List<Candidate> staying, int size) {
        List<NodeId> ids = staying.stream().map(Candidate::node).toList();
        Set<NodeId> others = new HashSet<>();
        for (List<NodeId> set : setsOf(ids.getFirst(), size)) {
            if (set.containsAll(ids)) {
                others.addAll(set);
            }
        }
        ids.forEach(others::remove);
        return candidates.stream().filter(each -> others.contains(each.node())).toList();
    }

    /**
     * Like {@link Placement#another}, but prefers the sets in use.
     *
     * @param size size of the whole set
     */
    @Nullable Candidate another(
            List<Candidate> candidates, List<Candidate> staying, int size, long seed) {
        Candidate proposal = Placement.another(candidates, staying, seed);
        if (proposal == null || !isSaturated(staying, size)) {
            return proposal;
        }
        var spread = new Spread(staying);
        List<Candidate> fitting =
                candidates.stream()
                        .filter(
                                each ->
                                        each.alive()
                                                && each.hasCapacity()
                                                && 1 - each.fill()
                                                        >= HEADROOM_MIN * (1 - proposal.fill())
                                                && spread.crowding(each)
                                                        == spread.crowding(proposal))
                        .toList();
        List<Candidate> known = completing(fitting, staying, size);
        Predicate<Candidate> takesSets = each -> setsOf(each.node(), size).size() < PER_NODE_MAX;
        // With one target for each set, some node would get several whole sets, and heal last.
        boolean splits = known.size() < TARGETS_MAX && staying.stream().allMatch(takesSets);
        // The choice only ever narrows, so later members of a family get the same node as the
        // first.
        List<Candidate> choice =
                splits ? fitting.stream().filter(takesSets.or(known::contains)).toList() : known;
        Candidate one = Placement.another(choice, staying, seed);
        if (splits || one == null) {
            return one == null ? proposal : one;
        }
        // The loads are the same for a whole batch of moves, so the least busy node would get it
        // all.
        Candidate other =
                Placement.another(
                        known.stream().filter(each -> !each.equals(one)).toList(), staying, seed);
        return other != null && other.load() < one.load() ? other : one;
    }
}
