package org.keelfs.metadata.fsck;

import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.stream.IntStream;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;

/**
 * The state of all fragments of an erasure-coded chunk (pack).
 *
 * @param states in the order of the fragments
 */
record PackVerdict(PackRow pack, List<FragmentState> states) {
    /**
     * @param facts the replies of the nodes
     */
    static PackVerdict of(PackRow pack, Map<FragmentQuery.Held, ChunkFacts> facts) {
        return new PackVerdict(
                pack,
                pack.fragments().stream()
                        .map(
                                each ->
                                        FragmentState.of(
                                                pack, each, facts.get(FragmentQuery.Held.of(each))))
                        .toList());
    }

    /** The fragments of these packs, in the form needed to query their nodes. */
    static List<FragmentQuery.Held> fragmentsOf(List<PackRow> packs) {
        return packs.stream()
                .flatMap(pack -> pack.fragments().stream())
                .map(FragmentQuery.Held::of)
                .toList();
    }

    boolean isGood() {
        return states.stream().allMatch(FragmentState.GOOD::equals);
    }

    /**
     * Classifies the pack. Unreachable and damaged fragments are not considered lost, because an
     * unreachable node may have its fragment, and damaged fragments may still yield every stripe.
     */
    Kind kind() {
        int spare = pack.form().code().parity();
        if (states.stream().filter(FragmentState::isLost).count() > spare) {
            return Kind.LOST;
        }
        return states.stream().filter(each -> each.isLost() || each == FragmentState.SILENT).count()
                        > spare
                ? Kind.UNUSABLE
                : Kind.DEGRADED;
    }

    /** The indexes of the fragments that their nodes reported as bad. */
    List<Integer> bad() {
        return IntStream.range(0, states.size())
                .filter(i -> states.get(i).needsRebuild())
                .boxed()
                .toList();
    }

    boolean isRepairable() {
        return kind() == Kind.DEGRADED && !bad().isEmpty();
    }

    /**
     * Converts this verdict into a finding for the report.
     *
     * @param names of the nodes
     * @param note the result of the repair, or empty
     */
    Finding finding(NodeNames names, String note) {
        var detail =
                new StringJoiner(
                        ", ",
                        "pack %d (%s): ".formatted(pack.id(), pack.form().code()),
                        note.isEmpty() ? "" : "; " + note);
        for (int i = 0; i < states.size(); i++) {
            NodeId node = pack.fragments().get(i).node();
            if (states.get(i) != FragmentState.GOOD) {
                detail.add("fragment %d on %s %s".formatted(i, names.of(node), states.get(i).text));
            }
        }
        return new Finding(kind(), null, new ChunkId(pack.id()), detail.toString(), null);
    }
}
