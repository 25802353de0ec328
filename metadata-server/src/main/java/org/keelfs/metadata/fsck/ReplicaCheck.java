package org.keelfs.metadata.fsck;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.Restores;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.VolumeRow;

/**
 * Compares the seals and digests of each chunk's replicas, without reading the data. Applications
 * keep writing during the check, so a replica is reported as bad only if it looks the same again
 * some seconds later. Confined to one thread.
 */
final class ReplicaCheck {
    /**
     * Delays before rechecking chunks that seem bad. A mount brings a replica that missed a write
     * up to date within seconds.
     */
    private static final int[] PAUSES_S = {1, 4};

    /**
     * Maximum queries for one verdict. A chunk that gets a new epoch during each of them has active
     * writers.
     */
    private static final int QUERIES_MAX = 4;

    /** Maximum number of chunks waiting to be rechecked. */
    private static final int SUSPECTS_MAX = 10_000;

    /** Positions of one file that are counted for an empty chunk. */
    private static final int POSITIONS_MAX = 1_024;

    private final MetadataLog log;
    private final Executor executor;
    private final ReplicaQuery query;
    private final TableCheck.Steps steps;
    private boolean suspectsMiss;

    /** Receives the verdicts on bad chunks. */
    interface VerdictSink {
        void accept(List<Verdict> found) throws InterruptedException;
    }

    ReplicaCheck(MetadataLog log, Executor executor, ReplicaQuery query, TableCheck.Steps steps) {
        this.log = log;
        this.executor = executor;
        this.query = query;
        this.steps = steps;
    }

    /** A check for replicas that have probably missed writes. */
    ReplicaCheck suspicious() {
        var check = new ReplicaCheck(log, executor, query, steps);
        check.suspectsMiss = true;
        return check;
    }

    /** Checks all chunks, and reports the bad ones in batches. */
    void runAll(VerdictSink out) throws InterruptedException {
        var last = new AtomicLong();
        run(
                () -> {
                    List<ChunkRow> rows =
                            log.readCommitted(
                                    tables ->
                                            tables.chunksAfter(
                                                    last.get(), ReplicaQuery.CHUNKS_MAX));
                    rows.forEach(row -> last.set(row.id().value()));
                    return rows;
                },
                out);
    }

    /**
     * Checks the chunks supplied by {@code pages}, up to the first empty page, and reports the bad
     * ones in batches.
     */
    void run(Supplier<List<ChunkRow>> pages, VerdictSink out) throws InterruptedException {
        List<Verdict> suspects = new ArrayList<>();
        for (List<ChunkRow> rows = pages.get(); !rows.isEmpty(); rows = pages.get()) {
            Map<Boolean, List<Verdict>> found =
                    look(usable(rows)).stream()
                            .collect(Collectors.partitioningBy(Verdict::isKnown));
            out.accept(found.getOrDefault(true, List.of()));
            suspects.addAll(found.getOrDefault(false, List.of()));
            if (suspects.size() >= SUSPECTS_MAX) {
                out.accept(confirm(suspects));
                suspects.clear();
            }
            steps.onRows(rows.size());
        }
        out.accept(confirm(suspects));
    }

    /** Checks these chunks only. Returns the bad ones. */
    List<Verdict> check(List<ChunkId> chunks) throws InterruptedException {
        return confirm(lookAt(chunks));
    }

    /** Leaves out the chunks that were not found after a restore. */
    private List<ChunkRow> usable(List<ChunkRow> rows) {
        return log.readCommitted(
                tables ->
                        rows.stream()
                                .filter(row -> Restores.refusal(tables, row.id()) == null)
                                .toList());
    }

    /** Checks the same chunks several times. Returns the verdicts that stay the same. */
    List<Verdict> confirm(List<Verdict> suspects) throws InterruptedException {
        List<Verdict> before = suspects;
        List<Verdict> bad = List.of();
        for (int i = 0; i < PAUSES_S.length && !before.isEmpty(); i++) {
            CheckWaits.pause(Duration.ofSeconds(PAUSES_S[i]));
            Map<ChunkId, Verdict> earlier = new HashMap<>();
            before.forEach(verdict -> earlier.put(verdict.row().id(), verdict));
            before = lookAt(before.stream().map(v -> v.row().id()).toList());
            bad =
                    before.stream()
                            .filter(v -> v.confirms(earlier.get(v.row().id()), suspectsMiss))
                            .toList();
        }
        Set<Verdict> confirmed = Set.copyOf(bad);
        before.stream()
                .filter(v -> !confirmed.contains(v))
                .forEach(v -> steps.onUnchecked(v.row().id()));
        return bad;
    }

