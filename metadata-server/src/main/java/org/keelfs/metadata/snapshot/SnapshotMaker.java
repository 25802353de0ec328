package org.keelfs.metadata.snapshot;

import com.google.protobuf.MessageLite;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;
import org.keelfs.wire.proto.SnapshotProto.SyncMountRequest;
import org.keelfs.wire.proto.SnapshotProto.YieldRequest;

/**
 * Creates a consistent snapshot of a volume while mounts keep writing to it. There are three steps:
 * the mounts sync, the writers yield their epochs while the server holds back new layouts, and a
 * single log record creates the snapshot. It waits for no recall and evicts no mount, but an
 * unresponsive mount is suspended. Confined to the service's executor.
 */
public final class SnapshotMaker {
    /**
     * Timeout of a sync request. A mount replies sooner than this, even if it has not stored
     * everything.
     */
    private static final long SYNC_TIMEOUT_MS = 10_000;

    /** How long all writes to the volume may be stalled by a mount that stops responding. */
    private static final long YIELD_TIMEOUT_MS = 2_000;

    private final ServiceContext context;
    private final MetadataLog log;
    private final Sessions sessions;
    private final LeaseTable leases;
    private final LeaseDriver recalls;
    private final Layouts layouts;

    /** The futures of the snapshots in progress, by volume. */
    private final Map<Integer, CompletableFuture<?>> making = new HashMap<>();

    private boolean isMakingAll;
    private final DeviceFences devices;

    /** For each suspendable session that failed to reply, the time at which it was asked. */
    private final Map<Session, Long> unansweredNs = new HashMap<>();

    /**
     * A new snapshot.
     *
     * @param unsynced mounts that could not store all of their changes before it
     */
    public record MadeSnapshot(SnapshotRow row, List<String> unsynced) {}

    /**
     * Allocates the snapshot's number in a record of its own. Otherwise a number could be reused
     * after a mount or a failed leader had revealed it for a snapshot that never became durable.
     */
    private record DrawNumberTransaction(int volume, Set<Integer> avoided)
            implements Transaction<Integer> {
        @Override
        public Integer apply(Tables tables) {
            int number = tables.snapshots().drawNumbers(volume, 1, avoided);
            FsException.require(
                    number <= SnapshotRow.numberMax(tables),
                    Errno.ENOSPC,
                    "the volume has used all numbers of snapshots");
            return number;
        }
    }

    /**
     * @param sessions the open sessions, including those from earlier leader terms
     */
    public SnapshotMaker(
            ServiceContext context,
            Sessions sessions,
            LeaseDriver leases,
            Layouts layouts,
            DeviceFences devices) {
        this.devices = devices;
        this.context = context;
        this.log = context.log();
        this.sessions = sessions;
        this.leases = leases.table();
        this.recalls = leases;
        this.layouts = layouts;
        sessions.all().stream()
                .filter(session -> session.privileges().role() != VolumeRole.READER)
                .forEach(session -> layouts.table().onRecovered(session.id()));
    }

