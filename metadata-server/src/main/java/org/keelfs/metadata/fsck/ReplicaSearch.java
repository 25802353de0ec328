package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.keelfs.layout.ChunkChange;
import org.keelfs.metadata.command.RestoreStep;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.namespace.ChunkRow;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.Counter;
import org.keelfs.namespace.InodeRow;
import org.keelfs.namespace.NodeRow;
import org.keelfs.namespace.Tables;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * After a restore, asks the nodes where the replicas of each chunk are now, and corrects the rows.
 * Changes nothing at the nodes. No session uses a chunk before it is found. Confined to the check's
 * thread.
 */
final class ReplicaSearch {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaSearch.class);

    /** Attempts for a living node. One that has just registered may not have its keys yet. */
    private static final int ATTEMPTS = 4;

    private static final long PAUSE_MS = 250;

    private final Fsck.Parts parts;
    private final TableCheck.Steps steps;

    /** Nodes that have failed to answer. They are not asked again. */
    private final Set<NodeId> silent = new TreeSet<>();

    private long restore;

    ReplicaSearch(Fsck.Parts parts, TableCheck.Steps steps) {
        this.parts = parts;
        this.steps = steps;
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
            silent.clear();
            silent.addAll(onExecutor(() -> present(false)));
            done = restore == 0 || (searchMissing() && searchRest());
        }
    }

    /** The nodes that may have replicas which the search has not seen. */
    Set<NodeId> silent() {
        return silent;
    }

    /** Lets the server delete and heal again. Refused if a node was silent. */
    boolean endRestore() {
        boolean ends =
                silent.isEmpty()
                        && CheckWaits.await(parts.log().submitSynced(new RestoreStep.End(restore)));
        if (ends) {
            LOG.info("The restore is accepted: the server deletes and heals again");
        }
        return ends;
    }

    private boolean searchMissing() throws InterruptedException {
        long last = 0;
        while (true) {
            long from = last;
            List<ChunkRow> rows = parts.log().readCommitted(tables -> missingAfter(tables, from));
            if (rows.isEmpty()) {
                return true;
            }
            if (!search(rows, 0)) {
                return false;
            }
            last = rows.getLast().id().value();
        }
    }

    /** The next rows of missing chunks. */
    static List<ChunkRow> missingAfter(Tables tables, long id) {
        return tables.missingAfter(id, ReplicaQuery.CHUNKS_MAX).stream()
                .map(chunk -> Objects.requireNonNull(tables.chunk(chunk)))
                .toList();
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

    /** Returns false when the search has to begin anew. */
    private boolean search(List<ChunkRow> rows, long upTo) throws InterruptedException {
        List<List<Replica>> found = ask(rows, row -> row.replicas().nodes());
        Set<ChunkId> moved = new HashSet<>();
        for (int i = 0; i < rows.size(); i++) {
            if (!found.get(i).stream().allMatch(r -> r.votes() && ReplicaChoice.holds(r))) {
                moved.add(rows.get(i).id());
            }
        }
        List<NodeId> all = onExecutor(() -> present(true));
        List<List<Replica>> elsewhere =
                ask(
                        rows,
                        row ->
                                all.stream()
                                        .filter(
                                                id ->
                                                        moved.contains(row.id())
                                                                && !row.replicas().contains(id))
                                        .toList());
        List<Long> fresh = onExecutor(() -> rows.stream().map(_ -> parts.epochs().draw()).toList());
        List<ChunkChange> changes = new ArrayList<>();
        for (int i = 0; i < rows.size(); i++) {
            ChunkRow row = rows.get(i);
            var replicas = Stream.concat(found.get(i).stream(), elsewhere.get(i).stream()).toList();
            ReplicaSet at =
                    ReplicaChoice.choose(
                            row, replicas, moved.contains(row.id()) && mayBeEmpty(row));
            changes.add(new ChunkChange.Searched(row.id(), at, fresh.get(i)));
        }
        steps.onRows(rows.size());
        return CheckWaits.await(
                parts.log().submitSynced(new RestoreStep.Found(restore, changes, upTo)));
    }

    /** A copy begins with its origin. A chunk behind the size may never have been written. */
    private boolean mayBeEmpty(ChunkRow row) {
        return row.origin() != null
                || parts.log()
                        .readCommitted(
                                tables -> {
                                    InodeRow file = tables.inode(row.inode());
                                    return file != null
                                            && row.frozenEpoch() == 0
                                            && row.index() * Chunks.chunkBytes(tables, file)
                                                    >= file.attributes().size();
                                });
    }

    private List<List<Replica>> ask(List<ChunkRow> rows, Function<ChunkRow, List<NodeId>> whom)
            throws InterruptedException {
        for (int attempt = 1; ; attempt++) {
            Set<NodeId> skipped = Set.copyOf(silent);
            List<List<Replica>> answers =
                    CheckWaits.await(onExecutor(() -> parts.query().search(rows, whom, skipped)));
            List<NodeId> failed =
                    answers.stream()
                            .flatMap(List::stream)
                            .filter(r -> !r.answers() && !r.isLost() && !skipped.contains(r.node()))
                            .map(Replica::node)
                            .toList();
            if (failed.isEmpty() || attempt == ATTEMPTS) {
                silent.addAll(failed);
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
        TimeUnit.MILLISECONDS.sleep(PAUSE_MS);
    }

    private long counter(Counter counter) {
        return parts.log().readCommitted(tables -> tables.counter(counter));
    }

    private <T> T onExecutor(Supplier<T> task) {
        return CheckWaits.await(CompletableFuture.supplyAsync(task, parts.executor()));
    }
}
