package org.keelfs.client.mount;

import java.io.IOException;
import org.keelfs.client.quorum.ClientLocation;
import org.keelfs.client.quorum.NodeConnections;
import org.keelfs.client.quorum.QuorumConfig;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.MountNetwork;

/** Makes the connections of a client. */
final class ClientNetwork {
    /**
     * Connections to each storage node. One event loop encrypts all frames of a connection, so
     * using more loops requires more connections.
     */
    private static final int NODE_CONNECTIONS = Math.max(2, RpcConfig.DEFAULT.eventLoops() / 2);

    private ClientNetwork() {}

    /**
     * Creates the RPC transport of a client.
     *
     * @throws IOException when the certificate cannot be used
     */
    static RpcTransport transport(TlsIdentity identity, MountConfig config) throws IOException {
        return new RpcTransport(identity, RpcConfig.DEFAULT.withKind(config.transportKind()));
    }

    static NodeConnections nodes(RpcTransport transport, QuorumConfig quorum, MountConfig config) {
        return new NodeConnections(
                (name, host, port) -> transport.connectToNode(name, host, port, NODE_CONNECTIONS),
                quorum.withRelay(config.relayMode()),
                new ClientLocation(Host.name(), config.rack()));
    }

    /** The part of a mount's report about its network. */
    static MountNetwork report(MountConfig config, NodeConnections nodes) {
        return MountNetwork.newBuilder()
                .setTransport(config.transport())
                .setRelay(config.relay())
                // The server refuses a renewal with a text above 255 bytes.
                .setRack("%.60s".formatted(config.rack()))
                .setRelayedBytes(nodes.relay().relayedBytes())
                .build();
    }
}
