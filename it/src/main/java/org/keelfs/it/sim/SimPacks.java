package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.keelfs.base.FsException;
import org.keelfs.base.Invariant;
import org.keelfs.it.sim.SimPackCounts.PackCase;
import org.keelfs.metadata.layout.rules.FragmentSwap;
import org.keelfs.metadata.layout.rules.FragmentSwaps;
import org.keelfs.metadata.layout.rules.PackDraft;
import org.keelfs.metadata.layout.rules.PackDrafts;
import org.keelfs.metadata.layout.rules.PackRules;
import org.keelfs.metadata.transaction.DiscardFragmentsTransaction;
import org.keelfs.metadata.transaction.DrawIdsTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.Packs;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ValueRun;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;

/**
 * Drives the metadata server's rules for erasure-coded chunks (packs): drafts, commits, reports
 * from nodes, and rebuilds.
 */
final class SimPacks {
    private static final long REBUILD_MAX_NS = 60_000;
    private static final long POWER_CUT_MAX_NS = 3_000;

    private final SimCluster cluster;
    private final SimMetadata metadata;
    private final Tables tables;
    private final PackRules rules;
    private final List<Fragment> drafted = new ArrayList<>();
    private FragmentSwaps swaps;
    private PackDrafts drafts;
    private int incarnation;

    SimPacks(SimCluster cluster) {
        this.cluster = cluster;
        this.metadata = cluster.metadata;
        this.tables = metadata.tables;
        this.rules = cluster.rules.packRules();
        this.drafts = cluster.rules.drafts();
        this.swaps = cluster.rules.swaps();
    }

    /** The server has lost its power. */
    void restart() {
        if (metadata.keys.cutPower()) {
            cluster.packCounts.count(PackCase.COMMIT_LOST);
        }
        drafts = cluster.rules.drafts();
        swaps = cluster.rules.swaps();
        incarnation++;
    }

    /** Handles OPEN_PACK. Returns an empty result if the chunk now has a different pack. */
    Optional<PackRow> open(InodeId file, int index, long pack) {
        return Optional.ofNullable(
                Packs.at(tables, file, index) == pack ? tables.packs().pack(pack) : null);
    }

    /** BEGIN_PACK. A chunk that the other file has too is packed through that file. */
    Optional<PackDraft> begin(ChunkGrant read, PackForm form) {
        boolean cloned = read.chunk().equals(tables.chunkAt(metadata.clone, 0));
        var at = new ChunkPosition(cloned ? metadata.clone : metadata.file(), 0);
        if (!succeeds(
                () ->
                        rules.require(
                                tables, SessionPrivileges.ROOT, at, read.chunk(), read.epoch()))) {
            return Optional.empty();
        }
        PackRow equal = tables.packs().withFingerprint(SimMetadata.VOLUME, form.fingerprint());
        var draft =
                new PackDraft(
                        read.session(),
                        SessionPrivileges.ROOT,
                        at,
                        read.chunk(),
                        read.epoch(),
                        equal == null ? newPack(form) : equal,
                        equal != null);
        drafts.add(draft).forEach(ended -> discard(ended.newFragments()));
        drafted.addAll(draft.newFragments());
        return Optional.of(draft);
    }

    private PackRow newPack(PackForm form) {
        long epoch = metadata.newEpoch();
        var fragments =
                SimHealing.choose(cluster, cluster.living(), form.code().fragments())
                        .nodes()
                        .stream()
                        .map(node -> new Fragment(newId(), node, epoch, new byte[0]))
                        .toList();
        return new PackRow(
                newId().value(),
                SimMetadata.VOLUME,
                epoch,
                cluster.options.replicas,
                form,
                fragments,
                0);
    }

    private ChunkId newId() {
        return new ChunkId(new DrawIdsTransaction(1).apply(tables));
    }

    private boolean succeeds(Runnable step) {
        try {
            step.run();
            return true;
        } catch (FsException e) {
            cluster.trace("metadata refuses a pack: %s", e.getMessage());
            return false;
        }
    }

    /** COMMIT_PACK. The power may fail before the record is synced. */
    void commit(PackDraft asked, List<byte[]> hashes) {
        PackDraft draft = drafts.find(asked.session(), asked.at(), asked.pack().id());
        if (draft == null) {
            return;
        }
        drafts.onCommitting(draft);
        metadata.keys.applyUnsynced(() -> apply(draft, hashes));
        int in = incarnation;
        metadata.whenSynced(
                () -> {
                    if (in == incarnation) {
                        metadata.keys.sync();
                        drafts.onEnded(draft);
                        discard(draft.newFragments());
                    }
                });
        if (!cluster.healed() && cluster.scheduler.chance(cluster.options.powerCutPercent)) {
            cluster.scheduler.after(
                    cluster.scheduler.between(0, POWER_CUT_MAX_NS),
                    SimMetadata.ENDPOINT,
                    metadata::restart);
        }
    }

    private void apply(PackDraft draft, List<byte[]> hashes) {
        ChunkRow row = tables.chunk(Objects.requireNonNull(draft.chunk()));
        if (!succeeds(() -> rules.commit(tables, draft, hashes)) || row == null) {
            cluster.packCounts.count(PackCase.COMMIT_REFUSED);
            return;
        }
        cluster.trace("metadata packs %s as %s", row, draft.pack());
        cluster.packCounts.count(draft.exists() ? PackCase.DEDUPLICATED : PackCase.COMMITTED);
        if (row.pack() != 0) {
            cluster.packCounts.count(PackCase.PACKED_AGAIN);
        }
        if (row.isFrozen()) {
            cluster.packCounts.count(
                    cluster.options.shared ? PackCase.PACKED_SNAPSHOT : PackCase.PACKED_CLONE);
        }
        if (!cluster.rules.syncsBeforeDrops()) {
            metadata.collect();
        }
    }

