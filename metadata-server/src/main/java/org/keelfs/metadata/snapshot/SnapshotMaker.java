package org.keelfs.metadata.snapshot;

import com.google.protobuf.MessageLite;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.lease.LeaseTable;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.log.MetadataCommand;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.SessionId;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.SnapshotRow;
import org.keelfs.namespace.Tables;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;
import org.keelfs.wire.proto.SnapshotProto.SyncMountRequest;
import org.keelfs.wire.proto.SnapshotProto.YieldRequest;

/**
 * Makes snapshots in three steps: mounts sync, writers yield while layouts are held back, and one
 * record makes the snapshot. No lease is recalled, and no mount is evicted. Confined to the
 * service's executor.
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
    private record DrawNumberCommand(int volume) implements MetadataCommand<Integer> {
        @Override
        public Integer apply(Tables tables) {
            return tables.snapshots().drawNumbers(volume, 1);
        }
    }

    /**
     * @param sessions with those of earlier terms
     */
    public SnapshotMaker(
            ServiceContext context, Sessions sessions, LeaseTable leases, Layouts layouts) {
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
     * @throws FsException for a bad name. The future fails with EBUSY if a writing mount is silent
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
        var _ = log.read(tables -> CreateSnapshotCommand.check(tables, volume, name));
        making.add(volume);
        List<String> unsynced = new ArrayList<>();
        return forEachWriter(volume, session -> sync(session, unsynced))
                .thenComposeAsync(
                        _ -> log.submitSynced(new DrawNumberCommand(volume)), context.executor())
                .thenComposeAsync(
                        number ->
                                record(
                                        volume,
                                        nowMs ->
                                                new SnapshotRow(
                                                        volume, number, name, nowMs, false,
                                                        scheduled, call)),
                        context.executor())
                .thenApply(row -> new MadeSnapshot(row, unsynced))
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

    /** Only the outcome of the record ends the hold. */
    private CompletableFuture<SnapshotRow> record(int volume, LongFunction<SnapshotRow> rowAt) {
        layouts.table().hold(volume);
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
                .thenComposeAsync(
                        _ ->
                                log.submitSynced(
                                        new CreateSnapshotCommand(
                                                rowAt.apply(context.clock().wallNs() / 1_000_000))),
                        context.executor())
                .whenCompleteAsync((_, _) -> layouts.release(volume, yielded), context.executor());
    }

    /** Submits a record, and holds back the layouts of a volume until the record is durable. */
    <T> CompletableFuture<T> submitHeld(int volume, MetadataCommand<T> command) {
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
