package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;
import org.keelfs.register.Digest;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcServer;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;

/** The port of a storage node without a store. It answers the server's probes and nothing else. */
final class IdleNode implements AutoCloseable {
    private final RpcTransport transport;
    private RpcServer listener;

    /** Where orders to move a chunk wait for the test. Null: they fail. */
    volatile @Nullable Queue<RpcRequest> moves;

    /** Where probes wait for the test. Null: they are answered. */
    volatile @Nullable Queue<RpcRequest> probes;

    /** Where questions about chunks wait for the test. Null: they fail. */
    volatile @Nullable Queue<RpcRequest> queries;

    /** Whether it takes part in seals, as an empty replica. */
    volatile boolean votes;

    IdleNode(TlsIdentity identity) throws IOException {
        transport = new RpcTransport(identity, RpcConfig.DEFAULT.withEventLoops(1));
        listener = listen(TestPorts.next());
    }

    private RpcServer listen(int port) throws IOException {
        var address = new InetSocketAddress("127.0.0.1", port);
        return transport.listen(address, RpcAccessPolicy.STORAGE_NODE, this::answer);
    }

    private void answer(RpcRequest request) {
        if (request.method() == Rpcs.SECTORS
                && request.decode(SectorBatchRequest.parser()).getOpsCount() == 0) {
            if (probes instanceof Queue<RpcRequest> held) {
                held.add(request);
            } else {
                request.reply(SectorBatchReply.getDefaultInstance());
            }
        } else if (request.method() == Rpcs.SECTORS && queries instanceof Queue<RpcRequest> held) {
            held.add(request);
        } else if (request.method() == Rpcs.SECTORS && votes) {
            vote(request);
        } else if (request.method() == Rpcs.MOVE_CHUNK && moves instanceof Queue<RpcRequest> held) {
            held.add(request);

        } else {
            request.fail(RpcStatus.UNREACHABLE, "this node has no store");
        }
    }

    private static void vote(RpcRequest request) {
        var answers = new ArrayList<SectorOutcome>();
        for (var each :
                assertDoesNotThrow(
                        () ->
                                RegisterCodec.decodeRequests(
                                        request.decode(SectorBatchRequest.parser()),
                                        request.payload()))) {
            answers.add(
                    new SectorOutcome.Replied(
                            switch (each.request()) {
                                case RegisterRequest.Promise _ ->
                                        new RegisterReply.Promised(0, Digest.EMPTY);
                                case RegisterRequest.Install _ -> new RegisterReply.Applied(0);
                                default ->
                                        new RegisterReply.StampsAnswer(List.of(), 0, Digest.EMPTY);
                            }));
        }
        request.reply(RegisterCodec.encodeReplies(answers).message());
    }

    int port() {
        return listener.address().getPort();
    }

    void closePort() {
        listener.close();
    }

    void openPort(int port) throws IOException {
        listener = listen(port);
    }

    @Override
    public void close() {
        transport.close();
    }
}
