package org.keelfs.metadata.snapshot;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.SteppedJob;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;

/**
 * Deletes snapshots in the background. A snapshot disappears at once, but its saved rows are
 * removed in small steps, one per tick, so that other requests are not held up. All progress is
 * kept in the tables, so the next leader continues where this one stopped. Confined to the
 * service's executor.
 */
public final class SnapshotDeletions {

    /**
     * Rows processed per step. That is about ten milliseconds of work, and amounts to a thousand
     * deleted files a second.
     */
    private static final int ROWS_MAX = 512;

    private final ServiceContext context;
    private final MetadataLog log;
    private final SnapshotMaker maker;

    /** The volumes with pending deletions, served round-robin. */
    private final Deque<Integer> volumes = new ArrayDeque<>();

    private final SteppedJob job;

    /**
     * Hides the snapshot or begins its deletion. The result is the snapshot, or empty if it is
     * already gone.
     */
    private record DeleteSnapshotTransaction(int volume, int number, long nowMs)
            implements Transaction<Optional<SnapshotRow>> {
        @Override
        public Optional<SnapshotRow> apply(Tables tables) {
            Optional<SnapshotRow> found =
                    tables.snapshots().of(volume).stream()
                            .filter(row -> row.number() == number && !row.isHidden())
                            .findAny();
            found.ifPresent(row -> tables.snapshots().hideOrDelete(row, nowMs));
            return found;
        }
    }

    /**
     * Performs one deletion step, on the oldest layer first because fewer rows have to move then.
     * The result is whether there was any work.
     */
    private record DeletionStepTransaction(int volume) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            SnapshotRow row =
                    tables.snapshots().of(volume).stream()
                            .filter(SnapshotRow::deleting)
                            .findFirst()
                            .orElse(null);
            if (row != null) {
                boolean _ = tables.snapshots().deleteStep(volume, row.number(), ROWS_MAX);
            }
            return row != null;
        }
    }

    public SnapshotDeletions(ServiceContext context, SnapshotMaker maker) {
        this.maker = maker;
        this.context = context;
        this.log = context.log();
        this.job = new SteppedJob(log, context.executor());
        log.read(tables -> tables.snapshots().all()).stream()
                .filter(SnapshotRow::deleting)
                .map(SnapshotRow::volume)
                .distinct()
                .forEach(volumes::add);
    }

    /**
     * Removes a snapshot. The future completes when the removal is durable, and the space is
     * reclaimed later. Its result is empty if the snapshot was already gone.
     */
    public CompletableFuture<Optional<SnapshotRow>> delete(int volume, int number) {
        // Hold back layouts, because no writer may use a chunk in its old epoch while a power cut
        // could still bring the snapshot back.
        var deleted =
                maker.submitHeld(
                        volume,
                        new DeleteSnapshotTransaction(
                                volume, number, context.clock().wallNs() / 1_000_000));
        enqueue(volume);
        return deleted;
    }

    /** Deletes a hidden snapshot that no backup needs any more. */
    public void release(SnapshotRow row) {
        var _ =
                maker.submitHeld(
                        row.volume(),
                        tables -> {
                            tables.snapshots().beginDeletion(row, 0);
                            return true;
                        });
        enqueue(row.volume());
    }

    private void enqueue(int volume) {
        if (!volumes.contains(volume)) {
            volumes.add(volume);
        }
    }

    /** Called ten times a second. */
    public void tick() {
        Integer volume = job.isStepping() ? null : volumes.poll();
        if (volume == null) {
            return;
        }
        if (log.read(tables -> tables.snapshots().of(volume)).stream()
                .anyMatch(SnapshotRow::deleting)) {
            enqueue(volume);
            job.step(new DeletionStepTransaction(volume), _ -> {});
        }
    }
}
