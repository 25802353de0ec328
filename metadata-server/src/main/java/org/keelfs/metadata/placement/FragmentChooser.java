package org.keelfs.metadata.placement;

import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;

/**
 * Decides which fragment of an erasure-coded chunk (pack) is rebuilt next, how soon, and on which
 * node. A fragment is rebuilt if it is bad or its node is leaving, or to improve the pack's
 * placement. A pack has k data and m parity fragments. Pure: an instance describes the nodes as
 * they were at its creation.
 */
public final class FragmentChooser {
    private final Map<NodeId, Candidate> nodes = new HashMap<>();

    /** The emptiest disk first. */
    private final List<Candidate> usable;

    private final Map<NodeId, Candidate> usableById = new HashMap<>();
    private final Set<NodeId> leaving;
    private final Map<NodeId, NodeId> replacements;
    private final Predicate<ChunkId> bad;
    private Copysets copysets = new Copysets(List.of());
    private @Nullable FragmentChooser anyTarget;

    /**
     * A fragment that has to be rebuilt.
     *
     * @param urgency as in {@link MoveChooser}. Below RACK, the number grows with the good
     *     fragments in excess of k
     * @param target the node for the new fragment, or null if the rebuild cannot begin
     * @param needs if there is no target, a message that says what is missing
     */
    public record FragmentMove(int urgency, int index, @Nullable NodeId target, String needs) {}

    /**
     * The first arguments are those of {@link MoveChooser}.
     *
     * @param bad whether a fragment is damaged, or missing at its node
     */
    public FragmentChooser(
            Collection<Candidate> all,
            Collection<Candidate> usable,
            Set<NodeId> leaving,
            Map<NodeId, NodeId> replacements,
            Predicate<ChunkId> bad) {
        all.forEach(node -> nodes.put(node.node(), node));
        this.usable =
                usable.stream()
                        .filter(node -> node.alive() && node.hasCapacity())
                        .sorted(Comparator.comparingDouble(Candidate::fill))
                        .toList();
        this.usable.forEach(node -> usableById.put(node.node(), node));
        this.leaving = leaving;
        this.replacements = replacements;
        this.bad = bad;
    }

    /** Makes the rebuilds prefer these sets. Returns this chooser. */
    public FragmentChooser reusing(Copysets inUse) {
        copysets = inUse;
        return this;
    }

    /** The most urgent rebuild of a pack, or null. One that can begin comes first. */
    public @Nullable FragmentMove choose(PackRow pack) {
        List<Fragment> fragments = pack.fragments();
        List<FragmentMove> due =
                IntStream.range(0, fragments.size())
                        .boxed()
                        .filter(
                                i ->
                                        bad.test(fragments.get(i).id())
                                                || leaving.contains(fragments.get(i).node()))
                        .sorted(Comparator.comparing(i -> isGood(fragments.get(i))))
                        .map(i -> replace(pack, i))
                        .toList();
        if (!due.isEmpty()) {
            return due.stream()
                    .filter(move -> move.target() != null)
                    .findFirst()
                    .orElse(due.getFirst());
        }
        return fragments.stream().allMatch(this::isGood) ? improve(pack) : null;
    }

    /** The most urgent rebuild for the packs on these nodes that have no bad fragment, or null. */
    public @Nullable FragmentMove choose(NodeSet nodeSet) {
        return choose(packOn(nodeSet));
    }

    /**
     * The urgency of the packs on these nodes. This is cheaper than choosing a move, because any
     * target will do.
     */
    public int urgency(NodeSet nodeSet) {
        if (anyTarget == null) {
            anyTarget = new FragmentChooser(nodes.values(), usable, leaving, replacements, bad);
        }
        if (anyTarget.choose(nodeSet) instanceof FragmentMove move) {
            return move.urgency();
        }
        return copysets.isSurplus(nodeSet.nodes()) ? MoveChooser.SURPLUS : MoveChooser.NONE;
    }

    private static PackRow packOn(NodeSet nodeSet) {
        byte[] none = {};
        List<Fragment> fragments =
                nodeSet.nodes().stream()
                        .map(node -> new Fragment(new ChunkId(0), node, 0, none))
                        .toList();
        return new PackRow(
                0, 0, 0, 0, new PackForm(nodeSet.code(), 0, 0, none, none), fragments, 0);
    }

