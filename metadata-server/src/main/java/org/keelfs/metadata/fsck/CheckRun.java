package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.metadata.heal.LostRanges.LostPart;
import org.keelfs.metadata.heal.ResizePass;
import org.keelfs.metadata.namespace.UsageRecount;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.Restores;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MetadataProto.FsckRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One complete run of fsck: first the tables ({@link TableCheck}), then the replicas ({@link
 * ReplicaCheck}) and the fragments of erasure-coded chunks, or packs ({@link FragmentCheck}).
 * Confined to the check's thread.
 */
final class CheckRun implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(CheckRun.class);

    /**
     * Maximum rounds of table repairs. A repair may uncover another inconsistency, and an
     * application may change a directory entry just before it is repaired.
     */
    private static final int TABLE_ROUNDS_MAX = 4;

    private static final String UNKNOWN_NODES =
            "nodes that joined since the copy are off (%d): start them before you remove a lost file";

    private final Fsck.Parts parts;
    private final Report report;
    private final boolean repairs;
    private final boolean deep;
    private final boolean punchesHoles;
    private final ReplicaRepair replicaRepair;

    private NodeNames nodeNames = new NodeNames(List.of());

    CheckRun(Fsck.Parts parts, Report report, FsckRequest request) {
        this.parts = parts;
        this.report = report;
        this.repairs = request.getRepair();
        this.deep = request.getDeep();
        this.punchesHoles = repairs && request.getPunchHoles();
        this.replicaRepair = new ReplicaRepair(repairs, request.getFromOneReplica());
    }

    @Override
    public void run() {
        String failed = "";
        try {
            // The check reads committed rows, and has to see all that was done before it.
            var _ = CheckWaits.await(parts.log().syncRead());
            checkTables();
            checkRestore();
            checkReplicas();
            checkFragments();
            if (deep) {
                checkSectors();
            }
            tellLostBytes();
        } catch (CancellationException | InterruptedException _) {
            failed = "the check was ended";
        } catch (RuntimeException e) {
            LOG.warn("A check has failed", e);
            failed = "the check has failed: " + e.getMessage();
        }
        report.end(failed);
    }

    // ---- names and chunk rows ----

    private void checkTables() {
        ListedFindings<Finding> found = findInTables();
        for (int i = 0; repairs && i < TABLE_ROUNDS_MAX && repairRows(found.listed()); i++) {
            found = findInTables();
        }
        tell(found.listed(), false);
        report.addLeft(found.others());
    }

    private ListedFindings<Finding> findInTables() {
        var found = new ListedFindings<Finding>(finding -> finding.repair() != null);
        return parts.log()
                .readCommitted(
                        tables -> {
                            long rows =
                                    tables.counter(Counter.LIVE_INODES)
                                            + tables.counter(Counter.LIVE_CHUNKS);
                            rows += tables.packs().totals().packs();
                            report.begin(
                                    "metadata", 2 * rows + tables.counter(Counter.LIVE_INODES));
                            new TableCheck(tables, parts.clock(), report, found::add).run();
                            new UsageRecount(
                                            tables,
                                            report::onRows,
                                            wrong -> found.add(Finding.of(wrong)))
                                    .run();
                            checkSizes(tables, found);
                            return found;
                        });
    }

    private void checkSizes(Tables tables, ListedFindings<Finding> found) {
        ResizePass.run(tables, volume -> volume.resizing() == 0, Set.of(), () -> report.onRows(0))
                .forEach(
                        (id, pass) -> {
                            if (pass.left() > 0 && tables.volume(id) instanceof VolumeRow volume) {
                                String detail =
                                        Plural.of(pass.left(), "chunk has", "chunks have")
                                                + " another number of replicas than the volume";
                                found.add(
                                        new Finding(
                                                Finding.Kind.UNDER_REPLICATED,
                                                volume.root(),
                                                null,
                                                detail,
                                                new RowRepair.Resize(id)));
                            }
                        });
    }

    /**
     * Applies the repairs, and returns whether any was attempted. A mount that returns its lease
     * for a repair may write the row first, in which case the repair has to be repeated.
     */
    private boolean repairRows(List<Finding> found) {
        List<Finding> repaired = new ArrayList<>();
        boolean tried = false;
        for (Finding finding : found) {
            report.onRows(0);
            RowRepair repair = finding.repair();
            tried |= repair != null;
            if (repair != null && parts.rowRepairs().apply(repair)) {
                repaired.add(finding);
            }
        }
        tell(repaired, true);
        return tried;
    }

    private NodeNames readNodeNames() {
        return new NodeNames(parts.log().readCommitted(Tables::nodes));
    }

    // ---- a restored database ----

    private void checkRestore() throws InterruptedException {
        var search = new ReplicaSearch(parts, report, repairs);
        if (parts.log().readCommitted(Restores::isPending)) {
            search.run();
            boolean waits = search.waitsForUnknownNodes();
            boolean ended = repairs && !waits && search.endRestore();
            String accepts =
                    waits
                            ? "fragments may belong to the lost files: start all nodes, or remove these files"
                            : "--repair accepts it, and deletes the data of all later files";
            String next =
                    search.unresponsive().isEmpty()
                            ? accepts
                            : "start or remove " + readNodeNames().of(search.unresponsive());
            long absent = unknownNodes();
            String detail =
                    "the database is an older copy"
                            + (ended ? "" : "; " + next)
                            + (absent == 0 ? "" : "; " + UNKNOWN_NODES.formatted(absent));
            tell(List.of(new Finding(Finding.Kind.RESTORED, null, null, detail, null)), ended);
        }
        var missing = new ListedFindings<Finding>(_ -> false);
        for (List<ChunkRow> rows : ReplicaSearch.missing(parts.log())) {
            for (ChunkRow row : rows) {
                boolean isLater = search.withheld().contains(row.id());
                String detail =
                        row.id()
                                + (isLater
                                        ? ": written or packed since the copy; check the file's permissions before --repair makes it readable"
                                        : ": not found after the restore; the file may have been deleted since the copy");
                var kind = isLater ? Finding.Kind.RESTORED : Finding.Kind.LOST;
                missing.add(new Finding(kind, row.inode(), row.id(), detail, null));
            }
            report.onRows(0);
        }
        tellOrPunch(
                missing.listed(),
                unknownNodes() > 0
                        ? Set.of()
                        : missing.listed().stream()
                                .map(Finding::chunk)
                                .collect(Collectors.toSet()));
        report.addLeft(missing.others());
    }

    private long unknownNodes() {
        return CheckWaits.await(
                CompletableFuture.supplyAsync(parts.marks()::unknownNodes, parts.executor()));
    }

    // ---- replicas ----

    private void checkReplicas() throws InterruptedException {
        report.begin(
                "replicas",
                parts.log().<Long>readCommitted(tables -> tables.counter(Counter.LIVE_CHUNKS)));
        nodeNames = readNodeNames();
        long beganNs = parts.clock().nanoTime();
        var check = new ReplicaCheck(parts.log(), parts.executor(), parts.query(), report);
        var found = new ListedFindings<Verdict>(replicaRepair::isPossible);
        check.runAll(verdicts -> verdicts.forEach(found::add));
        var healer = new ReplicaHealer(parts, check, replicaRepair, report);
        List<Verdict> left = healer.heal(found.listed());
        Set<ChunkId> bad =
                left.stream().map(verdict -> verdict.row().id()).collect(Collectors.toSet());
        List<Verdict> repaired = new ArrayList<>(found.listed());
        repaired.removeIf(verdict -> bad.contains(verdict.row().id()));
        tell(findings(repaired, healer), true);
        tellOrPunch(
                findings(left, healer),
                left.stream()
                        .filter(verdict -> verdict.replicas().stream().allMatch(Replica::isLost))
                        .map(verdict -> verdict.row().id())
                        .collect(Collectors.toSet()));
        report.addLeft(found.others());
        boolean complete = found.others() == 0;
        CheckWaits.await(
                CompletableFuture.runAsync(
                        () -> tellStatus(left, complete, beganNs), parts.executor()));
    }

    /**
     * Records the chunks that this check left unrepaired, so that the status does not report them
     * as healthy. Runs on the executor.
     *
     * @param complete whether all other chunks are good
     */
    private void tellStatus(List<Verdict> left, boolean complete, long beganNs) {
        long nowNs = parts.clock().nanoTime();
        for (Verdict verdict : left) {
            verdict.toCompareAgain()
                    .forEach(
                            node ->
                                    parts.nodes()
                                            .comparisons()
                                            .onUnrepaired(node, verdict.row().id(), nowNs));
        }
        // With this order, the unrepaired chunks stay listed and keep the time of their repair.
        if (complete) {
            parts.nodes().comparisons().onAllChunksCompared(beganNs);
        }
    }

    private List<Finding> findings(List<Verdict> verdicts, ReplicaHealer healer) {
        return verdicts.stream().map(v -> v.finding(nodeNames, healer.note(v))).toList();
    }

    // ---- fragments ----

    private void checkFragments() throws InterruptedException {
        var check = new FragmentCheck(parts, report, deep);
        ListedFindings<PackVerdict> found = check.run();
        boolean rebuilds = repairs && !parts.log().readCommitted(Restores::isPending);
        List<Finding> repaired = new ArrayList<>();
        List<Finding> left = new ArrayList<>();
        report.begin("repair of fragments", found.listed().size());
        for (PackVerdict verdict : found.listed()) {
            boolean tries = rebuilds && verdict.isRepairable();
            String note = tries ? check.repair(verdict) : "";
            boolean good =
                    tries && note.isEmpty() && !verdict.states().contains(FragmentState.SILENT);
            if (punchesHoles && verdict.kind() == Finding.Kind.LOST) {
                note =
                        "no hole is punched, because parts may be readable: replace or delete the file";
            }
            (good ? repaired : left).add(verdict.finding(nodeNames, note));
            report.onRows(1);
        }
        tell(repaired, true);
        tell(left, false);
        report.addLeft(found.others());
    }

    // ---- sectors ----

    private void checkSectors() throws InterruptedException {
        report.begin(
                "sectors",
                parts.log().<Long>readCommitted(tables -> tables.counter(Counter.LIVE_CHUNKS)));
        var repaired = new ListedFindings<Finding>(_ -> false);
        var left = new ListedFindings<Finding>(_ -> false);
        new SectorCheck(parts, report, nodeNames, replicaRepair).run(repaired::add, left::add);
        tell(repaired.listed(), true);
        tell(left.listed(), false);
        report.addLeft(left.others());
    }

    /**
     * Reports the sectors that have no intact copy. Reads and scrubs detect the damage, and healing
     * establishes that no replica is good.
     */
    private void tellLostBytes() throws InterruptedException {
        var lost =
                CheckWaits.await(
                        CompletableFuture.supplyAsync(
                                () -> parts.healer().lostRanges().all(), parts.executor()));
        List<Finding> left = new ArrayList<>();
        List<Finding> repaired = new ArrayList<>();
        for (LostPart part : lost) {
            Finding finding = parts.log().readCommitted(tables -> finding(tables, part));
            if (finding != null && mayPunch()) {
                String why = new HoleRepair(parts, report).punch(part);
                (why.isEmpty() ? repaired : left)
                        .add(
                                finding.withNote(
                                        why.isEmpty()
                                                ? "they read as zeros now"
                                                : "not repaired: " + why));
            } else if (finding != null) {
                left.add(finding);
            }
        }
        tell(repaired, true);
        tell(left, false);
    }

    /**
     * Whether lost data may be replaced by holes. This is not allowed during a restore, because a
     * chunk may still be found.
     */
    private boolean mayPunch() {
        return punchesHoles && !parts.log().readCommitted(Restores::isPending);
    }

    /**
     * Reports findings that no repair has fixed.
     *
     * @param lost chunks that become holes if that was requested; no node has them, and no
     *     application can write them
     */
    private void tellOrPunch(List<Finding> findings, Set<ChunkId> lost) {
        List<List<String>> paths = pathsOf(findings);
        Set<ChunkId> gone =
                lost.isEmpty() || !mayPunch()
                        ? Set.of()
                        : new HoleRepair(parts, report).dropChunks(lost);
        for (int i = 0; i < findings.size(); i++) {
            Finding finding = findings.get(i);
            boolean isHole = gone.contains(finding.chunk());
            tell(
                    isHole ? finding.withNote("its range reads as zeros now") : finding,
                    paths.get(i),
                    isHole);
        }
    }

    private static @Nullable Finding finding(Tables tables, LostPart part) {
        ChunkRow row = tables.chunk(part.chunk());
        if (row == null) {
            return null;
        }
        // The original file of a cloned chunk may be gone. The ranges are then relative to the
        // start of the chunk.
        InodeRow file = Chunks.fileOf(tables, row);
        long begin = file == null ? 0 : row.index() * Chunks.chunkBytes(tables, file);
        var ranges = new StringJoiner(", ", "bytes ", file == null ? " of " + row.id() : "");
        int more = part.sectors();
        for (SectorRun run : part.runs()) {
            long first = begin + (long) run.first() * SectorRun.SECTOR_BYTES;
            ranges.add(first + " to " + (first + (long) run.count() * SectorRun.SECTOR_BYTES - 1));
            more -= run.count();
        }
        String detail =
                ranges
                        + (more > 0 ? " and " + Plural.of(more, "more sector") : "")
                        + " have no good copy";
        return new Finding(Finding.Kind.LOST_BYTES, row.inode(), row.id(), detail, null);
    }

    // ---- reports ----

    private void tell(List<Finding> findings, boolean repaired) {
        List<List<String>> paths = pathsOf(findings);
        for (int i = 0; i < findings.size(); i++) {
            tell(findings.get(i), paths.get(i), repaired);
        }
    }

    private List<List<String>> pathsOf(List<Finding> findings) {
        return parts.log()
                .readCommitted(
                        tables ->
                                findings.stream()
                                        .map(new FindingPaths(tables, findings, report)::of)
                                        .toList());
    }

    private void tell(Finding finding, List<String> paths, boolean repaired) {
        report.add(finding, paths, repaired);
        if (repaired) {
            LOG.info(
                    "Repaired {} of '{}': {}",
                    finding.kind().label(),
                    String.join(", ", paths),
                    finding.detail());
        }
    }
}
