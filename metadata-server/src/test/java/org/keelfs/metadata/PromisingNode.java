package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.capability.CapabilityVerdict;
import org.keelfs.security.capability.CapabilityVerifier;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.*;
import org.keelfs.wire.proto.NodeProto.Hint;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.NodeProto.SectorResult;

/** A storage node that does nothing but promise, to capabilities that are valid. */
final class PromisingNode {
    final List<Long> promised = new java.util.concurrent.CopyOnWriteArrayList<>();
    final CapabilityVerifier verifier = new CapabilityVerifier();

    PromisingNode(TestServer server, String name, int identity) throws IOException {
        RpcTransport transport =
                new RpcTransport(
                        server.authority().issue(name, Role.NODE, List.of()),
                        RpcConfig.DEFAULT.withEventLoops(1));
        server.opened.add(transport);
        var port =
                transport
                        .listen(
                                new InetSocketAddress("127.0.0.1", 0),
                                RpcAccessPolicy.STORAGE_NODE,
                                this::promise)
                        .address()
                        .getPort();
        var reply =
                TestServer.call(
                        server.connect(name, Role.NODE),
                        Rpcs.REGISTER_NODE,
                        TestServer.registration(name, identity, 1, false).setPort(port).build(),
                        RegisterNodeReply.parser());
        assertEquals("", reply.getRefused());
        verifier.useKeys(reply.getKeysList());
    }

    private void promise(RpcRequest request) {
        var batch = request.decode(SectorBatchRequest.parser());
        if (batch.getOpsCount() == 0) {
            request.reply(SectorBatchReply.getDefaultInstance());
            return;
        }
        var verdict =
                verifier.verify(
                        batch.getCapabilities(0),
                        request.peer().subject(),
                        System.currentTimeMillis());
        var result = SectorResult.newBuilder();
        if (verdict instanceof CapabilityVerdict.Valid valid
                && valid.capability().getEpoch() == batch.getOps(0).getEpoch()) {
            // Anti-entropy may ask about the chunk too, in its old epoch.
            if (batch.getOps(0).hasPromise()) {
                promised.add(batch.getOps(0).getEpoch());
            }
            result.setPromised(Hint.getDefaultInstance());
        } else {
            result.setCapabilityRefused(2);
        }
        request.reply(SectorBatchReply.newBuilder().addResults(result).build());
    }
}
