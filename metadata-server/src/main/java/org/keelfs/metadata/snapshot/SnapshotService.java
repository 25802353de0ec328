package org.keelfs.metadata.snapshot;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.users.Accounts;
import org.keelfs.metadata.users.MirrorRows;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.ScheduleRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/**
 * Serves the requests that create, list, delete and schedule snapshots. It checks the caller's
 * permissions, and leaves the work to {@link SnapshotMaker}, {@link SnapshotDeletions} and {@link
 * SnapshotScheduler}. Confined to the service's executor.
 *
 * @param readers runs the scans of snapshot layers
 */
public record SnapshotService(
        ServiceContext context,
        SnapshotMaker maker,
        SnapshotDeletions deletions,
        SnapshotScheduler scheduler,
        Executor readers) {

    /** The most mounts that a warning lists. */
    private static final int NAMED_MAX = 3;

    /** Registers the requests that this service handles. */
    public void addTo(RpcRoutes routes) {
        CallReplies.route(routes, Rpcs.SNAPSHOT, this::change);
        CallReplies.route(routes, Rpcs.LIST_SNAPSHOTS, this::list);
    }

    /**
     * Returns the volume with this name. Throws ENOENT if it does not exist, or if the caller has
     * no permissions in it.
     *
     * @param caller the caller's identity, or null for an administrator
     */
    public static VolumeRow visible(Tables tables, @Nullable PeerIdentity caller, String name) {
        return tables.volumes().stream()
                .filter(
                        row ->
                                row.name().equals(name)
                                        && (caller == null
                                                || new Accounts(tables).visible(caller, row)
                                                        != null))
                .findAny()
                .orElseThrow(
                        () -> new FsException(Errno.ENOENT, "there is no volume '" + name + "'"));
    }

    /**
     * Like {@link #visible}, but also throws EPERM unless the caller may manage the volume's
     * snapshots.
     */
    static VolumeRow managed(Tables tables, PeerIdentity caller, String name) {
        VolumeRow volume = visible(tables, caller, name);
        FsException.require(
                new Accounts(tables).mayManage(caller, volume),
                Errno.EPERM,
                "this needs the role root, or the owner of a private volume");
        return volume;
    }

    private CompletableFuture<SnapshotReply> change(RpcRequest rpc, SnapshotRequest request) {
        PeerIdentity caller = rpc.peer().identity();
        VolumeRow volume =
                context.log()
                        .read(
                                tables -> {
                                    VolumeRow found = managed(tables, caller, request.getVolume());
                                    MirrorRows.requireAllowed(
                                            tables, found.id(), caller.account(), request);
                                    return found;
                                });
        return switch (request.getActionCase()) {
            case CREATE ->
                    maker.create(
                                    volume.id(),
                                    request.getCreate().getName(),
                                    request.getCreate().getCall().toByteArray(),
                                    false)
                            .thenApply(SnapshotService::reply);
            case DELETE ->
                    deletions
                            .delete(volume.id(), request.getDelete().getNumber())
                            .thenApply(_ -> SnapshotReply.getDefaultInstance());
            case SCHEDULE ->
                    scheduler
                            .set(
                                    volume.id(),
                                    request.getSchedule().getOff()
                                            ? null
                                            : request.getSchedule().getKeep())
                            .thenApply(SnapshotService::scheduleReply);
            case ACTION_NOT_SET -> throw new FsException(Errno.EINVAL, "the request has no action");
        };
    }

    private static SnapshotReply reply(SnapshotMaker.MadeSnapshot made) {
        String mounts = String.join(", ", made.unsynced().stream().limit(NAMED_MAX).toList());
        return SnapshotReply.newBuilder()
                .setSnapshot(encode(made.row()))
                .setMessage(
                        mounts.isEmpty()
                                ? ""
                                : "the new snapshot lacks changes that were not stored in time, of "
                                        + mounts)
                .build();
    }

    private static SnapshotReply scheduleReply(int expired) {
        return SnapshotReply.newBuilder()
                .setMessage(
                        expired == 0
                                ? ""
                                : "after its next snapshot, this schedule deletes at least "
                                        + Plural.of(expired, "older one"))
                .build();
    }

    private static SnapshotValue.Builder encode(SnapshotRow row) {
        return SnapshotValue.newBuilder()
                .setNumber(row.number())
                .setName(row.name())
                .setCreatedMs(row.createdMs())
                .setDeleting(row.deleting())
                .setScheduled(row.scheduled());
    }

    /** Lists snapshots. The reply waits for a log sync, so that it reveals only durable state. */
    private CompletableFuture<ListSnapshotsReply> list(
            RpcRequest rpc, ListSnapshotsRequest request) {
        MetadataLog log = context.log();
        // The dashboard asks as an administrator without a certificate.
        PeerIdentity caller = rpc.role() == Role.ADMIN ? null : rpc.peer().identity();
        if (request.getSummaries()) {
            FsException.require(
                    caller == null, Errno.EPERM, "only an administrator sees all volumes");
            return log.syncRead()
                    .thenApplyAsync(
                            _ ->
                                    ListSnapshotsReply.newBuilder()
                                            .addAllSummaries(
                                                    log.readCommitted(SnapshotSummaries::all))
                                            .build(),
                            readers);
        }
        VolumeRow volume = log.read(tables -> visible(tables, caller, request.getVolume()));
        boolean manages =
                caller == null
                        || log.read(tables -> new Accounts(tables).mayManage(caller, volume));
        var reply = ListSnapshotsReply.newBuilder().setMayManage(manages);
        if (manages
                && log.read(tables -> tables.snapshots().schedule(volume.id()))
                        instanceof ScheduleRow schedule) {
            reply.setSchedule(SnapshotSummaries.encode(volume, schedule));
        }
        List<SnapshotRow> rows =
                log.read(tables -> tables.snapshots().of(volume.id())).stream()
                        .filter(row -> !row.isHidden())
                        .toList();
        return log.syncRead()
                .thenApplyAsync(
                        _ -> {
                            for (SnapshotRow row : rows) {
                                boolean counts =
                                        manages && request.getSpace() && !rpc.isCancelled();
                                reply.addSnapshots(
                                        encode(row)
                                                .setHeldBytes(
                                                        counts
                                                                ? log.readCommitted(
                                                                        tables ->
                                                                                tables.snapshots()
                                                                                        .heldBytes(
                                                                                                row))
                                                                : 0));
                            }
                            return reply.build();
                        },
                        readers);
    }
}