    /** Drops those of the fragments that no pack has, and all other garbage. */
    private void discard(List<Fragment> fragments) {
        var _ = new DiscardFragmentsTransaction(fragments).apply(tables);
        metadata.collect();
    }

    /** The periodic work of the server. */
    void tick() {
        drafts.endWithout(metadata.leases().table()::isOpen)
                .forEach(ended -> discard(ended.newFragments()));
        cluster.living().stream().map(cluster::node).filter(SimNode::up).forEach(this::onReport);
        for (PackRow pack : all()) {
            int lost =
                    IntStream.range(0, pack.fragments().size())
                            .filter(i -> cluster.gone(pack.fragments().get(i).node()))
                            .findFirst()
                            .orElse(-1);
            if (lost >= 0 || cluster.scheduler.chance(cluster.options.rebuildPercent)) {
                rebuild(pack, lost >= 0 ? lost : cluster.scheduler.below(pack.fragments().size()));
            }
        }
        check();
    }

    private List<PackRow> all() {
        return tables.packs().packsAfter(0, Integer.MAX_VALUE);
    }

    /**
     * Handles a node's chunk report as {@code Garbage} does: the node drops whatever no row
     * references or will reference.
     */
    private void onReport(SimNode node) {
        for (ChunkId id : node.chunks()) {
            boolean named =
                    tables.chunk(id) != null
                            || tables.garbage(id) != null
                            || tables.packs().packOf(id) != null;
            if (!named
                    && !drafts.isPending(id)
                    && !swaps.isPending(id)
                    && cluster.scheduler.chance(20)) {
                metadata.keys.sync();
                cluster.packCounts.count(PackCase.ORPHAN_DROPPED);
                metadata.order(node.id, id, metadata.newEpoch(), false);
            }
        }
    }

    // ---- rebuilds ----

    /** A node decodes a fragment from the others. At times it computes wrong bytes. */
    private void rebuild(PackRow pack, int index) {
        var free = new ArrayList<>(cluster.living());
        pack.fragments().forEach(each -> free.remove(each.node()));
        if (free.isEmpty()) {
            return;
        }
        var fresh =
                new Fragment(
                        newId(),
                        free.get(cluster.scheduler.below(free.size())),
                        metadata.newEpoch(),
                        new byte[0]);
        var swap = new FragmentSwap(pack.id(), index, pack.fragments().get(index).id(), fresh);
        swaps.begin(swap);
        var io = new SimFragments(cluster, fresh.node().value(), Runnable::run);
        io.read(
                pack.fragments(),
                sources -> {
                    SimStripe stripe = SimStripe.decode(sources);
                    if (stripe == null) {
                        end(swap);
                        return;
                    }
                    long value = stripe.fragment(index) ^ (cluster.scheduler.chance(20) ? 1 : 0);
                    io.write(
                            List.of(fresh),
                            _ -> value,
                            stored ->
                                    cluster.scheduler.after(
                                            cluster.scheduler.between(0, REBUILD_MAX_NS),
                                            SimMetadata.ENDPOINT,
                                            () -> {
                                                if (stored == 1
                                                        && !cluster.gone(fresh.node())
                                                        && swaps.isPending(fresh.id())) {
                                                    boolean swapped =
                                                            succeeds(
                                                                    () ->
                                                                            swaps.commit(
                                                                                    tables,
                                                                                    swap,
                                                                                    SimStripe.hash(
                                                                                            value)));
                                                    cluster.packCounts.count(
                                                            swapped
                                                                    ? PackCase.REBUILT
                                                                    : PackCase.REBUILD_REFUSED);
                                                }
                                                end(swap);
                                            }));
                });
    }

    private void end(FragmentSwap swap) {
        if (swaps.isPending(swap.fresh().id())) {
            swaps.end(swap);
            discard(List.of(swap.fresh()));
        }
    }

    // ---- checks ----

    /** Whether each pack and each draft survives the loss of any node. Syncs the log. */
    boolean surviveALoss() {
        metadata.keys.sync();
        return Stream.concat(
                        all().stream().flatMap(pack -> pack.fragments().stream()),
                        drafted.stream().filter(each -> drafts.isPending(each.id())))
                .noneMatch(each -> cluster.gone(each.node()));
    }

    /** Each pack is in use, and has all fragments except those of a lost store. */
    void check() {
        var users = new ArrayList<Long>();
        tables.chunksAfter(0, Integer.MAX_VALUE).forEach(row -> users.add(row.pack()));
        tables.packs().packedAfter(0, Integer.MAX_VALUE).forEach(row -> users.add(row.pack()));
        for (PackRow pack : all()) {
            int references = Collections.frequency(users, pack.id());
            Invariant.check(
                    references > 0 && references == pack.references(),
                    "pack %d counts its %d references",
                    pack.id(),
                    references);
            int present = 0;
            for (Fragment each : pack.fragments()) {
                SimNode node = cluster.node(each.node());
                List<ValueRun> stored = cluster.gone(node.id) ? List.of() : node.values(each.id());
                Invariant.check(
                        stored.isEmpty()
                                ? cluster.gone(node.id) || node.wentBack()
                                : Arrays.equals(
                                        each.sha256(),
                                        SimStripe.hash(
                                                SimPayload.valuesOf(cluster.whole(), stored)
                                                        .getFirst())),
                        "%s has the fragment %s",
                        node.id,
                        each.id());
                present += stored.isEmpty() ? 0 : 1;
            }
            Invariant.check(present >= SimStripe.CODE.data(), "pack %d has k fragments", pack.id());
        }
    }
}
