package org.keelfs.replica;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Predicate;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.Replica;

/** Register requests from this server to the replicas of one chunk. Thread-safe. */
public final class ReplicaCalls {

    private final Map<NodeId, Replica> replicas = new HashMap<>();
    private final PeerClients peers;

    /** Connections to other nodes, by name and address. */
    interface PeerClients {
        PeerFrames to(Replica replica);
    }

    /**
     * @param replicas with their addresses, and capabilities of this server
     */
    ReplicaCalls(List<Replica> replicas, PeerClients peers) {
        replicas.forEach(replica -> this.replicas.put(new NodeId(replica.getNode()), replica));
        this.peers = peers;
    }

    /** Returns the name of a node for messages. */
    public String name(NodeId node) {
        Replica replica = replicas.get(node);
        return replica == null ? node.toString() : replica.getName();
    }

    /** Replicas on nodes with recent heartbeats. */
    public List<NodeId> living() {
        return replicas.entrySet().stream()
                .filter(entry -> entry.getValue().getAlive())
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }

    /** Whether a slow transfer to or from this server is going on. */
    boolean isTransferring(NodeId node) {
        Replica replica = replicas.get(node);
        return replica != null && peers.to(replica).client().progress().isUnderWay();
    }

    /** Sends a request. The caller must release the reply, which frees the bytes of its values. */
    public CompletableFuture<PeerFrames.PeerAnswer> send(NodeId to, RegisterRequest request) {
        Replica replica = replicas.get(to);
        if (replica == null) {
            return CompletableFuture.failedFuture(
                    new RpcException(RpcStatus.UNREACHABLE, to + " has no address"));
        }
        return peers.to(replica).send(replica.getCapability(), request);
    }

    /**
     * Sends a request, waits for the reply, and passes it to a function that must not retain it.
     * Returns the function's result.
     */
    public boolean ask(NodeId to, RegisterRequest request, Predicate<RegisterReply> take)
            throws InterruptedException, ExecutionException {
        var answer = send(to, request).get();
        try {
            return take.test(answer.reply());
        } finally {
            answer.release();
        }
    }
}
