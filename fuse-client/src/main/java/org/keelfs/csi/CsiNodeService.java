package org.keelfs.csi;

import static org.keelfs.csi.CsiCalls.failure;
import static org.keelfs.csi.CsiCalls.requireArgument;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.api.FileSystemStatistics;
import org.keelfs.crypto.Sha256;
import org.keelfs.csi.ClaimStore.Claim;
import org.keelfs.csi.ClaimStore.Kind;
import org.keelfs.csi.proto.CsiProto.NoFields;
import org.keelfs.csi.proto.CsiProto.NodeGetCapabilitiesResponse;
import org.keelfs.csi.proto.CsiProto.NodeGetInfoResponse;
import org.keelfs.csi.proto.CsiProto.NodeGetVolumeStatsRequest;
import org.keelfs.csi.proto.CsiProto.NodeGetVolumeStatsResponse;
import org.keelfs.csi.proto.CsiProto.NodePublishVolumeRequest;
import org.keelfs.csi.proto.CsiProto.NodeServiceCapability.RPC;
import org.keelfs.csi.proto.CsiProto.NodeUnpublishVolumeRequest;
import org.keelfs.csi.proto.CsiProto.VolumeCapability;
import org.keelfs.csi.proto.CsiProto.VolumeUsage;
import org.keelfs.csi.proto.NodeGrpc;
import org.keelfs.fuse.kernel.BindSource;
import org.keelfs.fuse.kernel.MountFlag;
import org.keelfs.fuse.kernel.MountPoint;
import org.keelfs.fuse.kernel.MountQuestions;
import org.keelfs.fuse.kernel.SharedGroup;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Node service of the CSI specification: bind-mounts directories into pods, all from a single
 * Keelfs mount on each node. It has neither state nor keys, so it can be replaced at any time.
 * Thread-safe.
 */
public final class CsiNodeService extends NodeGrpc.NodeImplBase {
    private static final Logger LOG = LoggerFactory.getLogger(CsiNodeService.class);

    /** The attribute in which a static volume names its directory. */
    static final String PATH = "path";

    private static final String OUTAGE =
            "the Keelfs mount of this node is waiting for its servers, or is restarting; see `keelfs status`";

    private final String nodeId;
    private final Path mountPoint;
    private final CsiCalls calls;

    /**
     * @param mountPoint the absolute path at which the whole volume is or will be mounted
     */
    public CsiNodeService(String nodeId, Path mountPoint, CsiCalls calls) {
        this.nodeId = nodeId;
        this.mountPoint = mountPoint;
        this.calls = calls;
    }

    @Override
    public void nodeGetCapabilities(
            NoFields request, StreamObserver<NodeGetCapabilitiesResponse> caller) {
        var response = NodeGetCapabilitiesResponse.newBuilder();
        for (RPC.Type type :
                List.of(
                        RPC.Type.GET_VOLUME_STATS,
                        RPC.Type.VOLUME_CONDITION,
                        RPC.Type.VOLUME_MOUNT_GROUP)) {
            response.addCapabilitiesBuilder().getRpcBuilder().setType(type);
        }
        CsiCalls.reply(caller, response.build());
    }

    @Override
    public void nodeGetInfo(NoFields request, StreamObserver<NodeGetInfoResponse> caller) {
        CsiCalls.reply(caller, NodeGetInfoResponse.newBuilder().setNodeId(nodeId).build());
    }

    @Override
    public void nodePublishVolume(
            NodePublishVolumeRequest request, StreamObserver<NoFields> caller) {
        boolean hasGroup =
                !request.getVolumeCapability().getMount().getVolumeMountGroup().isEmpty();
        String whySlow =
                hasGroup ? "the fsGroup is being applied to many files, or " + OUTAGE : OUTAGE;
        calls.run(request.getTargetPath(), whySlow, request, caller, () -> publish(request));
    }

