package org.keelfs.metadata.volume;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.heal.ClassMoves;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.placement.ClassPlacement;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.model.DiskClass;
import org.keelfs.report.Units;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.VolumesProto.ClassProgress;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.keelfs.wire.proto.VolumesProto.VolumeSetRequest;

/**
 * Serves {@code volume set}. New chunks get the new number of replicas and the new disk class at
 * once, and the healer adjusts the existing ones. Confined to the service's executor.
 *
 * @param readers runs the search of a dry run
 */
public record VolumeSetService(
        ServiceContext context,
        NodeTable nodes,
        LogMarks marks,
        ClassMoves classMoves,
        Executor readers) {
    /** Registers the request that this service handles. */
    public void addTo(RpcRoutes routes) {
        CallReplies.route(routes, Rpcs.VOLUME_SET, (_, request) -> set(request));
    }

    private CompletableFuture<VolumeChangeReply> set(VolumeSetRequest request) {
        if (!marks.hasHeardAll()) {
            throw new RpcException(RpcStatus.BUSY, "storage nodes have yet to register");
        }
        VolumeRow next = context.log().read(tables -> changed(tables, request));
        if (request.getDryRun()) {
            return classMoves
                    .preview(next, readers)
                    .thenApplyAsync(
                            found -> fitting(found, request.getForce()), context.executor());
        }
        return context.log()
                .submitSynced(
                        tables -> {
                            tables.putVolume(next);
                            if (!next.classes().equals(VolumeClasses.NONE)) {
                                tables.putCounter(Counter.DISK_CLASSES, 1);
                            }
                            return VolumeChangeReply.getDefaultInstance();
                        });
    }

    /** Sums up what a dry run has found, and throws if a class has too little space for it. */
    private VolumeChangeReply fitting(Function<DiskClass, ClassProgress> found, boolean force) {
        var sum = ClassProgress.newBuilder().setCounted(true);
        for (DiskClass each : DiskClass.values()) {
            ClassProgress moving = found.apply(each);
            long room =
                    ClassPlacement.roomBytes(
                            each, nodes.placement().classified(context.clock().nanoTime()));
            FsException.require(
                    moving.getBytes() <= room || force,
                    Errno.ENOSPC,
                    "about %s would move to class %s, which has room for %s: add disks, or --force if many files are sparse"
                            .formatted(Units.bytes(moving.getBytes()), each, Units.bytes(room)));
            sum.setChunks(sum.getChunks() + moving.getChunks())
                    .setBytes(sum.getBytes() + moving.getBytes());
        }
        return VolumeChangeReply.newBuilder().setMisplaced(sum).build();
    }

    /** The row of the volume after the request. Throws if the cluster could not serve it. */
    private VolumeRow changed(Tables tables, VolumeSetRequest request) {
        VolumeRow volume = VolumeRows.named(tables, request.getId(), request.getName());
        boolean setsClass =
                request.hasDiskClass() || request.hasOverflowClass() || request.hasSnapshotClass();
        VolumeRow next = volume.withClasses(classes(volume.classes(), request));
        if (request.getReplicas() != 0 || !setsClass) {
            next = next.withReplicas(request.getReplicas(), tables.nodes());
            checkReplicas(tables, volume, request);
        }
        if (setsClass) {
            MetadataFormat.requireDiskClasses(tables);
        }
        // A class that has lost nodes must not stand in the way of an overflow class.
        VolumeClasses checked =
                next.replicas() > volume.replicas()
                        ? next.classes()
                        : new VolumeClasses(
                                DiskClass.parse(request.getDiskClass()),
                                DiskClass.parse(request.getOverflowClass()),
                                DiskClass.parse(request.getSnapshotClass()));
        nodes.placement().requireClasses(checked, next.replicas(), context.clock().nanoTime());
        return next.replicas() == volume.replicas() ? next : next.resized();
    }

    /**
     * An overflow class that the new main class makes meaningless is dropped, unless the request
     * names it.
     */
    private static VolumeClasses classes(VolumeClasses old, VolumeSetRequest request) {
        DiskClass main =
                request.hasDiskClass() ? DiskClass.parse(request.getDiskClass()) : old.main();
        DiskClass overflow =
                request.hasOverflowClass()
                        ? DiskClass.parse(request.getOverflowClass())
                        : old.overflow();
        if (overflow != DiskClass.NONE && (main == DiskClass.NONE || main == overflow)) {
            FsException.require(
                    !request.hasOverflowClass(),
                    Errno.EINVAL,
                    "--overflow %s needs a volume with another class: see --class"
                            .formatted(overflow));
            overflow = DiskClass.NONE;
        }
        return new VolumeClasses(
                main,
                overflow,
                request.hasSnapshotClass()
                        ? DiskClass.parse(request.getSnapshotClass())
                        : old.snapshots());
    }

    private void checkReplicas(Tables tables, VolumeRow volume, VolumeSetRequest request) {
        int replicas = request.getReplicas();
        FsException.require(
                replicas >= 1 && replicas <= MessageLimits.REPLICAS_MAX,
                Errno.EINVAL,
                "replicas must be 1 to " + MessageLimits.REPLICAS_MAX);

        FsException.require(
                volume.replicas() == replicas || volume.replicas() == request.getOldReplicas(),
                Errno.EBUSY,
                "another command has just changed the number of replicas");

        if (replicas > volume.replicas()) {
            long nowNs = context.clock().nanoTime();
            long usable =
                    nodes.placement().candidates(nowNs).stream()
                            .filter(node -> node.alive() && node.hasCapacity())
                            .count();
            FsException.require(
                    usable >= replicas,
                    Errno.ENOSPC,
                    "%d replicas need %d storage nodes that are up and have free space, and the cluster has %d"
                            .formatted(replicas, replicas, usable));
            long bytes =
                    Math.min(
                            tables.usage().sum(QuotaAccount.ofVolume(volume.id())).capped().bytes(),
                            nodes.usedBytes() / volume.replicas());
            long headroom =
                    nodes.placement()
                            .placeableBytes(
                                    replicas - volume.replicas(),
                                    classes(volume.classes(), request),
                                    nowNs);
            FsException.require(
                    bytes <= headroom || request.getForce(),
                    Errno.ENOSPC,
                    "the volume has %s, and further replicas fit for %s: add disks, or --force if many files are sparse, cloned or packed"
                            .formatted(Units.bytes(bytes), Units.bytes(headroom)));
        }
    }
}
