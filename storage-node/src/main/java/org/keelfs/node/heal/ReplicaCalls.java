package org.keelfs.node.heal;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Predicate;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorAnswer;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;

/** Register requests from this node to the replicas of one chunk. Thread-safe. */
final class ReplicaCalls {
    private static final long TIMEOUT_MS = 10_000;

    private final Map<NodeId, Replica> replicas = new HashMap<>();
    private final PeerClients peers;

    /** Connections to other nodes, by name and address. */
    interface PeerClients {
        RpcClient to(Replica replica);
    }

    /**
     * @param replicas with their addresses, and capabilities of this node
     */
    ReplicaCalls(List<Replica> replicas, PeerClients peers) {
        replicas.forEach(replica -> this.replicas.put(new NodeId(replica.getNode()), replica));
        this.peers = peers;
    }

    /** Replicas on nodes with recent heartbeats. */
    List<NodeId> living() {
        return replicas.entrySet().stream()
                .filter(entry -> entry.getValue().getAlive())
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }

    /** Whether a slow transfer to or from this node is going on. */
    boolean isTransferring(NodeId node) {
        Replica replica = replicas.get(node);
        return replica != null && peers.to(replica).progress().isUnderWay();
    }

    /** The caller releases the reply, and with it the bytes of its values. */
    CompletableFuture<RpcReply> send(NodeId to, RegisterRequest request) {
        Replica replica = replicas.get(to);
        if (replica == null) {
            return CompletableFuture.failedFuture(
                    new RpcException(RpcStatus.UNREACHABLE, to + " has no address"));
        }
        var frame =
                RegisterCodec.encodeRequests(
                        List.of(replica.getCapability()),
                        List.of(new RegisterCodec.Operation(0, request)));
        return peers.to(replica)
                .call(RpcMethod.SECTORS, frame.message(), frame.payload(), TIMEOUT_MS);
    }

    /** Waits for the answer, and lends it to a function. Returns the function's result. */
    boolean ask(NodeId to, RegisterRequest request, Predicate<RegisterReply> take)
            throws InterruptedException, ExecutionException {
        RpcReply frame = send(to, request).get();
        try {
            return take.test(answer(frame));
        } finally {
            frame.release();
        }
    }

    /** The answer in a reply. Its values are good until the reply is released. */
    static RegisterReply answer(RpcReply reply) {
        try {
            var batch = reply.decode(SectorBatchReply.parser());
            SectorAnswer answer = RegisterCodec.decodeReplies(batch, reply.payload(), 1).getFirst();
            if (answer instanceof SectorAnswer.Replied(RegisterReply replied)) {
                return replied;
            }
            throw new RpcException(RpcStatus.REFUSED, "the capability is refused");
        } catch (GarbledFrameException e) {
            throw new RpcException(RpcStatus.FAILED, "nonsense received: " + e.getMessage());
        }
    }
}