    private NoFields publish(NodePublishVolumeRequest request) {
        Path target = target(request.getVolumeId(), request.getTargetPath());
        List<VolumeCapability> capabilities = List.of(request.getVolumeCapability());
        Capabilities.requireComplete(capabilities);
        if (Capabilities.obstacle(capabilities).orElse(null) instanceof String obstacle) {
            throw failure(Status.FAILED_PRECONDITION, obstacle);
        }
        Set<MountFlag> flags = Capabilities.flags(capabilities.getFirst(), request.getReadonly());
        OptionalInt group = Capabilities.group(capabilities.getFirst());
        String path = pathOf(request);
        try (BindSource source = open(path)) {
            if (BindSource.isKeelfs(target) && !BindSource.isDead(target)) {
                if (source.isBoundAt(target, flags)) {
                    announce(source, target, flags);
                    return NoFields.getDefaultInstance();
                }
                throw failure(
                        Status.ALREADY_EXISTS,
                        target + " already has another volume, or other mount options");
            }
            detachAll(target);
            // The directory of a static volume may have users outside of Kubernetes.
            if (!flags.contains(MountFlag.RO) && !request.containsVolumeContext(PATH)) {
                group.ifPresent(id -> SharedGroup.apply(source, id));
            }
            source.bindAt(target, flags);
            announce(source, target, flags);
        }
        LOG.info("Published {} at {}", Printable.of(path), Printable.of(target.toString()));
        return NoFields.getDefaultInstance();
    }

    /** Tells the mount of a bind mount, because the mount and not the kernel sets access times. */
    private void announce(BindSource source, Path target, Set<MountFlag> flags) {
        AtimePolicy atimes = Capabilities.atimes(flags);
        String fields =
                keyOf(target)
                        + "."
                        + source.inode()
                        + "."
                        + atimes
                        + "."
                        + flags.contains(MountFlag.RO);
        try {
            var _ = MountQuestions.ask(mountPoint, MountInspector.BIND + fields);
        } catch (FsException e) {
            if (atimes != AtimePolicy.ALL) {
                throw failure(
                        Status.UNAVAILABLE,
                        "the mount on the node %s cannot apply noatime or nodiratime to a volume (%s): it needs the driver's version and the adapter kernel"
                                .formatted(nodeId, e.errno()));
            }
            LOG.warn(
                    "The mount has not accepted the bind mount {} ({})",
                    Printable.of(target.toString()),
                    e.errno());
        }
    }

    /** A number of at most 18 digits, which no pod can guess for another pod. */
    private static long keyOf(Path target) {
        byte[] hash = Sha256.begin().digest(target.toString().getBytes(StandardCharsets.UTF_8));
        return ByteBuffer.wrap(hash).getLong() >>> 5;
    }

    private static Path target(String volumeId, String path) {
        requireArgument(!volumeId.isEmpty(), "the volume ID is missing");
        requireArgument(
                path.startsWith("/") && path.indexOf(0) < 0, "the target is not an absolute path");
        return BindSource.withRealParent(Path.of(path));
    }

    private static String pathOf(NodePublishVolumeRequest request) {
        var claim = new Claim(Kind.VOLUME, request.getVolumeId());
        if (request.getVolumeContextMap().get(PATH) instanceof String path) {
            return checkedPath(path);
        }
        if (!claim.isValid()) {
            throw failure(Status.NOT_FOUND, claim + " has no attribute 'path'");
        }
        return "/" + claim.path().child(ClaimStore.DATA);
    }

    /** Returns the attribute 'path' of a static volume, or throws INVALID_ARGUMENT. */
    static String checkedPath(String path) {
        requireArgument(
                path.startsWith("/")
                        && path.indexOf(0) < 0
                        && !List.of(path.split("/")).contains(".."),
                "the attribute 'path' must begin with / and must not contain ..");
        return path;
    }

    private BindSource open(String path) {
        try {
            return BindSource.open(BindSource.withRealParent(mountPoint), path);
        } catch (FsException e) {
            throw switch (e.errno()) {
                case ENOENT -> failure(Status.NOT_FOUND, "the Keelfs volume has no " + path);
                case ELOOP, ENOTDIR, EXDEV ->
                        failure(
                                Status.FAILED_PRECONDITION,
                                path
                                        + " is not a directory of the Keelfs volume, or leads through a symbolic link");
                case ENODEV, ENOTCONN ->
                        failure(
                                Status.UNAVAILABLE,
                                "Keelfs is not mounted at %s on the node %s; see the log of the mount pod on that node"
                                        .formatted(mountPoint, nodeId));
                default -> e;
            };
        }
    }