    private boolean isAlive(Fragment fragment) {
        return nodes.get(fragment.node()) instanceof Candidate node && node.alive();
    }

    private boolean isGood(Fragment fragment) {
        return isAlive(fragment) && !bad.test(fragment.id());
    }

    /** The rebuild of a fragment that is bad, or whose node leaves. */
    public FragmentMove replace(PackRow pack, int index) {
        int data = pack.form().code().data();
        int urgency =
                ErasureCode.DATA_MAX
                        - data
                        + (int) pack.fragments().stream().filter(this::isGood).count();
        // A bad fragment may still have most of its rows.
        if (!isGood(pack.fragments().get(index))
                && pack.fragments().stream().filter(this::isAlive).count() < data) {
            return new FragmentMove(
                    urgency,
                    index,
                    null,
                    "a node with another fragment of pack " + pack.id() + " has to come back");
        }
        Candidate target = target(pack, index);
        return target == null
                ? new FragmentMove(
                        urgency,
                        index,
                        null,
                        "one more storage node with free space is needed for parity "
                                + pack.form().code())
                : new FragmentMove(urgency, index, target.node(), "");
    }

    private @Nullable Candidate target(PackRow pack, int index) {
        Fragment fragment = pack.fragments().get(index);
        List<Candidate> staying = others(pack, fragment.node());
        NodeId wanted =
                leaving.contains(fragment.node())
                        ? replacements.get(fragment.node())
                        : fragment.node();
        ErasureCode code = pack.form().code();
        long seed = fragment.id().value();
        List<Candidate> targets = targets(pack, index);
        Candidate target =
                FragmentPlacement.another(
                        targets.stream().filter(node -> node.node().equals(wanted)).toList(),
                        staying,
                        code,
                        seed);
        if (target == null) {
            target = another(targets, staying, pack, index, seed);
        }
        // A fragment on a crowded host is better than none.
        return target != null || isGood(fragment)
                ? target
                : Placement.another(targets, staying, seed);
    }

    /**
     * The usable nodes that share no certificate with the node of another fragment. Nodes that are
     * leaving count too, because they stay in the pack until their own fragments are rebuilt.
     */
    private List<Candidate> targets(PackRow pack, int index) {
        List<Candidate> others =
                IntStream.range(0, pack.fragments().size())
                        .filter(i -> i != index)
                        .mapToObj(i -> nodes.get(pack.fragments().get(i).node()))
                        .filter(Objects::nonNull)
                        .toList();
        return usable.stream().filter(node -> !Placement.isAmong(others, node)).toList();
    }

    /** Prefers the class of the pack, or else that of the fragment's node. */
    private @Nullable Candidate another(
            List<Candidate> targets, List<Candidate> staying, PackRow pack, int index, long seed) {
        ErasureCode code = pack.form().code();
        DiskClass wanted =
                pack.diskClass() == DiskClass.NONE
                                && nodes.get(pack.fragments().get(index).node())
                                        instanceof Candidate old
                        ? old.diskClass()
                        : pack.diskClass();
        List<Candidate> allowed = FragmentPlacement.allowed(targets, staying, code);
        List<Candidate> own = ClassPlacement.of(wanted, allowed);
        // A rack may be lost with up to m fragments, so a wider spread is no reason to leave the
        // class.
        boolean isSafe =
                own.size() < allowed.size()
                        && Placement.another(own, staying, seed) instanceof Candidate best
                        && new Spread(staying).inRackOf(best) < code.parity();
        return copysets.another(
                isSafe ? own : ClassPlacement.preferring(wanted, allowed, staying),
                staying,
                code.fragments(),
                seed);
    }

    /** The number of fragments that are not on the pack's class. */
    public int misplaced(PackRow pack) {
        return pack.diskClass() == DiskClass.NONE
                ? 0
                : (int)
                        pack.fragments().stream()
                                .filter(
                                        each ->
                                                nodes.get(each.node()) instanceof Candidate node
                                                        && node.diskClass() != pack.diskClass())
                                .count();
    }

