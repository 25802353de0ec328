package org.keelfs.it.csi;

import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.unix.DomainSocketAddress;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.keelfs.csi.proto.ControllerGrpc;
import org.keelfs.csi.proto.CsiProto.CapacityRange;
import org.keelfs.csi.proto.CsiProto.ControllerExpandVolumeRequest;
import org.keelfs.csi.proto.CsiProto.CreateVolumeRequest;
import org.keelfs.csi.proto.CsiProto.VolumeCapability;
import org.keelfs.csi.proto.IdentityGrpc;
import org.keelfs.csi.proto.NodeGrpc;

/** Calls a CSI driver over its socket, as the sidecars and kubelet do. */
public final class CsiClient implements AutoCloseable {
    /** A file system that pods on many nodes write. */
    public static final VolumeCapability SHARED =
            VolumeCapability.newBuilder()
                    .setMount(VolumeCapability.MountVolume.getDefaultInstance())
                    .setAccessMode(
                            VolumeCapability.AccessMode.newBuilder()
                                    .setMode(
                                            VolumeCapability.AccessMode.Mode
                                                    .MULTI_NODE_MULTI_WRITER))
                    .build();

    private final EventLoopGroup loop =
            new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    private final ManagedChannel channel;

    public CsiClient(Path socket) {
        channel =
                NettyChannelBuilder.forAddress(new DomainSocketAddress(socket.toString()))
                        .channelType(EpollDomainSocketChannel.class, DomainSocketAddress.class)
                        .eventLoopGroup(loop)
                        .overrideAuthority("localhost")
                        .usePlaintext()
                        .build();
    }

    public IdentityGrpc.IdentityBlockingStub identity() {
        return IdentityGrpc.newBlockingStub(channel);
    }

    public ControllerGrpc.ControllerBlockingStub controller() {
        return ControllerGrpc.newBlockingStub(channel);
    }

    public NodeGrpc.NodeBlockingStub node() {
        return NodeGrpc.newBlockingStub(channel);
    }

    /** The request for an empty volume. */
    public static CreateVolumeRequest.Builder creation(String name, long bytes) {
        return CreateVolumeRequest.newBuilder()
                .setName(name)
                .addVolumeCapabilities(SHARED)
                .setCapacityRange(CapacityRange.newBuilder().setRequiredBytes(bytes));
    }

    /** The request for an empty volume, with the names that csi-provisioner adds. */
    public static CreateVolumeRequest.Builder creation(
            String name, long bytes, String namespace, String claim) {
        return creation(name, bytes)
                .putParameters("csi.storage.k8s.io/pvc/namespace", namespace)
                .putParameters("csi.storage.k8s.io/pvc/name", claim);
    }

    /** Creates an empty volume, and returns its ID. */
    public String create(String name, long bytes) {
        return controller().createVolume(creation(name, bytes).build()).getVolume().getVolumeId();
    }

    public void expand(String id, long bytes) {
        var request = ControllerExpandVolumeRequest.newBuilder().setVolumeId(id);
        request.getCapacityRangeBuilder().setRequiredBytes(bytes);
        var _ = controller().controllerExpandVolume(request.build());
    }

    @Override
    public void close() {
        var _ = channel.shutdownNow();
        var _ = loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly();
    }
}