    /**
     * Creates a snapshot. Completes on the executor when the snapshot is durable.
     *
     * @param name the snapshot's name, or empty for the time in UTC
     * @param call identifies a retried request: if it is not empty and a snapshot has the same
     *     value, that snapshot is returned
     * @throws RpcException BUSY while mounts reclaim their leases, or another snapshot is being
     *     created
     * @throws FsException for a bad name. The future fails with EBUSY if a writing client is
     *     unresponsive and cannot be suspended, and with BUSY until it is suspended
     */
    public CompletableFuture<MadeSnapshot> create(
            int volume, String name, byte[] call, boolean scheduled) {
        requireTurn(making.containsKey(volume));
        for (SnapshotRow row : log.read(tables -> tables.snapshots().of(volume))) {
            if (call.length > 0 && Arrays.equals(call, row.call())) {
                return log.syncRead()
                        .thenApplyAsync(_ -> new MadeSnapshot(row, List.of()), context.executor());
            }
        }
        var _ = log.read(tables -> CreateSnapshotTransaction.check(tables, volume, name));
        requireAllResponsive(session -> session.volume() == volume);
        List<String> unsynced = new ArrayList<>();
        var made =
                forEachWriter(volume, session -> sync(session, unsynced))
                        .thenComposeAsync(
                                _ ->
                                        log.submitSynced(
                                                new DrawNumberTransaction(
                                                        volume, slotsInUse(volume))),
                                context.executor())
                        .thenComposeAsync(
                                number ->
                                        record(
                                                volume,
                                                nowMs ->
                                                        new SnapshotRow(
                                                                volume, number, name, nowMs, false,
                                                                scheduled, call)),
                                context.executor())
                        .thenApplyAsync(
                                row ->
                                        new MadeSnapshot(
                                                row,
                                                Stream.concat(
                                                                unsynced.stream(),
                                                                suspended(volume)
                                                                        .filter(
                                                                                each ->
                                                                                        leases
                                                                                                .withholdsChanges(
                                                                                                        each
                                                                                                                .id()))
                                                                        .map(Session::description))
                                                        .toList()),
                                context.executor())
                        .whenCompleteAsync((_, _) -> making.remove(volume), context.executor());
        making.put(volume, made);
        return made;
    }

    /**
     * Returns the slots under which a mount may have cached something, once slots are reused.
     * Recalls the leases in deleted snapshots, so that their slots become free.
     */
    private Set<Integer> slotsInUse(int volume) {
        if (log.read(tables -> tables.snapshots().lastNumber(volume)) < InodeId.SLOT_MAX) {
            return Set.of();
        }
        Set<Integer> visible =
                log.read(tables -> tables.snapshots().of(volume)).stream()
                        .filter(SnapshotRow::isVisible)
                        .map(row -> InodeId.slotOf(row.number()))
                        .collect(Collectors.toSet());
        Set<Integer> used = new HashSet<>(visible);
        for (Session session : List.copyOf(sessions.all())) {
            if (session.volume() == volume) {
                recalls.recall(
                                session.id(),
                                inode -> inode.isInSnapshot() && !visible.contains(inode.slot()))
                        .forEach(inode -> used.add(inode.slot()));
            }
        }
        if (used.size() > InodeId.SLOT_MAX / 2) {
            throw new RpcException(
                    RpcStatus.BUSY, "mounts have yet to return their leases in deleted snapshots");
        }
        return used;
    }

    /**
     * Makes the mounts of a volume store their changes, as the first step of {@link #create} does.
     * Fails with BUSY until all have. A command that does not respond holds nothing up, because it
     * has promised nothing yet.
     */
    public CompletableFuture<?> storeChanges(int volume) {
        requireReclaimed();
        requireAllResponsive(session -> session.volume() == volume);
        List<String> unsynced = new ArrayList<>();
        return forEachWriter(
                        volume,
                        session ->
                                leases.isResumable(session.id())
                                        ? sync(session, unsynced)
                                        : sync(session, unsynced).handle((_, _) -> true))
                .thenRunAsync(
                        () -> {
                            if (!unsynced.isEmpty()) {
                                throw new RpcException(
                                        RpcStatus.BUSY,
                                        unsynced.getFirst() + " has not stored all its changes");
                            }
                        },
                        context.executor());
    }

    private void requireReclaimed() {
        if (leases.isGrace()) {
            throw new RpcException(RpcStatus.BUSY, "mounts have yet to reclaim their leases");
        }
    }

    private void requireTurn(boolean isTaken) {
        requireReclaimed();
        if (isMakingAll || isTaken) {
            throw new RpcException(RpcStatus.BUSY, "another snapshot is being made");
        }
    }

