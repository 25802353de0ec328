package org.keelfs.metadata.fsck;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.concurrent.CancellationException;
import org.keelfs.base.Clock;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.FsckFinding;
import org.keelfs.wire.proto.MetadataProto.FsckReply;

/** Findings and progress of a check. The check's thread fills it, and any thread may read it. */
final class Report implements TableCheck.Steps {
    /**
     * The caller polls several times a second, so one that has not polled for this long is assumed
     * to have exited.
     */
    private static final long ABANDONED_NS = 60_000_000_000L;

    /** A character has three bytes at most. */
    private static final int TEXT_CHARS_MAX = MessageLimits.FINDING_TEXT_BYTES_MAX / 3;

    private final Clock clock;

    @GuardedBy("this")
    private final FsckReply.Builder state = FsckReply.newBuilder();

    @GuardedBy("this")
    private final List<FsckFinding> findings = new ArrayList<>();

    @GuardedBy("this")
    private final Tally unchecked = new Tally();

    @GuardedBy("this")
    private long askedNs;

    @GuardedBy("this")
    private boolean cancelled;

    Report(long run, Clock clock) {
        this.clock = clock;
        this.askedNs = clock.nanoTime();
        state.setRun(run);
    }

    /** Number of the check. */
    synchronized long run() {
        return state.getRun();
    }

    /** Cancels the check, which stops at its next step. */
    synchronized void cancel() {
        cancelled = true;
    }

    /**
     * How far the check is, and the next findings.
     *
     * @param after findings that the caller has already
     */
    synchronized FsckReply.Builder reply(int after) {
        askedNs = clock.nanoTime();
        int from = Math.clamp(after, 0, findings.size());
        int end = Math.min(findings.size(), from + MessageLimits.FINDINGS_MAX);
        return state.clone()
                .addAllFindings(findings.subList(from, end))
                .setDone(state.getDone() && end == findings.size());
    }

    @Override
    public synchronized void begin(String doing, long rowsMax) {
        state.setDoing(doing).setRows(0).setRowsMax(rowsMax);
    }

    @Override
    public synchronized void onRows(int count) {
        boolean abandoned = clock.nanoTime() - askedNs > ABANDONED_NS;
        if (cancelled || abandoned || Thread.currentThread().isInterrupted()) {
            throw new CancellationException();
        }
        state.setRows(state.getRows() + count);
    }

    /** A finding with many paths gets several lines, and counts once. */
    synchronized void add(Finding finding, List<String> paths, boolean repaired) {
        var line = new StringJoiner(", ");
        for (String path : paths) {
            if (line.length() > 0
                    && line.length() + ", ".length() + path.length() > TEXT_CHARS_MAX) {
                addLine(finding, line.toString(), repaired);
                line = new StringJoiner(", ");
            }
            line.add(path);
        }
        addLine(finding, line.toString(), repaired);
        addLeft(repaired ? 0 : 1);
    }

    private synchronized void addLine(Finding finding, String path, boolean repaired) {
        InodeId inode = finding.inode();
        ChunkId chunk = finding.chunk();
        findings.add(
                FsckFinding.newBuilder()
                        .setKind(finding.kind().label())
                        .setOnlyVersionsDiffer(finding.onlyVersionsDiffer())
                        .setPath(cut(path))
                        .setInode(inode == null ? 0 : inode.value())
                        .setChunk(chunk == null ? 0 : chunk.value())
                        .setDetail(cut(finding.detail()))
                        .setRepaired(repaired)
                        .build());
    }

    /**
     * Truncates a text from the front, because the end of a path is more informative than its
     * beginning.
     */
    private static String cut(String text) {
        return text.substring(Math.max(0, text.length() - TEXT_CHARS_MAX));
    }

    /** Counts findings that are not listed. */
    synchronized void addLeft(long count) {
        state.setLeft(state.getLeft() + count);
    }

    @Override
    public synchronized void onUnchecked(ChunkId chunk) {
        if (unchecked.of(chunk.value()) == 0) {
            unchecked.add(chunk.value());
            state.setUnchecked(state.getUnchecked() + 1);
        }
    }

    /**
     * The check is over.
     *
     * @param failed why it ended early, or empty
     */
    synchronized void end(String failed) {
        state.setFailed(failed).setDone(true);
    }
}
