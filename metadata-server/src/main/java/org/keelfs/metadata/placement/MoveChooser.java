package org.keelfs.metadata.placement;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.VolumeClasses;

/**
 * Decides which chunks have a replica that must move, which of them is the most urgent one, and
 * where the replica goes. Replicas move to heal after a node leaves, to spread a chunk over more
 * racks or hosts, to balance disk usage, and to reduce the number of node sets. Pure: an instance
 * describes the nodes as they were at its creation.
 */
public final class MoveChooser {
    /* The urgency of a chunk is a number, and smaller is first:
     * 0, 1, 2 ...: a replica is on a node that leaves; the number of living replicas
     * RACK:        two replicas share a rack although there are enough racks
     * HOST:        the same of a host, or two replicas share a certificate
     * FILL:        a replica is on a disk that is fuller than another one
     * SURPLUS:     the nodes are in too many replica sets, and this one has to end
     * NONE:        nothing has to move */
    public static final int RACK = 100;

    /** See {@link #RACK}. */
    public static final int HOST = 101;

    /** See {@link #RACK}. */
    public static final int FILL = 102;

    /** See {@link #RACK}. */
    public static final int SURPLUS = 103;

    /** See {@link #RACK}. */
    public static final int NONE = 104;

    /** The used fractions of two disks may differ by this much before rebalancing starts. */
    static final double FILL_DIFFERENCE_MAX = 0.05;

    /**
     * Maximum number of sets that rebalance at a time. A set that moves as a whole does not
     * increase the number of sets in use.
     */
    public static final int FILLING_SETS_MAX = 32;

    /**
     * The space that a family (a chunk and its copies) is assumed to take: some days of snapshots
     * of a busy chunk.
     */
    private static final long FAMILY_BYTES = 1L << 30;

    private final Map<NodeId, Candidate> nodes = new HashMap<>();

    /** The emptiest disk first. */
    private final List<Candidate> usable;

    private final Map<NodeId, Candidate> usableById = new HashMap<>();
    private final Set<NodeId> leaving;
    private final Map<NodeId, NodeId> replacements;
    private final Spread available;
    private final FamilyMoves families;
    private Copysets copysets = new Copysets(List.of());
    private Crossings crossings = new Crossings();

    /** Null if the volume of the chunks is not known. Rebalancing then stays within a class. */
    private @Nullable VolumeClasses classes;

    private final Map<VolumeClasses, MoveChooser> byClasses = new HashMap<>();

    /**
     * Maximum number of families being moved at once. More could make the emptier disk the fuller
     * one.
     */
    private final long familiesMax;

    /** Urgency by replica set. There are far fewer sets than chunks. */
    private final Map<ReplicaSet, Integer> known = new HashMap<>();

    private final Map<ReplicaSet, Obstacle> obstacles = new HashMap<>();

    /** Why no replica of a chunk can move now. */
    public enum Obstacle {
        NONE,
        /** Too few replicas are alive to seal the chunk. */
        NO_MAJORITY,
        /** No node can take a replica, or no move improves the placement. */
        NO_TARGET
    }

    /**
     * A replica that moves.
     *
     * @param out the node that gives it away
     * @param target the node that gets it
     */
    public record Move(NodeId out, NodeId target) {}

    /**
     * @param all every node that may have replicas
     * @param usable nodes that may get replicas
     * @param leaving nodes that lose their replicas, the most urgent one first
     * @param replacements for some leaving nodes, the preferred target for their replicas
     */
    public MoveChooser(
            Collection<Candidate> all,
            Collection<Candidate> usable,
            Set<NodeId> leaving,
            Map<NodeId, NodeId> replacements) {
        this(all, usable, leaving, replacements, new FamilyMoves());
    }

    /**
     * Creates a chooser that takes into account the families already being moved to emptier disks.
     */
    public MoveChooser(
            Collection<Candidate> all,
            Collection<Candidate> usable,
            Set<NodeId> leaving,
            Map<NodeId, NodeId> replacements,
            FamilyMoves families) {
        this.families = families;
        long smallest = usable.stream().mapToLong(Candidate::totalBytes).min().orElse(0);
        this.familiesMax = Math.max(1, (long) (smallest * FILL_DIFFERENCE_MAX) / FAMILY_BYTES);
        all.forEach(node -> nodes.put(node.node(), node));
        this.usable =
                usable.stream()
                        .filter(c -> c.alive() && c.hasCapacity())
                        .sorted(Comparator.comparingDouble(Candidate::fill))
                        .toList();
        this.usable.forEach(node -> usableById.put(node.node(), node));
        this.leaving = leaving;
        this.replacements = replacements;
        this.available = new Spread(this.usable);
    }

