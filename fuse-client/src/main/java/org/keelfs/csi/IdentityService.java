package org.keelfs.csi;

import com.google.protobuf.BoolValue;
import io.grpc.stub.StreamObserver;
import org.keelfs.base.Release;
import org.keelfs.csi.proto.CsiProto.GetPluginCapabilitiesResponse;
import org.keelfs.csi.proto.CsiProto.GetPluginInfoResponse;
import org.keelfs.csi.proto.CsiProto.NoFields;
import org.keelfs.csi.proto.CsiProto.PluginCapability;
import org.keelfs.csi.proto.CsiProto.ProbeResponse;
import org.keelfs.csi.proto.IdentityGrpc;

/** The Identity service of the CSI specification, which describes the driver. Never waits. */
public final class IdentityService extends IdentityGrpc.IdentityImplBase {
    private final String name;

    /**
     * @param name the name by which storage classes and volumes refer to the driver
     */
    public IdentityService(String name) {
        this.name = name;
    }

    @Override
    public void getPluginInfo(NoFields request, StreamObserver<GetPluginInfoResponse> caller) {
        var info = GetPluginInfoResponse.newBuilder().setName(name);
        CsiCalls.reply(caller, info.setVendorVersion(Release.VERSION).build());
    }

    /**
     * The specification asks for the capabilities of the whole driver, whatever this process runs.
     */
    @Override
    public void getPluginCapabilities(
            NoFields request, StreamObserver<GetPluginCapabilitiesResponse> caller) {
        var response = GetPluginCapabilitiesResponse.newBuilder();
        response.addCapabilitiesBuilder()
                .getServiceBuilder()
                .setType(PluginCapability.Service.Type.CONTROLLER_SERVICE);
        response.addCapabilitiesBuilder()
                .getVolumeExpansionBuilder()
                .setType(PluginCapability.VolumeExpansion.Type.ONLINE);
        CsiCalls.reply(caller, response.build());
    }

    /**
     * Succeeds during an outage of the servers too, because a restart of the driver would not help.
     */
    @Override
    public void probe(NoFields request, StreamObserver<ProbeResponse> caller) {
        CsiCalls.reply(caller, ProbeResponse.newBuilder().setReady(BoolValue.of(true)).build());
    }
}