    private static void detachAll(Path target) {
        while (BindSource.isKeelfs(target)) {
            BindSource.detach(target);
        }
        if (MountPoint.mountedOn(target) instanceof MountPoint.Mounted other) {
            throw failure(
                    Status.FAILED_PRECONDITION,
                    "a file system of the type %s is mounted at %s"
                            .formatted(other.type(), target));
        }
    }

    @Override
    public void nodeUnpublishVolume(
            NodeUnpublishVolumeRequest request, StreamObserver<NoFields> caller) {
        calls.run(request.getTargetPath(), OUTAGE, request, caller, () -> unpublish(request));
    }

    private static NoFields unpublish(NodeUnpublishVolumeRequest request) {
        Path target = target(request.getVolumeId(), request.getTargetPath());
        if (BindSource.isKeelfs(target)) {
            save(target);
            detachAll(target);
            LOG.info("Unpublished {}", Printable.of(target.toString()));
        }
        BindSource.removeTarget(target);
        return NoFields.getDefaultInstance();
    }

    /** The node may be shut down as soon as its last pod has ended. */
    private static void save(Path target) {
        try {
            unbind(target);
        } catch (FsException e) {
            LOG.warn(
                    "Not all changes in {} are saved ({}); see the mount's log",
                    Printable.of(target.toString()),
                    e.errno());
        }
    }

    /** During an upgrade, the mount may not know bind mounts yet. It then saves all its files. */
    private static void unbind(Path target) {
        try {
            var _ = MountQuestions.ask(target, MountInspector.UNBIND + keyOf(target));
        } catch (FsException e) {
            if (e.errno() != Errno.ENODATA && e.errno() != Errno.EOPNOTSUPP) {
                throw e;
            }
            var _ = MountQuestions.ask(target, MountInspector.SYNC);
        }
    }

    @Override
    public void nodeGetVolumeStats(
            NodeGetVolumeStatsRequest request, StreamObserver<NodeGetVolumeStatsResponse> caller) {
        // A call that hangs here must not keep the volume from being unpublished.
        String object = "the statistics of " + request.getVolumePath();
        calls.run(object, OUTAGE, request, caller, () -> statistics(request));
    }

    private static NodeGetVolumeStatsResponse statistics(NodeGetVolumeStatsRequest request) {
        String path = request.getVolumePath();
        requireArgument(!request.getVolumeId().isEmpty(), "the volume ID is missing");
        requireArgument(!path.isEmpty(), "the volume path is missing");
        if (!path.startsWith("/") || !BindSource.isKeelfs(target(request.getVolumeId(), path))) {
            throw failure(Status.NOT_FOUND, "no Keelfs volume is published at " + path);
        }
        var response = NodeGetVolumeStatsResponse.newBuilder();
        try {
            FileSystemStatistics now = BindSource.statistics(Path.of(path));
            response.addUsage(usage(VolumeUsage.Unit.BYTES, 4096, now.blocks(), now.blocksFree()))
                    .addUsage(usage(VolumeUsage.Unit.INODES, 1, now.inodes(), now.inodesFree()))
                    .getVolumeConditionBuilder()
                    .setMessage("the volume is mounted");
        } catch (FsException e) {
            // Kubelet discards the condition of a response without usage.
            response.addUsage(usage(VolumeUsage.Unit.BYTES, 0, 0, 0))
                    .getVolumeConditionBuilder()
                    .setAbnormal(true)
                    .setMessage(
                            e.errno() == Errno.ENOTCONN
                                    ? "the Keelfs mount of this node has ended; delete the pod to give it the new one"
                                    : String.valueOf(e.getMessage()));
        }
        return response.build();
    }

    private static VolumeUsage usage(VolumeUsage.Unit unit, long factor, long total, long free) {
        return VolumeUsage.newBuilder()
                .setUnit(unit)
                .setTotal(total * factor)
                .setAvailable(free * factor)
                .setUsed((total - free) * factor)
                .build();
    }
}
