package org.keelfs.metadata.restore;

import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.SteppedJob;
import org.keelfs.metadata.snapshot.SnapshotDeletions;
import org.keelfs.metadata.snapshot.SnapshotMaker;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Restores;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.keelfs.wire.proto.BackupProto.BackupHold.State;
import org.keelfs.wire.proto.BackupProto.BackupHoldReply;
import org.keelfs.wire.proto.BackupProto.BackupHoldRequest;
import org.keelfs.wire.proto.BackupProto.BackupState;
import org.keelfs.wire.proto.BackupProto.BackupStatus;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and releases the holds of backups (docs/design/backups.md). A metadata backup refers to
 * chunks that may later be changed or deleted, so a hold preserves them with a hidden snapshot of
 * every volume. Holds are released when they are too old or too many, or when space runs short. The
 * state is in the tables, from which the next leader continues. Confined to the service's executor.
 */
public final class BackupHolds {
    private static final Logger LOG = LoggerFactory.getLogger(BackupHolds.class);

    /**
     * Maximum number of holds, including those whose release waits for nodes. A log mark has space
     * for twice as many.
     */
    private static final int HOLDS_MAX = 32;

    private static final long LOOK_NS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Time allowed for the space of one released hold to be freed, before the next is released. */
    private static final long SPACE_PAUSE_NS = TimeUnit.MINUTES.toNanos(1);

    /**
     * How long a failed backup is reported. A failing timer retries much earlier, and the failure
     * of a removed host must not be shown forever.
     */
    private static final long FAILURE_SHOWN_MS = TimeUnit.DAYS.toMillis(2);

    /**
     * @param count how many of the newest backups are held
     * @param alertAfterMs age at which a nightly backup is overdue, or 0 for never
     * @param releaseAfterMs how long space must be short before a hold is released for it
     */
    public record Policy(int count, long alertAfterMs, long releaseAfterMs) {}

    private final ServiceContext context;
    private final MetadataLog log;
    private final Policy policy;
    private final SnapshotMaker maker;
    private final SnapshotDeletions deletions;
    private final LogMarks marks;
    private final Epochs epochs;
    private final HeldSpace space;
    private long lookedNs;
    private long releasedNs;

    /** The last time at which space was plentiful, or nothing was held. */
    private long plentifulNs;

    /** The last time at which the cluster was not full, or nothing was held. */
    private long notFullNs;

    private final SteppedJob renewal;
    private @Nullable RenewTombstonesTransaction nextRenewal;

    /** The state at the last search for snapshots without a hold. */
    private BackupState swept = BackupState.getDefaultInstance();

    public BackupHolds(
            ServiceContext context,
            Policy policy,
            SnapshotMaker maker,
            SnapshotDeletions deletions,
            LogMarks marks,
            Epochs epochs,
            HeldSpace space) {
        this.context = context;
        this.log = context.log();
        this.policy = policy;
        this.maker = maker;
        this.deletions = deletions;
        this.marks = marks;
        this.epochs = epochs;
        this.space = space;
        this.renewal = new SteppedJob(log, context.executor());
        this.lookedNs = context.clock().nanoTime();
        this.releasedNs = lookedNs - SPACE_PAUSE_NS;
        this.plentifulNs = lookedNs;
        this.notFullNs = lookedNs;
    }

    /** Adds the call that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(
                Rpcs.BACKUP_HOLD,
                (rpc, request) -> CallReplies.send(rpc, change(rpc.callerName(), request)));
    }

    private long nowMs() {
        return context.clock().wallNs() / 1_000_000;
    }

    /**
     * Creates a hold.
     *
     * @param waits see {@link SnapshotMaker#createAll}
     * @param checkpoint runs in the task that submits the hold's record, and receives the future of
     *     its sync. It copies the database once that sync completes, before the executor runs
     *     another task
     * @throws FsException with the reason why this backup gets no hold
     * @throws RpcException BUSY if it may get one soon
     */
    public CompletableFuture<BackupHold> create(
            boolean waits, UnaryOperator<CompletableFuture<BackupHold>> checkpoint) {
        FsException.require(policy.count() > 0, Errno.EPERM, "the setting backup-holds is 0");
        FsException.require(
                !log.read(Restores::isPending), Errno.EPERM, "a restore is not accepted yet");

        FsException.require(
                log.read(Holds::state).getHoldsCount() < HOLDS_MAX,
                Errno.EPERM,
                "most storage nodes are down");
        FsException.require(
                pressure() != HeldSpace.Pressure.FULL,
                Errno.ENOSPC,
                "the cluster is too full to hold its chunks");
        return maker.createAll(
                waits,
                yielded ->
                        checkpoint.apply(
                                log.submitSynced(
                                        new CreateHoldTransaction(
                                                epochs.draw(), yielded, nowMs()))));
    }

    private HeldSpace.Pressure pressure() {
        return marks.hasHeardAll() ? space.pressure() : HeldSpace.Pressure.NONE;
    }

