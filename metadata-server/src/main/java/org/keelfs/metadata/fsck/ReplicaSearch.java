package org.keelfs.metadata.fsck;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Pages;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.namespace.VolumeRemovals;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.restore.HoldStep;
import org.keelfs.metadata.restore.Holds;
import org.keelfs.metadata.restore.RestoreStep;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.namespace.Chunks;
import org.keelfs.register.PackName;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Locates the replicas of every chunk after the database was restored from a backup. Chunks may
 * have moved since the backup, so the search asks the nodes where they are now and corrects the
 * rows. {@link PackSearch} does the same for erasure-coded chunks (packs). The search changes
 * nothing on the nodes, and no session uses a chunk before it is found. Confined to the check's
 * thread.
 */
final class ReplicaSearch {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaSearch.class);

    /** Attempts for a live node, because one that has just registered may not have its keys yet. */
    private static final int ATTEMPTS = 4;

    private static final long PAUSE_MS = 250;

    /** Limit of {@link #withheld}, which only improves the report. */
    private static final int WITHHELD_MAX = 100_000;

    /** Chunks that were found, but stay missing because they have later contents. */
    private final Set<ChunkId> withheld = new HashSet<>();

    private final boolean acceptsLater;
    private final Fsck.Parts parts;
    private final TableCheck.Steps steps;

    /** Nodes that have failed to respond. They are not queried again. */
    private final Set<NodeId> unresponsive = new TreeSet<>();

    private long restore;
    private boolean isHeld;
    private boolean isResizing;
    private PackSearch packs;

    /**
     * @param acceptsLater whether files may show what was written after the backup, although they
     *     have their older permissions again
     */
    ReplicaSearch(Fsck.Parts parts, TableCheck.Steps steps, boolean acceptsLater) {
        this.acceptsLater = acceptsLater;
        this.parts = parts;
        this.steps = steps;
        this.packs = newPackSearch();
    }

    private PackSearch newPackSearch() {
        return new PackSearch(parts.log(), new FragmentQuery(parts, steps, unresponsive));
    }

    /** Searches the missing chunks, and those that were not searched yet. */
    void run() throws InterruptedException {
        steps.begin("search for replicas", counter(Counter.LIVE_CHUNKS));
        while (!onExecutor(parts.marks()::hasHeardAll)) {
            pause();
        }
        boolean done = false;
        while (!done) {
            restore = counter(Counter.RESTORE);
            unresponsive.clear();
            isHeld = inexact().isEmpty();
            unresponsive.addAll(onExecutor(() -> present(false)));
            packs = newPackSearch();
            done =
                    restore == 0
                            || (packs.searchFragments(restore) && searchMissing() && searchRest());
            while (done && packs.beginAgain()) {
                done = searchMissing();
            }
        }
    }

    /** The missing chunks that accepting the restore would bring back, with later contents. */
    Set<ChunkId> withheld() {
        return withheld;
    }

    /** The unreachable nodes, which may have replicas that the search has not seen. */
    Set<NodeId> unresponsive() {
        return unresponsive;
    }

    /**
     * Whether fragments that the end of the restore would delete may belong to a missing chunk.
     * Nodes that the backup does not know may have the rest of its pack, or its tombstones.
     */
    boolean waitsForUnknownNodes() throws InterruptedException {
        return onExecutor(parts.marks()::unknownNodes) > 0
                && !parts.log().readCommitted(tables -> tables.missingAfter(0, 1)).isEmpty()
                && packs.hasStrays();
    }

    private String inexact() {
        return onExecutor(
                () -> {
                    String why = Holds.inexact(parts.log().read(Holds::state));
                    return !why.isEmpty() || parts.marks().knowsReleases()
                            ? why
                            : "too few nodes are left to tell whether its chunks were held";
                });
    }

    /**
     * After {@link #run}: records whether the restore is exact, and ends it if the administrator
     * has asked for that.
     */
    void judge() throws InterruptedException {
        String obstacle = obstacle();
        var _ = CheckWaits.await(parts.log().submitSynced(new HoldStep.Judge(obstacle)));
        if (!obstacle.isEmpty()
                || !parts.log().readCommitted(Holds::state).getRestore().getAccept()) {
            return;
        }
        if (!endRestore()) {
            var _ = CheckWaits.await(parts.log().submitSynced(new HoldStep.Judge(obstacle())));
        } else {
            // Some members may lack their chunk. A check would have repaired them.
            parts.executor()
                    .execute(
                            () ->
                                    present(true)
                                            .forEach(
                                                    node ->
                                                            parts.nodes()
                                                                    .comparisons()
                                                                    .onMissed(
                                                                            node,
                                                                            new ChunkId(0),
                                                                            parts.clock()
                                                                                    .nanoTime())));
        }
    }

    private String obstacle() {
        if (!unresponsive.isEmpty()) {
            return "start %s, or give up a lost node with keelfs node remove"
                    .formatted(
                            new NodeNames(parts.log().readCommitted(Tables::nodes))
                                    .of(unresponsive));
        }
        if (onExecutor(parts.marks()::unknownNodes) > 0) {
            return "start the nodes that joined after the backup, or run keelfs fsck --repair if they are lost";
        }
        String why = inexact();
        if (why.isEmpty()
                && (packs.hasLost()
                        || !parts.log()
                                .readCommitted(tables -> tables.missingAfter(0, 1))
                                .isEmpty())) {
            if (parts.log().readCommitted(ReplicaSearch::isDeleting)) {
                return "wait for the deletion of what older backups held";
            }
            why = "some chunks were not found";
        }
        if (why.isEmpty() && parts.log().readCommitted(ReplicaSearch::lacksMajority)) {
            why = "some chunks have lost most of their nodes";
        }
        return why.isEmpty()
                ? ""
                : "the restore is not exact ("
                        + why
                        + "). Look at keelfs fsck, then run keelfs fsck --repair";
    }

    /** Whether rows are about to go. Their chunks were dropped long ago. */
    private static boolean isDeleting(Tables tables) {
        return !Holds.ids(Holds.state(tables), BackupHold.State.RELEASING).isEmpty()
                || tables.snapshots().all().stream().anyMatch(SnapshotRow::deleting)
                || tables.removedVolumes().all().stream()
                        .anyMatch(row -> !VolumeRemovals.isHeld(tables, row.volume().id()));
    }

    private static boolean lacksMajority(Tables tables) {
        Set<NodeId> gone =
                tables.nodes().stream()
                        .filter(NodeRow::gone)
                        .map(NodeRow::id)
                        .collect(Collectors.toSet());
        List<ReplicaSet> sets = new ArrayList<>();
        tables.nodeSets()
                .forEachCount(
                        count -> {
                            if (!count.nodeSet().isOfPacks()) {
                                sets.add(count.nodeSet().replicas());
                            }
                        });
        return sets.stream()
                .anyMatch(
                        set ->
                                set.nodes().stream().filter(node -> !gone.contains(node)).count()
                                        < set.majority());
    }

    /**
     * Ends the restore, so that the server deletes and heals again. Returns false if a node was
     * unreachable.
     */
    boolean endRestore() throws InterruptedException {
        if (!unresponsive.isEmpty()) {
            return false;
        }
        // The chunks of later backups become orphans. The nodes must know that first.
        List<Long> later = Holds.ids(parts.log().read(Holds::state), BackupHold.State.ADOPTED);
        var _ = CheckWaits.await(parts.log().submitSynced(new HoldStep.BeginRelease(later, false)));
        while (!Holds.ids(parts.log().readCommitted(Holds::state), BackupHold.State.RELEASING)
                        .isEmpty()
                && !onExecutor(() -> present(true)).isEmpty()) {
            if (unresponsive.addAll(onExecutor(() -> present(false)))) {
                return false;
            }
            pause();
        }
        boolean ends = CheckWaits.await(parts.log().submitSynced(new RestoreStep.End(restore)));
        if (ends) {
            LOG.info("The restore is accepted: the server deletes and heals again");
        }
        return ends;
    }

    private boolean searchMissing() throws InterruptedException {
        for (List<ChunkRow> rows : missing(parts.log())) {
            if (!search(rows, 0)) {
                return false;
            }
        }
        return true;
    }

    /** The next rows of missing chunks. */
    private static List<ChunkRow> missingAfter(Tables tables, long id) {
        return tables.missingAfter(id, ReplicaQuery.CHUNKS_MAX).stream()
                .map(chunk -> Objects.requireNonNull(tables.chunk(chunk)))
                .toList();
    }

    /** The rows of all missing chunks, with a new read for each page. */
    static Iterable<List<ChunkRow>> missing(MetadataLog log) {
        return Pages.of(
                0L,
                last -> log.readCommitted(tables -> missingAfter(tables, last)),
                chunk -> chunk.id().value());
    }

    private boolean searchRest() throws InterruptedException {
        long end = counter(Counter.RESTORED_CHUNK);
        long last = counter(Counter.SEARCHED_CHUNK);
        while (last < end) {
            long from = last;
            List<ChunkRow> rows =
                    parts
                            .log()
                            .readCommitted(
                                    tables -> tables.chunksAfter(from, ReplicaQuery.CHUNKS_MAX))
                            .stream()
                            .filter(row -> row.id().value() <= end)
                            .toList();
            last = rows.size() < ReplicaQuery.CHUNKS_MAX ? end : rows.getLast().id().value();
            if (!search(rows, last)) {
                return false;
            }
        }
        return true;
    }

    /** Returns false if the search has to start over. */
    private boolean search(List<ChunkRow> rows, long upTo) throws InterruptedException {
        List<List<Replica>> found = ask(rows, row -> row.replicas().nodes());
        Set<ChunkId> moved = new HashSet<>();
        Set<ChunkId> inspected = new HashSet<>();
        for (int i = 0; i < rows.size(); i++) {
            ChunkRow row = rows.get(i);
            if (!found.get(i).stream().allMatch(r -> r.votes() && ReplicaChoice.holds(r))) {
                moved.add(row.id());
                inspected.add(row.id());
            } else if (withholds()
                    && found.get(i).stream().anyMatch(r -> ReplicaChoice.mayBeLater(row, r))) {
                inspected.add(row.id());
            }
        }
        List<List<Replica>> elsewhere = askOthers(rows, moved);
        List<Long> fresh = onExecutor(() -> rows.stream().map(_ -> parts.epochs().draw()).toList());
        var facts = packs.inspect(inspected);
        var tombstones = PackSearch.tombstones(facts);
        List<ChunkChange> changes = new ArrayList<>();
        List<ChunkChange> repacked = new ArrayList<>();
        for (int i = 0; i < rows.size(); i++) {
            ChunkRow row = rows.get(i);
            var replicas =
                    Stream.concat(found.get(i).stream(), elsewhere.get(i).stream())
                            .map(this::unlessUnresponsive)
                            .toList();
            var told = tombstones.getOrDefault(row.id(), List.of());
            PackName name = packs.choose(row, replicas, told);
            if (withholds() && hasLaterContents(row, name, replicas, facts)) {
                if (withheld.size() < WITHHELD_MAX) {
                    withheld.add(row.id());
                }
                changes.add(new ChunkChange.Searched(row.id(), null, fresh.get(i)));
                continue;
            }
            if (name != null && packs.repack(row, name) instanceof ChunkChange change) {
                repacked.add(change);
                continue;
            }
            if (name != null) {
                // The chunk was fenced before it was packed, and tombstones promise no later epoch.
                changes.add(new ChunkChange.Fence(row.id(), fresh.get(i)));
                changes.add(new ChunkChange.Fenced(row.id(), fresh.get(i)));
            }
            boolean mayBeEmpty =
                    moved.contains(row.id())
                            && told.isEmpty()
                            && mayBeEmpty(row, found.get(i), facts);
            // An unreachable node may have the fragments that the pack lacks.
            boolean waits = name != null && !unresponsive.isEmpty();
            ReplicaSet at = waits ? null : ReplicaChoice.choose(row, replicas, mayBeEmpty);
            if (at != null && isHeld) {
                at = ReplicaChoice.unlessEntombed(at, replicas, unwritten(row, facts));
            }
            if (at != null) {
                onFound(row, at, replicas, changes);
            }
            changes.add(new ChunkChange.Searched(row.id(), at, fresh.get(i)));
        }
        // These come last, because they may mark other chunks as missing.
        changes.addAll(repacked);
        steps.onRows(rows.size());
        return CheckWaits.await(
                parts.log().submitSynced(new RestoreStep.Found(restore, changes, upTo)));
    }

    /** Asks the nodes outside the replica sets about the chunks that may have moved. */
    private List<List<Replica>> askOthers(List<ChunkRow> rows, Set<ChunkId> moved)
            throws InterruptedException {
        List<NodeId> all = onExecutor(() -> present(true));
        return ask(
                rows,
                row ->
                        all.stream()
                                .filter(
                                        id ->
                                                moved.contains(row.id())
                                                        && !row.replicas().contains(id))
                                .toList());
    }

    private boolean withholds() {
        return !isHeld && !acceptsLater;
    }

    /** A later pack has no timestamps, so it may have any contents. */
    private boolean hasLaterContents(
            ChunkRow row,
            @Nullable PackName name,
            List<Replica> replicas,
            Map<FragmentQuery.Held, ChunkFacts> facts)
            throws InterruptedException {
        for (Replica replica : replicas) {
            ChunkFacts told =
                    facts.getOrDefault(
                            new FragmentQuery.Held(replica.node(), row.id()),
                            ChunkFacts.getDefaultInstance());
            if (ReplicaChoice.mayBeLater(row, replica)
                    && ReplicaChoice.isLater(row, told.getWrittenIn())) {
                return true;
            }
        }
        return name != null && !row.isFrozen() && packs.find(row, name) != null;
    }

    private void onFound(
            ChunkRow row, ReplicaSet at, List<Replica> replicas, List<ChunkChange> changes) {
        if (row.origin() != null && ReplicaChoice.isCopied(at, replicas)) {
            changes.add(new ChunkChange.Open(row.id(), row.epoch()));
        }
        if (at.size() != row.replicas().size() && !isResizing) {
            isResizing = CheckWaits.await(parts.log().submitSynced(new RestoreStep.ResizeAll()));
        }
    }

    /**
     * Treats a node without a replica as unreachable if it failed another query, because it may
     * have a tombstone and must reply to that query too.
     */
    private Replica unlessUnresponsive(Replica replica) {
        return unresponsive.contains(replica.node())
                        && replica.answers()
                        && !ReplicaChoice.holds(replica)
                ? Replica.of(replica.node(), Replica.State.SILENT)
                : replica;
    }

    /**
     * Whether the chunk may legitimately have no sectors. A copy starts out with the contents of
     * its origin, and a chunk beyond the end of the file may never have been written.
     */
    private boolean mayBeEmpty(
            ChunkRow row, List<Replica> members, Map<FragmentQuery.Held, ChunkFacts> facts) {
        // An opened copy may have moved to nodes that are lost. Its origin may be gone too.
        return (row.origin() != null && !isHeld)
                || ReplicaChoice.wasNeverWritten(row, isHeld, members, unwritten(row, facts))
                || ReplicaChoice.isEmptyOverPack(row, members)
                || parts.log().readCommitted(tables -> isBeyondTheSize(tables, row));
    }

    private static Predicate<NodeId> unwritten(
            ChunkRow row, Map<FragmentQuery.Held, ChunkFacts> facts) {
        return node ->
                facts.get(new FragmentQuery.Held(node, row.id())) instanceof ChunkFacts told
                        && told.getUnwritten();
    }

    /**
     * Whether the chunk lies beyond the end of its file and no snapshot can need it. A snapshot may
     * need a chunk that a truncation has removed from its file.
     */
    static boolean isBeyondTheSize(Tables tables, ChunkRow row) {
        InodeRow file = tables.inode(row.inode());
        return file != null
                && row.frozenEpoch() == 0
                && row.index() * Chunks.chunkBytes(tables, file) >= file.attributes().size()
                && (row.id().equals(tables.chunkAt(file.id(), row.index()))
                        || tables.snapshots().of(file.volume()).isEmpty());
    }

    private List<List<Replica>> ask(List<ChunkRow> rows, Function<ChunkRow, List<NodeId>> whom)
            throws InterruptedException {
        for (int attempt = 1; ; attempt++) {
            Set<NodeId> skipped = Set.copyOf(unresponsive);
            List<List<Replica>> answers =
                    CheckWaits.await(onExecutor(() -> parts.query().search(rows, whom, skipped)));
            List<NodeId> failed =
                    answers.stream()
                            .flatMap(List::stream)
                            .filter(r -> !r.answers() && !r.isLost() && !skipped.contains(r.node()))
                            .map(Replica::node)
                            .toList();
            if (failed.isEmpty() || attempt == ATTEMPTS) {
                unresponsive.addAll(failed);
                return answers;
            }
            pause();
        }
    }

    /** The nodes that are not removed. Runs on the executor. */
    private List<NodeId> present(boolean alsoLiving) {
        long nowNs = parts.clock().nanoTime();
        return parts.nodes().all().stream()
                .map(NodeTable.Node::row)
                .filter(
                        row ->
                                !row.gone()
                                        && (alsoLiving || !parts.nodes().isAlive(row.id(), nowNs)))
                .map(NodeRow::id)
                .toList();
    }

    private void pause() throws InterruptedException {
        steps.onRows(0);
        CheckWaits.pause(Duration.ofMillis(PAUSE_MS));
    }

    private long counter(Counter counter) {
        return parts.log().readCommitted(tables -> tables.counter(counter));
    }

    private <T> T onExecutor(Supplier<T> task) {
        return CheckWaits.await(CompletableFuture.supplyAsync(task, parts.executor()));
    }
}