    /** Makes the moves prefer these sets. Returns this chooser. */
    public MoveChooser reusing(Copysets inUse) {
        copysets = inUse;
        return this;
    }

    /** Lets rebalancing take these chunks to other classes. Returns this chooser. */
    public MoveChooser crossing(Crossings found) {
        crossings = found;
        return this;
    }

    /** The chooser for the chunks of a volume with these classes. */
    public MoveChooser forVolume(VolumeClasses ofVolume) {
        return byClasses.computeIfAbsent(
                ofVolume,
                _ -> {
                    var chooser =
                            new MoveChooser(
                                    nodes.values(), usable, leaving, replacements, families);
                    chooser.classes = ofVolume;
                    return chooser.reusing(copysets);
                });
    }

    /** A chunk changes its class only if no move within its class is due. */
    private MoveChooser forChunk(ChunkRow row) {
        return urgency(row.replicas()) > FILL && crossings.of(row.id()) instanceof VolumeClasses own
                ? forVolume(own)
                : this;
    }

    /** How soon a replica of a chunk on these nodes has to move. */
    public int urgency(ReplicaSet replicas) {
        return known.computeIfAbsent(replicas, this::urgencyOf);
    }

    /**
     * How soon a replica of this chunk has to move. Rebalancing moves whole families, and few at a
     * time.
     */
    public int urgency(ChunkRow row) {
        int urgency = forChunk(row).urgency(row.replicas());
        if (urgency < FILL || !FamilyMoves.hasRelatives(row)) {
            return urgency;
        }
        if (families.of(row) != null) {
            return following(row) == null ? NONE : FILL;
        }
        return hasFamilyPlace() ? urgency : NONE;
    }

    /** Whether one more family may begin a move that is not urgent. */
    public boolean hasFamilyPlace() {
        return families.count() < familiesMax;
    }

    /**
     * Whether only some chunks on these nodes may have to move to an emptier disk, because they
     * follow their family or may change their class.
     */
    public boolean mayMoveSome(ReplicaSet replicas) {
        return urgency(replicas) >= FILL
                && (families.concern(replicas) || crossings.concern(replicas));
    }

    /** The move by which a chunk follows its family, or null. */
    private @Nullable Move following(ChunkRow row) {
        Move move = families.of(row);
        if (move == null
                || urgency(row.replicas()) < FILL
                || !row.replicas().contains(move.out())
                || row.replicas().contains(move.target())) {
            return null;
        }
        List<Candidate> members = members(row.replicas());
        boolean possible =
                members.stream().allMatch(Candidate::alive)
                        && usable.stream()
                                .anyMatch(
                                        c ->
                                                c.node().equals(move.target())
                                                        && Placement.mayReplace(
                                                                members, move.out(), c)
                                                        && !new Spread(members)
                                                                .isWiderThan(
                                                                        with(
                                                                                members,
                                                                                move.out(),
                                                                                c)));
        return possible ? move : null;
    }

    private int urgencyOf(ReplicaSet replicas) {
        List<Candidate> members = members(replicas);
        if (replicas.nodes().stream().anyMatch(leaving::contains)) {
            return (int) members.stream().filter(Candidate::alive).count();
        }
        if (Placement.duplicate(members) != null) {
            return HOST;
        }
        var spread = new Spread(members);
        if (spread.racks() < Math.min(members.size(), available.racks())) {
            return RACK;
        }
        if (spread.hosts() < Math.min(members.size(), available.hosts())) {
            return HOST;
        }
        if (toEmptierDisk(members) != null) {
            return FILL;
        }
        return copysets.isSurplus(replicas.nodes()) ? SURPLUS : NONE;
    }

    /** What keeps a chunk on these nodes from moving. */
    public Obstacle obstacle(ReplicaSet replicas) {
        return obstacles.computeIfAbsent(replicas, this::obstacleOf);
    }

    /** What keeps this chunk from moving, allowing for a move that follows its family. */
    public Obstacle obstacle(ChunkRow row) {
        return following(row) == null ? forChunk(row).obstacle(row.replicas()) : Obstacle.NONE;
    }

    private Obstacle obstacleOf(ReplicaSet replicas) {
        if (members(replicas).stream().filter(Candidate::alive).count() < replicas.majority()) {
            return Obstacle.NO_MAJORITY;
        }
        // The seed only picks one of equally good nodes.
        return choose(replicas, 0) == null ? Obstacle.NO_TARGET : Obstacle.NONE;
    }