    /** A move of a fragment to the pack's class after which no rack or host is more of a risk. */
    private @Nullable FragmentMove toClass(PackRow pack, List<Candidate> members) {
        ErasureCode code = pack.form().code();
        for (int i = 0; i < members.size(); i++) {
            Candidate out = members.get(i);
            if (pack.diskClass() != DiskClass.NONE && out.diskClass() != pack.diskClass()) {
                List<Candidate> staying = others(pack, out.node());
                var rest = new Spread(staying);
                List<Candidate> targets =
                        ClassPlacement.withRoom(pack.diskClass(), targets(pack, i));
                if (another(targets, staying, pack, i, pack.id()) instanceof Candidate target
                        && rest.inRackOf(target)
                                <= Math.max(rest.inRackOf(out), code.parity() - 1)) {
                    return new FragmentMove(MoveChooser.FILL, i, target.node(), "");
                }
            }
        }
        return null;
    }

    private List<Candidate> others(PackRow pack, NodeId but) {
        return pack.fragments().stream()
                .map(Fragment::node)
                .filter(node -> !node.equals(but) && !leaving.contains(node))
                .map(nodes::get)
                .filter(Objects::nonNull)
                .toList();
    }

    /**
     * Finds a move that improves a healthy pack: away from a certificate with two fragments, away
     * from a host or rack with more than m, to its class, to an emptier disk, or out of a surplus
     * set.
     */
    private @Nullable FragmentMove improve(PackRow pack) {
        ErasureCode code = pack.form().code();
        List<Candidate> members =
                pack.fragments().stream()
                        .map(each -> Objects.requireNonNull(nodes.get(each.node())))
                        .toList();
        var spread = new Spread(members);
        Candidate duplicate = Placement.duplicate(members);
        FragmentMove filling = null;
        double best = 0;
        boolean isSaturated = copysets.isSaturated(members, members.size());
        for (int i = 0; i < members.size(); i++) {
            Candidate out = members.get(i);
            boolean host = spread.onHostOf(out) > code.parity() || out.equals(duplicate);
            if (host || spread.inRackOf(out) > code.parity()) {
                List<Candidate> staying = others(pack, out.node());
                var rest = new Spread(staying);
                Candidate target = another(targets(pack, i), staying, pack, i, pack.id());
                if (target != null && (host || rest.inRackOf(target) < rest.inRackOf(out))) {
                    return new FragmentMove(
                            host ? MoveChooser.HOST : MoveChooser.RACK, i, target.node(), "");
                }
            }
            List<Candidate> emptier = emptier(pack, out);
            if (!emptier.isEmpty()) {
                // The packs of a set move to the same target, or each move would create a new set.
                List<Candidate> known =
                        isSaturated
                                ? copysets.completing(
                                        emptier, others(pack, out.node()), members.size())
                                : List.of();
                double merit = out.fill() + (known.isEmpty() ? 0 : 1);
                if (merit > best) {
                    Candidate target =
                            isSaturated
                                    ? Objects.requireNonNull(
                                            Placement.another(
                                                    known.isEmpty() ? emptier : known,
                                                    List.of(),
                                                    pack.id()))
                                    : emptier.getFirst();
                    filling = new FragmentMove(MoveChooser.FILL, i, target.node(), "");
                    best = merit;
                }
            }
        }
        if (toClass(pack, members) instanceof FragmentMove move) {
            return move;
        }
        if (filling == null
                && copysets.consolidate(members, usableById) instanceof MoveChooser.Move move) {
            return new FragmentMove(
                    MoveChooser.SURPLUS, members.indexOf(nodes.get(move.out())), move.target(), "");
        }
        return filling;
    }

    /** The emptier disks that spread the pack no worse, the emptiest first. */
    private List<Candidate> emptier(PackRow pack, Candidate out) {
        List<Candidate> emptier =
                usable.stream()
                        .takeWhile(
                                node -> out.fill() - node.fill() > MoveChooser.FILL_DIFFERENCE_MAX)
                        .toList();
        if (emptier.isEmpty()) {
            return emptier;
        }
        List<Candidate> staying = others(pack, out.node());
        var rest = new Spread(staying);
        // The packs of a whole node set, which have no id here, may have any class.
        boolean mayCross = pack.diskClass() == DiskClass.NONE && pack.id() != 0;
        return emptier.stream()
                .filter(
                        node ->
                                (mayCross || node.diskClass() == out.diskClass())
                                        && !Placement.isAmong(staying, node)
                                        && rest.inRackOf(node) <= rest.inRackOf(out)
                                        && rest.onHostOf(node) <= rest.onHostOf(out))
                .toList();
    }
}