    private List<Verdict> lookAt(List<ChunkId> chunks) {
        List<Verdict> now = new ArrayList<>();
        for (int at = 0; at < chunks.size(); at += ReplicaQuery.CHUNKS_MAX) {
            int end = Math.min(at + ReplicaQuery.CHUNKS_MAX, chunks.size());
            now.addAll(look(rows(chunks.subList(at, end))));
            steps.onRows(0);
        }
        return now;
    }

    private List<ChunkRow> rows(List<ChunkId> chunks) {
        return log.readCommitted(
                tables -> chunks.stream().map(tables::chunk).filter(Objects::nonNull).toList());
    }

    /**
     * Returns what is currently wrong with these chunks. Nodes may reject the query for a chunk
     * that gets a new epoch at the same time. Such a chunk is queried again, because a repair
     * allocates an epoch and may then fail.
     */
    private List<Verdict> look(List<ChunkRow> rows) {
        List<Verdict> bad = new ArrayList<>();
        List<ChunkRow> open = rows;
        for (int i = 0; i < QUERIES_MAX && !open.isEmpty(); i++) {
            Map<ChunkId, Verdict> found = new LinkedHashMap<>();
            ask(open).forEach(verdict -> found.put(verdict.row().id(), verdict));
            open = new ArrayList<>();
            for (ChunkRow now : rows(List.copyOf(found.keySet()))) {
                Verdict verdict = Objects.requireNonNull(found.get(now.id()));
                // Mounts that take turns writing can end every epoch while a replica is still
                // stale.
                boolean lastChance = suspectsMiss && i == QUERIES_MAX - 1 && verdict.isProven();
                if (now.epoch() == verdict.row().epoch() || lastChance) {
                    bad.add(verdict);
                } else {
                    open.add(now);
                }
            }
        }
        open.forEach(row -> steps.onUnchecked(row.id()));
        return bad;
    }

    private List<Verdict> ask(List<ChunkRow> rows) {
        // A query makes the nodes promise its epoch, so sync the log first.
        var _ = CheckWaits.await(log.syncRead());
        List<List<Replica>> replicas =
                CheckWaits.await(
                        CompletableFuture.completedFuture(rows)
                                .thenComposeAsync(query::ask, executor));
        List<Verdict> bad = new ArrayList<>();
        for (int i = 0; i < rows.size(); i++) {
            ChunkRow row = rows.get(i);
            if (row.origin() != null
                    || replicas.get(i).stream().anyMatch(r -> !r.answers() && !r.isLost())) {
                steps.onUnchecked(row.id());
            }
            Verdict verdict = Verdict.of(row, replicas.get(i), () -> isWritten(row));
            if (verdict != null) {
                bad.add(verdict);
            }
        }
        return bad;
    }

    /** Whether the file has more sectors with data than its other chunks can have. */
    private boolean isWritten(ChunkRow row) {
        return log.readCommitted(
                tables -> {
                    InodeRow file = Chunks.fileOf(tables, row);
                    VolumeRow volume = file == null ? null : tables.volume(file.volume());
                    if (file == null
                            || volume == null
                            || !row.id().equals(tables.chunkAt(file.id(), row.index()))
                            // Until a writer reports the new size, the count may be an older one.
                            || row.index() * volume.chunkBytes() >= file.attributes().size()
                            || row.origin() != null
                            || row.pack() != 0
                            || file.attributes().isSharedDevice()) {
                        return false;
                    }
                    long sectors = file.attributes().allocatedSectors();
                    int positions = tables.chunkMapFrom(file.id(), 0, POSITIONS_MAX).size();
                    long others = (positions - 1L) * volume.chunkBytes() / SectorRun.SECTOR_BYTES;
                    return positions < POSITIONS_MAX && sectors > others;
                });
    }
}
