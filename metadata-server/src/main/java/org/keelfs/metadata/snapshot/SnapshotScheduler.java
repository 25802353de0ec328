package org.keelfs.metadata.snapshot;

import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.audit.AuditLog;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.users.MirrorRows;
import org.keelfs.namespace.Restores;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.ScheduleRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and deletes snapshots according to the {@link SnapshotSchedule} of each volume. Old
 * snapshots are deleted only after a new one has been created, so a failing schedule deletes
 * nothing. The next leader continues from the tables. Confined to the service's executor.
 */
public final class SnapshotScheduler {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotScheduler.class);

    /** The actor's name in the audit log. */
    private static final String WHO = "(schedule)";

    /**
     * Pause after a failure, because each attempt makes all mounts sync and may stall their writes
     * for two seconds.
     */
    private static final long RETRY_NS = TimeUnit.MINUTES.toNanos(1);

    /**
     * Limit on concurrent snapshots. Most volumes are due at the full hour, and an unresponsive
     * mount occupies one slot for ten seconds.
     */
    private static final int RUNNING_MAX = 8;

    /** Limit on a recorded failure message, in characters of at most three bytes each. */
    private static final int FAILURE_CHARS_MAX = 400;

    private final ServiceContext context;
    private final MetadataLog log;
    private final SnapshotMaker maker;
    private final SnapshotDeletions deletions;
    private final AuditLog audit;
    private final BooleanSupplier mayBegin;
    private final Map<Integer, ScheduledVolume> volumes = new HashMap<>();
    private final Set<Integer> running = new HashSet<>();

    /**
     * The cached state of a volume's schedule, so that a tick need not read the tables.
     *
     * @param last the newest snapshot of the schedule, or null
     * @param notBeforeNs the end of the pause after a failure
     */
    private record ScheduledVolume(
            SnapshotSchedule schedule, @Nullable SnapshotRow last, long notBeforeNs) {}

    /**
     * Sets or removes a schedule. The result is the number of snapshots that the new schedule does
     * not keep.
     *
     * @param keep the schedule, or null to remove it
     */
    public record SetScheduleTransaction(int volume, @Nullable String keep)
            implements Transaction<Integer> {
        @Override
        public Integer apply(Tables tables) {
            FsException.require(
                    tables.volume(volume) != null && tables.removedVolumes().get(volume) == null,
                    Errno.ENOENT,
                    "the volume is removed");
            if (keep == null) {
                tables.snapshots().deleteSchedule(volume);
                return 0;
            }
            SnapshotSchedule schedule = SnapshotSchedule.parse(keep);
            schedule.requireAscending();
            List<SnapshotRow> snapshots = tables.snapshots().of(volume);
            schedule.requireCapacity(snapshots);
            tables.snapshots().putSchedule(new ScheduleRow(volume, keep, ""));
            return schedule.expired(snapshots).size();
        }
    }

    /** Records the outcome of an attempt. The result is whether the volume has a schedule. */
    private record ScheduleOutcomeTransaction(int volume, String failure)
            implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            ScheduleRow row = tables.snapshots().schedule(volume);
            if (row != null) {
                tables.snapshots().putSchedule(new ScheduleRow(volume, row.keep(), failure));
            }
            return row != null;
        }
    }

    /**
     * @param mayBegin false while the database may still turn out to be an older copy
     */
    public SnapshotScheduler(
            ServiceContext context,
            SnapshotMaker maker,
            SnapshotDeletions deletions,
            AuditLog audit,
            BooleanSupplier mayBegin) {
        this.context = context;
        this.log = context.log();
        this.maker = maker;
        this.deletions = deletions;
        this.audit = audit;
        this.mayBegin = mayBegin;
        log.read(tables -> tables.snapshots().schedules()).forEach(row -> load(row.volume(), 0));
    }

    private void load(int volume, long pauseNs) {
        ScheduleRow row = log.read(tables -> tables.snapshots().schedule(volume));
        if (row == null) {
            volumes.remove(volume);
            return;
        }
        List<SnapshotRow> own =
                SnapshotSchedule.own(log.read(tables -> tables.snapshots().of(volume)));
        volumes.put(
                volume,
                new ScheduledVolume(
                        SnapshotSchedule.parse(row.keep()),
                        own.isEmpty() ? null : own.getLast(),
                        context.clock().nanoTime() + pauseNs));
    }

    /**
     * Sets a volume's schedule. Completes when the change is durable, with the number of snapshots
     * that the schedule will delete.
     *
     * @param keep the schedule, or null to remove it and keep its snapshots
     */
    public CompletableFuture<Integer> set(int volume, @Nullable String keep) {
        return log.submitSynced(new SetScheduleTransaction(volume, keep))
                .whenCompleteAsync(
                        (_, failure) -> {
                            if (failure == null) {
                                load(volume, 0);
                            }
                        },
                        context.executor());
    }

    /**
     * Starts the snapshots that are due. Called ten times a second. Schedules are paused while a
     * restore is pending, because nothing may be deleted then.
     */
    public void tick() {
        long nowMs = context.clock().wallNs() / 1_000_000;
        long nowNs = context.clock().nanoTime();
        List<Integer> due =
                volumes.entrySet().stream()
                        .filter(
                                each ->
                                        !running.contains(each.getKey())
                                                && nowNs - each.getValue().notBeforeNs() >= 0
                                                && each.getValue()
                                                        .schedule()
                                                        .isDue(each.getValue().last(), nowMs))
                        .filter(each -> !isCopy(each.getKey()))
                        .sorted(
                                Comparator.comparingLong(
                                        each -> each.getValue().notBeforeNs() - nowNs))
                        .map(Map.Entry::getKey)
                        .limit(RUNNING_MAX - running.size())
                        .toList();
        if (!due.isEmpty() && mayBegin.getAsBoolean() && !log.read(Restores::isPending)) {
            due.forEach(
                    volume -> {
                        var _ = begin(volume);
                    });
        }
    }

    /** The live tree of a copy is complete only at the end of a round. */
    private boolean isCopy(int volume) {
        MirrorState mirror = log.read(tables -> MirrorRows.of(tables, volume));
        return MirrorRows.isBeingWritten(mirror) || mirror.getRole() == MirrorRole.MIRROR_REHEARSAL;
    }

    /** Begins a schedule that the promotion of a copy has stored, if there is one. */
    public void loadIfNew(int volume) {
        if (!volumes.containsKey(volume)) {
            load(volume, 0);
        }
    }

    /** Takes the snapshot of a copy if one is due. The result never fails. */
    public CompletableFuture<?> onCopyComplete(int volume) {
        boolean isDue =
                volumes.get(volume) instanceof ScheduledVolume scheduled
                        && scheduled
                                .schedule()
                                .isDue(scheduled.last(), context.clock().wallNs() / 1_000_000);
        return isDue && !running.contains(volume) && !log.read(Restores::isPending)
                ? begin(volume).handle((_, _) -> true)
                : CompletableFuture.completedFuture(true);
    }

    private CompletableFuture<?> begin(int volume) {
        running.add(volume);
        return CompletableFuture.completedFuture(volume)
                .thenCompose(_ -> maker.create(volume, "", new byte[0], true))
                .whenCompleteAsync(
                        (made, failure) -> {
                            running.remove(volume);
                            if (failure == null) {
                                onMade(volume, made);
                            } else if (!(Futures.cause(failure) instanceof RpcException e
                                    && e.status() == RpcStatus.BUSY)) {
                                onFailed(volume, Futures.cause(failure));
                            }
                        },
                        context.executor());
    }

    /**
     * Deletes the expired snapshots. Reloads the schedule first, because it may have changed while
     * the snapshot was being created.
     */
    private void onMade(int volume, SnapshotMaker.MadeSnapshot made) {
        load(volume, 0);
        audit(
                "snapshot-create",
                made.row(),
                made.unsynced().isEmpty()
                        ? ""
                        : " (lacks changes that mounts could not store in time)");
        record(volume, "");
        if (volumes.get(volume) instanceof ScheduledVolume scheduled) {
            for (SnapshotRow old :
                    scheduled
                            .schedule()
                            .expired(log.read(tables -> tables.snapshots().of(volume)))) {
                var _ =
                        deletions
                                .delete(volume, old.number())
                                .thenRunAsync(
                                        () -> audit("snapshot-delete", old, ""),
                                        context.executor());
            }
        }
    }

    private void onFailed(int volume, Throwable failure) {
        load(volume, RETRY_NS);
        if (volumes.containsKey(volume)) {
            String why = Objects.requireNonNullElse(failure.getMessage(), failure.toString());
            LOG.warn("The schedule of volume {} has failed: {}", volume, why);
            record(volume, why.substring(0, Math.min(why.length(), FAILURE_CHARS_MAX)));
        }
    }

    private void record(int volume, String failure) {
        if (log.read(tables -> tables.snapshots().schedule(volume)) instanceof ScheduleRow row
                && !row.failure().equals(failure)) {
            var _ = log.submit(new ScheduleOutcomeTransaction(volume, failure));
        }
    }

    private void audit(String action, SnapshotRow row, String note) {
        if (log.read(tables -> tables.volume(row.volume())) instanceof VolumeRow volume) {
            audit.onEvent(
                    WHO,
                    action,
                    "volume=%s name=%s number=%d%s"
                            .formatted(volume.name(), row.name(), row.number(), note),
                    null);
        }
    }
}
