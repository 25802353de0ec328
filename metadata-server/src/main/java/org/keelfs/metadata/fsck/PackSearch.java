package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Pages;
import org.keelfs.metadata.fsck.FragmentQuery.Depth;
import org.keelfs.metadata.fsck.FragmentQuery.Held;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.restore.RestoreStep;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Chunks;
import org.keelfs.parity.FragmentLabel;
import org.keelfs.register.PackName;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;

/**
 * The part of {@link ReplicaSearch} for erasure-coded chunks (packs). After a restore, it finds the
 * fragments that have moved since the backup, and the packs of chunks that were packed since.
 * Confined to the check's thread.
 */
final class PackSearch {
    private final MetadataLog log;
    private final FragmentQuery query;

    /** Packs of which fewer than k fragments were found. */
    private final Set<Long> lost = new HashSet<>();

    /**
     * Fragments that no row refers to. They are listed on first use, because a cluster without
     * packs has none.
     */
    private @Nullable StrayFragments strays;

    private boolean repacked;

    PackSearch(MetadataLog log, FragmentQuery query) {
        this.log = log;
        this.query = query;
    }

    private StrayFragments strays() throws InterruptedException {
        if (strays == null) {
            strays = new StrayFragments(log, query);
        }
        return strays;
    }

    /**
     * Corrects the fragment locations in the rows of all packs. Returns false if the search has to
     * start over.
     */
    boolean searchFragments(long restore) throws InterruptedException {
        for (List<PackRow> packs : Pages.of(0L, this::packsAfter, PackRow::id)) {
            var facts = query.inspect(PackVerdict.fragmentsOf(packs), Depth.INDEX);
            List<ChunkChange> changes = new ArrayList<>();
            for (PackRow pack : packs) {
                PackVerdict verdict = PackVerdict.of(pack, facts);
                if (!verdict.isGood()) {
                    changes.add(new ChunkChange.FragmentsFound(withStrays(verdict)));
                }
            }
            if (!changes.isEmpty()
                    && !CheckWaits.await(
                            log.submitSynced(new RestoreStep.Found(restore, changes, 0)))) {
                return false;
            }
        }
        return true;
    }

    private List<PackRow> packsAfter(long id) {
        return log.readCommitted(tables -> tables.packs().packsAfter(id, FragmentQuery.CHUNKS_MAX));
    }

    /** The row with a stray in place of each fragment that is not good. */
    private PackRow withStrays(PackVerdict verdict) throws InterruptedException {
        PackRow pack = verdict.pack();
        List<Fragment> fragments = new ArrayList<>(pack.fragments());
        int usable = 0;
        for (int i = 0; i < fragments.size(); i++) {
            FragmentState state = verdict.states().get(i);
            Fragment other = state == FragmentState.GOOD ? null : strays().find(pack, i);
            if (other != null) {
                fragments.set(i, other);
            }
            usable +=
                    other != null || state == FragmentState.GOOD || state == FragmentState.DAMAGED
                            ? 1
                            : 0;
        }
        if (usable < pack.form().code().data()) {
            lost.add(pack.id());
        } else {
            lost.remove(pack.id());
        }
        return pack.withFragments(fragments);
    }

    /** What each node has of these chunks. */
    Map<Held, ChunkFacts> inspect(Set<ChunkId> chunks) throws InterruptedException {
        return query.inspect(
                query.present().stream()
                        .flatMap(node -> chunks.stream().map(id -> new Held(node, id)))
                        .toList(),
                Depth.INDEX);
    }

    /** The tombstones that name a pack, by chunk. */
    static Map<ChunkId, List<PackChoice.PackTombstone>> tombstones(Map<Held, ChunkFacts> answers) {
        Map<ChunkId, List<PackChoice.PackTombstone>> found = new HashMap<>();
        answers.forEach(
                (held, facts) -> {
                    if (facts.hasPack()) {
                        found.computeIfAbsent(held.id(), _ -> new ArrayList<>())
                                .add(
                                        new PackChoice.PackTombstone(
                                                PackCodec.decode(facts.getPack()),
                                                facts.getPromised()));
                    }
                });
        return found;
    }