    private CompletableFuture<BackupHoldReply> change(String caller, BackupHoldRequest request) {
        BackupState state = log.read(Holds::state);
        BackupHold.Builder backup = request.getConfirm().toBuilder();
        if (backup.getId() != 0 && Holds.denies(Holds.list(state), backup.getId())) {
            backup.setInexact("its hold was released before the file was stored");
        }
        if (request.hasRelease() && log.read(Restores::isPending)) {
            throw new RpcException(RpcStatus.REFUSED, "a restore is not accepted yet");
        }
        HoldStep step =
                switch (request.getActionCase()) {
                    case CONFIRM ->
                            new HoldStep.Confirm(backup.build(), caller, request.getNightly());
                    case FAIL -> new HoldStep.Fail(request.getFail(), caller, nowMs());
                    case RELEASE ->
                            new HoldStep.BeginRelease(Holds.list(state).getIdsList(), false);
                    case ACTION_NOT_SET ->
                            throw new RpcException(RpcStatus.REFUSED, "the request has no action");
                };
        return log.submitSynced(step)
                .thenApply(
                        _ -> BackupHoldReply.newBuilder().setInexact(backup.getInexact()).build());
    }

    /** Called ten times a second. */
    public void tick() {
        renewTombstones();
        long nowNs = context.clock().nanoTime();
        if (nowNs - lookedNs < LOOK_NS || !marks.hasHeardMost()) {
            return;
        }
        lookedNs = nowNs;
        BackupState state = log.read(Holds::state);
        if (state.getHoldsCount() > 0 && !log.read(Restores::isPending)) {
            release(Holds.expired(state, policy.count(), nowMs()), false);
            release(forSpace(state, nowNs), true);
            List<NodeId> staying = log.read(RenewTombstonesTransaction::staying);
            if (nextRenewal == null && RenewTombstonesTransaction.isDue(state, staying)) {
                nextRenewal = new RenewTombstonesTransaction(0, staying, epochs.last());
            }
        } else {
            plentifulNs = nowNs;
            notFullNs = nowNs;
        }
        List<Long> denied =
                Holds.ids(state, State.RELEASING).stream().filter(marks::doMostDeny).toList();
        if (!denied.isEmpty()) {
            var _ = log.submit(new HoldStep.EndRelease(denied));
        }
        sweep();
    }

    private void renewTombstones() {
        if (nextRenewal instanceof RenewTombstonesTransaction step && !renewal.isStepping()) {
            renewal.step(
                    step,
                    next ->
                            nextRenewal =
                                    next == 0
                                            ? null
                                            : new RenewTombstonesTransaction(
                                                    next, step.staying(), epochs.last()));
        }
    }

    /**
     * The holds to release for lack of space. A release cannot be undone, so the shortage must have
     * lasted: another program may fill a disk for a moment. The older backups go first, because
     * their space may be enough.
     */
    private List<Long> forSpace(BackupState state, long nowNs) {
        HeldSpace.Pressure pressure = pressure();
        plentifulNs = pressure == HeldSpace.Pressure.NONE ? nowNs : plentifulNs;
        notFullNs = pressure == HeldSpace.Pressure.FULL ? notFullNs : nowNs;
        long waitNs = TimeUnit.MILLISECONDS.toNanos(policy.releaseAfterMs());
        if (nowNs - plentifulNs <= waitNs || nowNs - releasedNs < SPACE_PAUSE_NS) {
            return List.of();
        }
        boolean staysFull = nowNs - notFullNs > waitNs;
        List<Long> confirmed = Holds.ids(state, State.CONFIRMED);
        if (confirmed.size() > 1) {
            return confirmed.subList(0, staysFull ? confirmed.size() - 1 : 1);
        }
        long countSinceNs = Math.max(notFullNs + waitNs, releasedNs + SPACE_PAUSE_NS);
        return staysFull && space.isWorthReleasing(countSinceNs)
                ? Holds.list(state).getIdsList()
                : List.of();
    }

    private void release(List<Long> holds, boolean forSpace) {
        if (!holds.isEmpty()) {
            LOG.info(
                    "Releasing the chunks of {}{}",
                    Plural.of(holds.size(), "backup"),
                    forSpace ? " for lack of space" : "");
            releasedNs = context.clock().nanoTime();
            var _ = log.submit(new HoldStep.BeginRelease(holds, forSpace));
        }
    }

    /**
     * Deletes the snapshots that no hold needs. Those of a pending restore are kept even without
     * their hold, because they protect the chunks of later backups.
     */
    private void sweep() {
        BackupState state = log.read(Holds::state);
        Set<Long> needed = new TreeSet<>(List.of(state.getRestore().getHold()));
        state.getHoldsList().forEach(hold -> needed.add(hold.getId()));
        if (!state.equals(swept)) {
            swept = state;
            log.read(tables -> tables.snapshots().all()).stream()
                    .filter(row -> row.isHeld() && Collections.disjoint(row.holds(), needed))
                    .forEach(deletions::release);
        }
    }

    /** The part of the status about backups. */
    public BackupStatus status() {
        BackupState state = log.read(Holds::state);
        var status =
                BackupStatus.newBuilder()
                        .setHolds(Holds.ids(state, State.CONFIRMED).size())
                        .setHeldBytes(state.getHoldsCount() == 0 ? 0 : space.heldBytes())
                        .setReleasedForSpace(state.getReleasedForSpace());
        if (state.hasLast()) {
            long ageMs = Math.max(0, nowMs() - state.getLast().getCreatedMs());
            status.setAgeMs(ageMs)
                    .setOverdue(
                            state.getNightly()
                                    && policy.alertAfterMs() > 0
                                    && ageMs > policy.alertAfterMs())
                    .setInexact(policy.count() > 0 ? state.getLast().getInexact() : "");
        }
        if (!state.getFailure().isEmpty() && nowMs() - state.getFailedMs() < FAILURE_SHOWN_MS) {
            status.setFailure(state.getFailedBy() + " has failed: " + state.getFailure());
        }
        if (state.hasRestore()) {
            status.setRestore(state.getRestore());
        }
        return status.build();
    }
}