    private void requireAllResponsive(Predicate<Session> matters) {
        unansweredNs
                .entrySet()
                .removeIf(asked -> !awaitsSuspension(asked.getKey(), asked.getValue()));
        for (Session unresponsive : unansweredNs.keySet()) {
            if (matters.test(unresponsive)) {
                throw suspensionPending(unresponsive);
            }
        }
    }

    /**
     * Runs the steps of {@link #create} for all volumes at once. A writer that does not yield can
     * change only its open chunks, until they are sealed.
     *
     * @param waits whether such a writer fails this attempt, as in {@link #create}
     * @param record receives the volumes whose writers have all yielded. It adds the snapshots, and
     *     completes when they are durable
     */
    public <T> CompletableFuture<T> createAll(
            boolean waits, Function<Set<Integer>, CompletableFuture<T>> record) {
        requireTurn(false);
        requireAllResponsive(_ -> waits);
        isMakingAll = true;
        Map<Integer, List<SessionId>> held = new TreeMap<>();
        return CompletableFuture.allOf(making.values().toArray(CompletableFuture<?>[]::new))
                .handle((_, _) -> true)
                .thenComposeAsync(
                        _ ->
                                forEachVolume(
                                        waits,
                                        volume ->
                                                forEachWriter(
                                                        volume,
                                                        session ->
                                                                sync(session, new ArrayList<>()))),
                        context.executor())
                .thenComposeAsync(
                        _ ->
                                forEachVolume(
                                        waits,
                                        volume ->
                                                stopWriters(
                                                        volume,
                                                        held.computeIfAbsent(
                                                                volume, _ -> new ArrayList<>()))),
                        context.executor())
                .thenComposeAsync(record, context.executor())
                .whenCompleteAsync(
                        (_, failure) -> {
                            isMakingAll = false;
                            held.forEach((volume, yielded) -> release(volume, yielded, failure));
                        },
                        context.executor());
    }

    /** Completes when all steps have ended, with the volumes whose step has succeeded. */
    private CompletableFuture<Set<Integer>> forEachVolume(
            boolean waits, IntFunction<CompletableFuture<?>> step) {
        Set<Integer> done = new TreeSet<>();
        List<CompletableFuture<Boolean>> steps = new ArrayList<>();
        for (VolumeRow volume : log.read(Tables::volumes)) {
            steps.add(
                    step.apply(volume.id())
                            .handleAsync(
                                    (_, failure) -> {
                                        if (waits && failure != null) {
                                            throw new CompletionException(Futures.cause(failure));
                                        }
                                        return failure == null && done.add(volume.id());
                                    },
                                    context.executor()));
        }
        return Futures.all(steps).thenApply(_ -> done);
    }

    private CompletableFuture<?> sync(Session session, List<String> unsynced) {
        return ask(
                session,
                Rpcs.SYNC_MOUNT,
                SyncMountRequest.getDefaultInstance(),
                SYNC_TIMEOUT_MS,
                reply -> {
                    if (reply.decode(SyncMountReply.parser()).getIncomplete()) {
                        unsynced.add(session.description());
                    }
                });
    }

    private Stream<Session> suspended(int volume) {
        return sessions.all().stream()
                .filter(
                        session ->
                                session.volume() == volume
                                        && session.privileges().role() != VolumeRole.READER
                                        && leases.isSuspended(session.id()));
    }

    /**
     * Whether a session has been unresponsive since this time, and will be suspended when its lease
     * term expires.
     */
    private boolean awaitsSuspension(Session session, long askedNs) {
        long nowNs = context.clock().nanoTime();
        return leases.isResumable(session.id())
                && layouts.table().mayWrite(session.id())
                && leases.unresponsiveNs(session.id(), nowNs) >= nowNs - askedNs;
    }

    /**
     * Returns the BUSY error that makes the caller retry. No layouts are held back until it does.
     */
    private static RpcException suspensionPending(Session unresponsive) {
        return new RpcException(
                RpcStatus.BUSY,
                unresponsive.description()
                        + " is unreachable, and its leases have not run out yet");
    }