    /**
     * Chooses the replica that moves, and its new node.
     *
     * @param seed randomness of this choice
     * @return null if no move improves the placement
     */
    public @Nullable Move choose(ReplicaSet replicas, long seed) {
        return choose(replicas, seed, usable);
    }

    /**
     * Chooses the move for one chunk, or returns null. The members of a family must get the same
     * node, so that they share sectors there. Their choice is therefore weighted by disk size only,
     * because free space and load change with each move.
     */
    public @Nullable Move choose(ChunkRow row) {
        if (!FamilyMoves.hasRelatives(row)) {
            return forChunk(row).choose(row.replicas(), row.id().value());
        }
        Move following = following(row);
        return following != null
                ? following
                : forChunk(row)
                        .choose(
                                row.replicas(),
                                row.keyId(),
                                usable.stream().map(Candidate::unused).toList());
    }

    /**
     * Returns the replica set resized: the present set plus more nodes, or its most widely spread
     * live members. All members of a family get the same set. Returns null if too few nodes can
     * take part.
     *
     * @param maintained nodes that may be switched off at any moment. They neither join a set nor
     *     stay in one that shrinks
     */
    public @Nullable ReplicaSet resize(ChunkRow row, int size, Set<NodeId> maintained) {
        List<Candidate> members = members(row.replicas());
        if (members.stream().filter(Candidate::alive).count() < row.replicas().majority()) {
            return null;
        }
        boolean grows = size > members.size();
        List<Candidate> chosen = new ArrayList<>(grows ? members : List.of());
        Predicate<Candidate> lasts =
                c -> !leaving.contains(c.node()) && !maintained.contains(c.node());
        // A full member could not take the writes that it has missed.
        List<Candidate> withSpace =
                members.stream()
                        .filter(c -> c.alive() && c.hasCapacity() && lasts.test(c))
                        .toList();
        List<Candidate> staying = withSpace.size() >= size ? withSpace : members;
        List<Candidate> from =
                (grows ? usable : staying)
                        .stream()
                                .filter(lasts)
                                .map(c -> grows && !FamilyMoves.hasRelatives(row) ? c : c.unused())
                                .toList();
        // Use one seed per set in a large cluster, because a set of five has ten subsets of three.
        long seed =
                !grows && nodes.size() > Copysets.FEW_NODES
                        ? row.replicas().hashCode()
                        : row.keyId();
        while (chosen.size() < size) {
            List<Candidate> targets =
                    grows
                            ? ClassPlacement.preferring(
                                    members.getFirst().diskClass(), from, chosen)
                            : from;
            Candidate next = copysets.another(targets, chosen, size, seed);
            if (next == null) {
                return null;
            }
            chosen.add(next);
        }
        return new ReplicaSet(chosen.stream().map(Candidate::node).toList());
    }

    /** The number of replicas that are not on this class. */
    public int misplaced(ReplicaSet replicas, DiskClass wanted) {
        return wanted == DiskClass.NONE
                ? 0
                : replicas.size() - ClassPlacement.of(wanted, members(replicas)).size();
    }

    /**
     * Chooses a move that brings one more replica to a class, and spreads the chunk no worse.
     * Returns null if there is none, or if the chunk needs healing first.
     *
     * @param family the key id. The members of a family get the same nodes, as in {@link
     *     #choose(ChunkRow)}
     */
    public @Nullable Move toClass(
            ReplicaSet replicas, DiskClass wanted, long family, Set<NodeId> maintained) {
        List<Candidate> members = members(replicas);
        if (!members.stream().allMatch(node -> node.alive() && !leaving.contains(node.node()))) {
            return null;
        }
        List<Candidate> targets =
                ClassPlacement.withRoom(wanted, usable).stream()
                        .filter(node -> !maintained.contains(node.node()))
                        .filter(
                                node ->
                                        classes == null
                                                || !ClassPlacement.couldOverflowAgain(
                                                        classes, node))
                        .map(Candidate::unused)
                        .toList();
        var spread = new Spread(members);
        for (Candidate out : shuffled(members, family)) {
            if (out.diskClass() != wanted
                    && copysets.another(
                                    targets, without(members, out.node()), members.size(), family)
                            instanceof Candidate target
                    && with(members, out.node(), target).isAsSafeAs(spread)) {
                return new Move(out.node(), target.node());
            }
        }
        return null;
    }

