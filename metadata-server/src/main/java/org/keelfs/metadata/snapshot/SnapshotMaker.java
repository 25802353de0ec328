package org.keelfs.metadata.snapshot;

import com.google.protobuf.MessageLite;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.layout.Epochs;
import org.keelfs.lease.LeaseTable;
import org.keelfs.metadata.gc.Fencer;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.SessionId;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;
import org.keelfs.wire.proto.SnapshotProto.SyncMountRequest;
import org.keelfs.wire.proto.SnapshotProto.YieldRequest;

/**
 * Makes snapshots in three steps: mounts sync, writers yield while layouts are held back, and one
 * record makes the snapshot. No lease is recalled, and no mount is evicted. A silent mount is
 * suspended. Confined to the service's executor.
 */
public final class SnapshotMaker {
    /** A mount answers a sync earlier, also if it has not stored everything. */
    private static final long SYNC_TIMEOUT_MS = 10_000;

    /** All writes of the volume may wait this long for a mount that falls silent. */
    private static final long YIELD_TIMEOUT_MS = 2_000;

    private final ServiceContext context;
    private final MetadataLog log;
    private final Sessions sessions;
    private final LeaseTable leases;
    private final Layouts layouts;
    private final Set<Integer> making = new HashSet<>();
    private final DeviceFences devices;

    /** When sessions were asked in vain that can be suspended. */
    private final Map<Session, Long> unansweredNs = new HashMap<>();

    /**
     * A new snapshot.
     *
     * @param unsynced mounts that could not store all of their changes before it
     */
    public record MadeSnapshot(SnapshotRow row, List<String> unsynced) {}

    /**
     * A mount or a failed leader may have shown the number of a snapshot that was never durable. So
     * it is drawn first.
     */
    private record DrawNumberTransaction(int volume) implements Transaction<Integer> {
        @Override
        public Integer apply(Tables tables) {
            return tables.snapshots().drawNumbers(volume, 1);
        }
    }

    /**
     * @param sessions with those of earlier terms
     */
    public SnapshotMaker(
            ServiceContext context,
            Sessions sessions,
            LeaseTable leases,
            Layouts layouts,
            Epochs epochs,
            Fencer fencer) {
        this.devices = new DeviceFences(context, epochs, fencer);
        this.context = context;
        this.log = context.log();
        this.sessions = sessions;
        this.leases = leases;
        this.layouts = layouts;
        sessions.all().stream()
                .filter(session -> session.rights().role() != VolumeRole.READER)
                .forEach(session -> layouts.table().onRecovered(session.id()));
    }

    /**
     * Makes a snapshot. Completes on the executor when the snapshot is durable.
     *
     * @param name empty: the time in UTC
     * @param call not empty: a snapshot with the same value is the answer
     * @throws RpcException BUSY while mounts reclaim their leases, or another snapshot is being
     *     made
     * @throws FsException for a bad name. The future fails with EBUSY if a writing client is silent
     *     and cannot be suspended, and with BUSY until it is suspended
     */
    public CompletableFuture<MadeSnapshot> create(
            int volume, String name, byte[] call, boolean scheduled) {
        if (leases.isGrace() || making.contains(volume)) {
            throw new RpcException(
                    RpcStatus.BUSY,
                    leases.isGrace()
                            ? "mounts have yet to reclaim their leases"
                            : "another snapshot is being made");
        }
        for (SnapshotRow row : log.read(tables -> tables.snapshots().of(volume))) {
            if (call.length > 0 && Arrays.equals(call, row.call())) {
                return log.syncRead()
                        .thenApplyAsync(_ -> new MadeSnapshot(row, List.of()), context.executor());
            }
        }
        var _ = log.read(tables -> CreateSnapshotTransaction.check(tables, volume, name));
        unansweredNs
                .entrySet()
                .removeIf(asked -> !awaitsSuspension(asked.getKey(), asked.getValue()));
        for (Session silent : unansweredNs.keySet()) {
            if (silent.volume() == volume) {
                throw suspensionPending(silent);
            }
        }
        making.add(volume);
        List<String> unsynced = new ArrayList<>();
        return forEachWriter(volume, session -> sync(session, unsynced))
                .thenComposeAsync(
                        _ -> log.submitSynced(new DrawNumberTransaction(volume)),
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
                                                        suspended(volume).map(Session::description))
                                                .toList()),
                        context.executor())
                .whenCompleteAsync((_, _) -> making.remove(volume), context.executor());
    }

    private CompletableFuture<?> sync(Session session, List<String> unsynced) {
        return ask(
                session,
                RpcMethod.SYNC_MOUNT,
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
                                        && session.rights().role() != VolumeRole.READER
                                        && leases.isSuspended(session.id()));
    }

    /**
     * Whether a session was silent since this time, and will be suspended at the end of its term.
     */
    private boolean awaitsSuspension(Session session, long askedNs) {
        long nowNs = context.clock().nanoTime();
        return leases.isResumable(session.id())
                && layouts.table().mayWrite(session.id())
                && leases.silentNs(session.id(), nowNs) >= nowNs - askedNs;
    }

    /** The caller asks again. No layout is held back meanwhile. */
    private static RpcException suspensionPending(Session silent) {
        return new RpcException(
                RpcStatus.BUSY,
                silent.description() + " is unreachable, and its leases have not run out yet");
    }

    /** Only the outcome of the record ends the hold. */
    private CompletableFuture<SnapshotRow> record(int volume, LongFunction<SnapshotRow> rowAt) {
        layouts.table().hold(volume);
        long suspendedAt =
                suspended(volume)
                        .mapToLong(session -> leases.suspendedAt(session.id()))
                        .max()
                        .orElse(0);
        List<SessionId> yielded = new ArrayList<>();
        return forEachWriter(
                        volume,
                        session ->
                                ask(
                                        session,
                                        RpcMethod.YIELD,
                                        YieldRequest.getDefaultInstance(),
                                        YIELD_TIMEOUT_MS,
                                        _ -> yielded.add(session.id())))
                .thenComposeAsync(_ -> devices.fence(volume, suspendedAt), context.executor())
                .thenComposeAsync(
                        _ ->
                                log.submitSynced(
                                        new CreateSnapshotTransaction(
                                                rowAt.apply(context.clock().wallNs() / 1_000_000))),
                        context.executor())
                .whenCompleteAsync(
                        (_, failure) -> {
                            if (failure == null) {
                                layouts.onSnapshot(volume);
                            }
                            layouts.release(volume, yielded);
                        },
                        context.executor());
    }

    /** Submits a record, and holds back the layouts of a volume until the record is durable. */
    <T> CompletableFuture<T> submitHeld(int volume, Transaction<T> command) {
        layouts.table().hold(volume);
        return log.submitSynced(command)
                .whenCompleteAsync(
                        (_, _) -> layouts.release(volume, List.of()), context.executor());
    }

    /** Completes when all steps have ended. */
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

    /** A session that has ended meanwhile need not answer. */
    private CompletableFuture<?> ask(
            Session session,
            RpcMethod method,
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
                        : peer.call(method, request, timeoutMs);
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
                                        + " may write, and does not answer. The session of a dead mount ends after some minutes");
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