    /**
     * Stops the writers and records the snapshot. Layouts stay held back until the outcome of the
     * record is known.
     */
    private CompletableFuture<SnapshotRow> record(int volume, LongFunction<SnapshotRow> rowAt) {
        List<SessionId> yielded = new ArrayList<>();
        return stopWriters(volume, yielded)
                .thenComposeAsync(
                        _ ->
                                log.submitSynced(
                                        new CreateSnapshotTransaction(
                                                rowAt.apply(context.clock().wallNs() / 1_000_000))),
                        context.executor())
                .whenCompleteAsync(
                        (_, failure) -> release(volume, yielded, failure), context.executor());
    }

    /** Holds back the layouts of a volume until {@link #release}, and makes its writers yield. */
    private CompletableFuture<Void> stopWriters(int volume, List<SessionId> yielded) {
        layouts.table().hold(volume);
        long suspendedAt =
                suspended(volume)
                        .mapToLong(session -> leases.suspendedAt(session.id()))
                        .max()
                        .orElse(0);
        return forEachWriter(
                        volume,
                        session ->
                                ask(
                                        session,
                                        Rpcs.YIELD,
                                        YieldRequest.getDefaultInstance(),
                                        YIELD_TIMEOUT_MS,
                                        _ -> yielded.add(session.id())))
                .thenComposeAsync(_ -> devices.fence(volume, suspendedAt), context.executor());
    }

    private void release(int volume, List<SessionId> yielded, @Nullable Throwable failure) {
        if (failure == null) {
            layouts.onSnapshot(volume);
        }
        layouts.release(volume, yielded);
    }

    /** Submits a record, and holds back the layouts of a volume until the record is durable. */
    <T> CompletableFuture<T> submitHeld(int volume, Transaction<T> command) {
        layouts.table().hold(volume);
        return log.submitSynced(command)
                .whenCompleteAsync(
                        (_, _) -> layouts.release(volume, List.of()), context.executor());
    }

    /**
     * Runs a step for each session that may write to the volume, and completes when all steps have
     * finished.
     */
    private CompletableFuture<Void> forEachWriter(
            int volume, Function<Session, CompletableFuture<?>> step) {
        return CompletableFuture.allOf(
                sessions.all().stream()
                        .filter(
                                session ->
                                        session.volume() == volume
                                                && layouts.table().mayWrite(session.id()))
                        .toList()
                        .stream()
                        .map(step)
                        .toArray(CompletableFuture<?>[]::new));
    }

    /**
     * Sends a request to a session's mount. A missing reply is an error, unless the session has
     * ended in the meantime.
     */
    private CompletableFuture<?> ask(
            Session session,
            Rpc<?, ?> method,
            MessageLite request,
            long timeoutMs,
            Consumer<RpcReply> onAnswer) {
        long askedNs = context.clock().nanoTime();
        if (leases.isResumable(session.id())) {
            leases.onWanted(session.id(), askedNs);
        }
        RpcPeer peer = session.peer();
        String mount = session.description();
        CompletableFuture<RpcReply> call =
                peer == null
                        ? CompletableFuture.failedFuture(
                                new RpcException(RpcStatus.UNREACHABLE, "no connection"))
                        : peer.call(method, request, List.of(), timeoutMs);
        return call.handleAsync(
                (reply, _) -> {
                    if (reply == null) {
                        if (leases.isSuspended(session.id())
                                || awaitsSuspension(session, askedNs)) {
                            unansweredNs.put(session, askedNs);
                            throw suspensionPending(session);
                        }
                        FsException.require(
                                !leases.isOpen(session.id()),
                                Errno.EBUSY,
                                "no snapshot was made: "
                                        + mount
                                        + " may write, and does not respond. The session of a dead mount ends after some minutes");
                        return false;
                    }
                    try {
                        onAnswer.accept(reply);
                        return true;
                    } finally {
                        reply.release();
                    }
                },
                context.executor());
    }
}
