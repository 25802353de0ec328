package org.keelfs.metadata.fsck;

import com.google.protobuf.InvalidProtocolBufferException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.metadata.fsck.FragmentQuery.Depth;
import org.keelfs.metadata.fsck.FragmentQuery.Held;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.parity.FragmentLabel;
import org.keelfs.register.PackName;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;
import org.keelfs.wire.proto.PackProto.FragmentLabelValue;

/**
 * The fragments that exist on nodes but that no restored row refers to, indexed by their labels.
 * After a restore they are used to locate the fragments of erasure-coded chunks (packs). Confined
 * to the check's thread.
 */
final class StrayFragments {
    private final FragmentQuery query;
    private final Map<PackName, List<Stray>> found = new HashMap<>();

    private record Stray(Held held, int index, long epoch) {}

    /** Lists the chunks of all nodes, and reads the labels of the unknown ones. */
    StrayFragments(MetadataLog log, FragmentQuery query) throws InterruptedException {
        this.query = query;
        for (NodeId node : query.present()) {
            List<Held> page = query.list(node, 0);
            while (!page.isEmpty()) {
                List<Held> all = page;
                List<Held> unknown =
                        log.readCommitted(
                                tables ->
                                        all.stream()
                                                .filter(each -> isUnknown(tables, each))
                                                .toList());
                query.inspect(unknown, Depth.LABELS).forEach(this::add);
                page = query.list(node, page.getLast().id().value());
            }
        }
    }

    /** A row may have the right id with a wrong node: an earlier search has missed the fragment. */
    private static boolean isUnknown(Tables tables, Held held) {
        PackRow pack = tables.packs().packOf(held.id());
        return tables.chunk(held.id()) == null
                && tables.packs().packed(held.id()) == null
                && (pack == null
                        || pack.fragments().stream().map(Held::of).noneMatch(held::equals));
    }

    private void add(Held held, ChunkFacts facts) {
        if (labelOf(facts) instanceof FragmentLabelValue label) {
            found.computeIfAbsent(FragmentLabel.nameOf(label.getPack()), _ -> new ArrayList<>())
                    .add(new Stray(held, label.getIndex(), facts.getSealed()));
        }
    }

    private static @Nullable FragmentLabelValue labelOf(@Nullable ChunkFacts facts) {
        try {
            return facts == null || facts.getLabel().isEmpty()
                    ? null
                    : FragmentLabelValue.parseFrom(facts.getLabel());
        } catch (InvalidProtocolBufferException _) {
            return null;
        }
    }

    /** The row of a pack without fragment locations, or null if no label has this name. */
    @Nullable PackRow rowOf(PackName name) throws InterruptedException {
        for (Stray stray : found.getOrDefault(name, List.of())) {
            FragmentLabelValue label =
                    labelOf(query.inspect(List.of(stray.held), Depth.LABELS).get(stray.held));
            if (label != null
                    && FragmentLabel.nameOf(label.getPack()).equals(name)
                    && decode(label) instanceof PackRow row) {
                return row;
            }
        }
        return null;
    }

    private static @Nullable PackRow decode(FragmentLabelValue label) {
        try {
            return PackCodec.decode(label.getPack());
        } catch (FsException | IllegalArgumentException _) {
            return null;
        }
    }

    /**
     * Returns the best copy of a fragment, or null. A copy under the fragment's original id is
     * trusted, because only the packer could write under that id. A copy under another id has to
     * prove its hash, or else is the last choice; the tags of its undamaged sectors still protect
     * each read.
     */
    @Nullable Fragment find(PackRow pack, int index) throws InterruptedException {
        ChunkId first = firstId(pack, index);
        List<Stray> strays =
                found.getOrDefault(FragmentLabel.nameOf(pack), List.of()).stream()
                        .filter(each -> each.index == index)
                        .sorted(Comparator.comparing(each -> each.held.id().value()))
                        .toList();
        Fragment damaged = null;
        for (Stray stray : strays) {
            var fragment =
                    new Fragment(
                            stray.held.id(),
                            stray.held.node(),
                            stray.epoch,
                            pack.fragments().get(index).sha256());
            Depth depth = fragment.id().equals(first) ? Depth.INDEX : Depth.HASHES;
            FragmentState state =
                    FragmentState.of(
                            pack,
                            fragment,
                            query.inspect(List.of(stray.held), depth).get(stray.held));
            if (state == FragmentState.GOOD) {
                return fragment;
            }
            damaged = damaged == null && state == FragmentState.DAMAGED ? fragment : damaged;
        }
        return damaged;
    }

    /** The id under which the packer has written a fragment. */
    static ChunkId firstId(PackRow pack, int index) {
        return new ChunkId(pack.id() + 1 + index);
    }

    boolean isEmpty() {
        return found.isEmpty();
    }
}