    /** Whether a pack that is still in use has too few fragments. */
    boolean hasLost() {
        return log.readCommitted(
                tables -> lost.stream().anyMatch(id -> tables.packs().pack(id) != null));
    }

    /** {@link PackChoice#choose}. */
    @Nullable PackName choose(
            ChunkRow row, List<Replica> replicas, List<PackChoice.PackTombstone> tombstones) {
        return PackChoice.choose(row, replicas, tombstones, lost.contains(row.pack()));
    }

    /**
     * The row of a chunk's later pack. Null if it has fewer than k fragments, or is of another
     * volume.
     */
    @Nullable PackRow find(ChunkRow row, PackName name) throws InterruptedException {
        PackRow known = log.readCommitted(tables -> tables.packs().pack(name.pack()));
        PackRow pack = known == null ? fromLabels(name) : known;
        InodeRow file = log.readCommitted(tables -> Chunks.fileOf(tables, row));
        return pack == null
                        || lost.contains(pack.id())
                        || !FragmentLabel.nameOf(pack).equals(name)
                        || (file != null && file.volume() != pack.volume())
                ? null
                : pack;
    }

    /** The change that makes a chunk a packed one, or null if the pack is not found. */
    ChunkChange.@Nullable Repacked repack(ChunkRow row, PackName name) throws InterruptedException {
        PackRow pack = find(row, name);
        if (pack == null) {
            return null;
        }
        repacked = true;
        return new ChunkChange.Repacked(
                row.id(),
                pack,
                row.copies() == 0
                        ? List.of()
                        : log.readCommitted(tables -> copiesOf(tables, row.id())));
    }

    private static List<ChunkId> copiesOf(Tables tables, ChunkId origin) {
        List<ChunkId> copies = new ArrayList<>();
        for (List<ChunkRow> rows :
                Pages.of(
                        origin.value(),
                        TableCheck.PAGE,
                        tables::chunksAfter,
                        chunk -> chunk.id().value())) {
            rows.stream()
                    .filter(row -> origin.equals(row.origin()))
                    .forEach(row -> copies.add(row.id()));
        }
        return copies;
    }

    /**
     * Reconstructs a pack's row from the labels of its fragments. A fragment that is not found is
     * given its original id and a node that lacks it, so that healing rebuilds it.
     */
    private @Nullable PackRow fromLabels(PackName name) throws InterruptedException {
        PackRow label = strays().rowOf(name);
        if (label == null) {
            return null;
        }
        PackRow pack =
                withStrays(
                        new PackVerdict(
                                label,
                                Collections.nCopies(
                                        label.fragments().size(), FragmentState.MISSING)));
        List<Fragment> fragments = new ArrayList<>(pack.fragments());
        List<NodeId> nodes = query.present();
        for (int i = 0; i < fragments.size(); i++) {
            if (fragments.get(i).id().value() == 0) {
                NodeId node =
                        Collections.min(
                                nodes,
                                Comparator.comparingLong(
                                        id ->
                                                fragments.stream()
                                                        .filter(each -> each.node().equals(id))
                                                        .count()));
                fragments.set(
                        i,
                        new Fragment(
                                StrayFragments.firstId(pack, i),
                                node,
                                pack.epoch(),
                                fragments.get(i).sha256()));
            }
        }
        return pack.withFragments(fragments);
    }

    /**
     * Whether the missing chunks must be searched again. A chunk that is assigned its pack leaves
     * its unfinished copies missing. It may also free a pack that another tombstone refers to.
     */
    boolean beginAgain() {
        boolean again = repacked;
        repacked = false;
        strays = null;
        return again;
    }

    /** Whether a node has a fragment that no row refers to. */
    boolean hasStrays() throws InterruptedException {
        return !strays().isEmpty();
    }
}