    private @Nullable Move choose(ReplicaSet replicas, long seed, List<Candidate> targets) {
        List<Candidate> members = members(replicas);
        for (NodeId out : leaving) {
            if (replicas.contains(out)) {
                NodeId wanted = replacements.get(out);
                Candidate target =
                        usable.stream()
                                .filter(
                                        c ->
                                                c.node().equals(wanted)
                                                        && Placement.mayReplace(members, out, c))
                                .findFirst()
                                .orElseGet(() -> another(targets, members, out, seed));
                return target == null ? null : new Move(out, target.node());
            }
        }
        if (Placement.duplicate(members) instanceof Candidate out) {
            Candidate target = another(targets, members, out.node(), seed);
            return target == null ? null : new Move(out.node(), target.node());
        }
        var spread = new Spread(members);
        for (Candidate out :
                urgency(replicas) < FILL
                        ? shuffled(members, Copysets.hash(replicas.nodes()))
                        : List.<Candidate>of()) {
            Candidate target = another(targets, members, out.node(), seed);
            if (target != null && with(members, out.node(), target).isWiderThan(spread)) {
                return new Move(out.node(), target.node());
            }
        }
        Move first = toEmptierDisk(members);
        if (first == null) {
            return copysets.consolidate(members, usableById);
        }
        return copysets.isSaturated(members, members.size())
                ? withItsSet(members, first, seed)
                : first;
    }

    /**
     * Shuffles the members, because the nodes with the lowest numbers would otherwise give away all
     * their replicas.
     */
    private static List<Candidate> shuffled(List<Candidate> members, long seed) {
        var copy = new ArrayList<>(members);
        Collections.shuffle(copy, new SplittableRandom(seed));
        return copy;
    }

    /**
     * Prefers a move that leads to an existing set, so that the chunks of a set follow each other.
     * Otherwise each move would create a new set.
     */
    private Move withItsSet(List<Candidate> members, Move first, long seed) {
        for (Candidate out : fullestFirst(members)) {
            for (Candidate target :
                    copysets.completing(usable, without(members, out.node()), members.size())) {
                if (evensOut(members, out, target)) {
                    return new Move(out.node(), target.node());
                }
            }
        }
        // All sets that begin at once would choose the same emptiest disk.
        Candidate out = Objects.requireNonNull(nodes.get(first.out()));
        Candidate target =
                Placement.another(
                        usable.stream().filter(each -> evensOut(members, out, each)).toList(),
                        List.of(),
                        seed);
        return target == null ? first : new Move(out.node(), target.node());
    }

    /**
     * Sorts the fullest member first. Otherwise one old disk would be emptied, and then be filled
     * again from the others.
     */
    private static List<Candidate> fullestFirst(List<Candidate> members) {
        return members.stream()
                .sorted(Comparator.comparingDouble(Candidate::fill).reversed())
                .toList();
    }

    private static boolean isFuller(Candidate out, Candidate target) {
        return out.alive() && out.fill() - target.fill() > FILL_DIFFERENCE_MAX;
    }

    private boolean evensOut(List<Candidate> members, Candidate out, Candidate target) {
        return isFuller(out, target)
                && (out.diskClass() == target.diskClass()
                        || (classes != null && ClassPlacement.mayCross(classes, out, target)))
                && Placement.mayReplace(members, out.node(), target)
                && !new Spread(members).isWiderThan(with(members, out.node(), target));
    }

    private @Nullable Move toEmptierDisk(List<Candidate> members) {
        List<Candidate> fullestFirst = fullestFirst(members);
        for (Candidate target : usable) {
            boolean found = false;
            for (Candidate out : fullestFirst) {
                found |= isFuller(out, target);
                if (evensOut(members, out, target)) {
                    return new Move(out.node(), target.node());
                }
            }
            if (!found) {
                return null; // The other disks are fuller.
            }
        }
        return null;
    }

    private List<Candidate> members(ReplicaSet replicas) {
        return replicas.nodes().stream().map(nodes::get).filter(Objects::nonNull).toList();
    }

    private @Nullable Candidate another(
            List<Candidate> targets, List<Candidate> members, NodeId out, long seed) {
        List<Candidate> staying = without(members, out);
        DiskClass diskClass =
                nodes.get(out) instanceof Candidate node ? node.diskClass() : DiskClass.NONE;
        return copysets.another(
                ClassPlacement.preferring(diskClass, without(targets, out), staying),
                staying,
                members.size(),
                seed);
    }

    private static List<Candidate> without(List<Candidate> nodes, NodeId out) {
        return nodes.stream().filter(node -> !node.node().equals(out)).toList();
    }

    private static Spread with(List<Candidate> members, NodeId out, Candidate target) {
        var spread = new Spread(without(members, out));
        spread.add(target);
        return spread;
    }
}
