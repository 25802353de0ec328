package org.keelfs.csi;

import io.grpc.stub.StreamObserver;
import java.nio.file.Path;
import org.keelfs.base.Printable;
import org.keelfs.csi.proto.CsiProto.NoFields;
import org.keelfs.csi.proto.KubeletProto.PluginInfo;
import org.keelfs.csi.proto.KubeletProto.RegistrationStatus;
import org.keelfs.csi.proto.RegistrationGrpc;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers the driver with kubelet, so that the sidecar node-driver-registrar is not needed. Never
 * waits.
 */
public final class RegistrationService extends RegistrationGrpc.RegistrationImplBase {
    private static final Logger LOG = LoggerFactory.getLogger(RegistrationService.class);

    private final PluginInfo info;

    /**
     * @param name the name of the driver
     * @param endpoint the path by which kubelet reaches the socket of the Node service
     */
    public RegistrationService(String name, Path endpoint) {
        this.info =
                PluginInfo.newBuilder()
                        .setType("CSIPlugin")
                        .setName(name)
                        .setEndpoint(endpoint.toString())
                        .addSupportedVersions("1.0.0")
                        .build();
    }

    @Override
    public void getInfo(NoFields request, StreamObserver<PluginInfo> caller) {
        CsiCalls.reply(caller, info);
    }

    @Override
    public void notifyRegistrationStatus(
            RegistrationStatus status, StreamObserver<NoFields> caller) {
        if (status.getPluginRegistered()) {
            LOG.info("Kubelet has registered the driver {}", info.getName());
        } else {
            LOG.error("Kubelet has refused the driver: {}", Printable.of(status.getError()));
        }
        CsiCalls.reply(caller, NoFields.getDefaultInstance());
    }
}
