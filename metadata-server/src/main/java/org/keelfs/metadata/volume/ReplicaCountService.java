package org.keelfs.metadata.volume;

import java.util.concurrent.CompletableFuture;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.report.Units;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.keelfs.wire.proto.VolumesProto.VolumeSetRequest;

/**
 * Serves {@code volume set --replicas}. New chunks get the new number of replicas at once, and the
 * healer adjusts the existing ones. Confined to the service's executor.
 */
public record ReplicaCountService(ServiceContext context, NodeTable nodes, LogMarks marks) {
    /** Registers the request that this service handles. */
    public void addTo(RpcRoutes routes) {
        CallReplies.route(routes, Rpcs.VOLUME_SET, (_, request) -> set(request));
    }

    private CompletableFuture<VolumeChangeReply> set(VolumeSetRequest request) {
        if (!marks.hasHeardAll()) {
            throw new RpcException(RpcStatus.BUSY, "storage nodes have yet to register");
        }
        VolumeRow volume = context.log().read(tables -> checked(tables, request));
        return context.log()
                .submitSynced(
                        tables -> {
                            VolumeRow next =
                                    volume.withReplicas(request.getReplicas(), tables.nodes());
                            tables.putVolume(
                                    next.replicas() == volume.replicas() ? next : next.resized());
                            return VolumeChangeReply.getDefaultInstance();
                        });
    }

    private VolumeRow checked(Tables tables, VolumeSetRequest request) {
        VolumeRow volume = VolumeRows.named(tables, request.getId(), request.getName());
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
            long headroom = nodes.placement().placeableBytes(replicas - volume.replicas(), nowNs);
            FsException.require(
                    bytes <= headroom || request.getForce(),
                    Errno.ENOSPC,
                    "the volume has %s, and further replicas fit for %s: add disks, or --force if many files are sparse, cloned or packed"
                            .formatted(Units.bytes(bytes), Units.bytes(headroom)));
        }
        return volume;
    }
}
