package org.keelfs.node.service;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.RelayProto.LocateNodeReply;
import org.keelfs.wire.proto.RelayProto.LocateNodeRequest;

/**
 * Provides the connections over which this node relays writes to other nodes. The addresses come
 * from the metadata server, so that a client cannot point a node at a host of its choice.
 * Thread-safe; never blocks.
 */
public final class NodeDirectory {
    /**
     * Minimum interval between lookups of the same node. An unreachable node is looked up again
     * because it may have moved.
     */
    private static final long ASK_AGAIN_NS = 1_000_000_000L;

    private final RpcCaller server;
    private final Function<LocateNodeReply, RpcClient> connect;

    /** The keys are members of signed replica sets. */
    private final Map<Integer, Located> known = new ConcurrentHashMap<>();

    private record NodeClient(LocateNodeReply address, RpcClient client) {}

    /**
     * @param found completes with null if the server has never supplied the address
     */
    private record Located(CompletableFuture<@Nullable NodeClient> found, long askedNs) {
        boolean isDoubtful() {
            return found.isDone()
                    && !(found.join() instanceof NodeClient node
                            && (node.client.isConnected() || node.client.isIdle()))
                    && System.nanoTime() - askedNs > ASK_AGAIN_NS;
        }
    }

    /**
     * @param connect makes a client that connects with its first call
     */
    public NodeDirectory(RpcCaller server, Function<LocateNodeReply, RpcClient> connect) {
        this.server = server;
        this.connect = connect;
    }

    /** The client of a node. The result is null when its address is not known. */
    CompletableFuture<@Nullable RpcClient> to(int node) {
        return known.compute(
                        node,
                        (_, was) ->
                                was == null || was.isDoubtful()
                                        ? locate(node, was == null ? null : was.found.join())
                                        : was)
                .found
                .<@Nullable RpcClient>thenApply(found -> found == null ? null : found.client);
    }

    /**
     * Asks the metadata server for a node's address. The last known address is kept if the server
     * does not respond.
     */
    private Located locate(int node, @Nullable NodeClient last) {
        var request = LocateNodeRequest.newBuilder().setNode(node).build();
        var found =
                server.call(Rpcs.LOCATE_NODE, request, MessageLimits.FORWARD_MS / 2)
                        .<@Nullable NodeClient>thenApply(reply -> clientOf(reply, last))
                        .exceptionally(_ -> last);
        return new Located(found, System.nanoTime());
    }

    private NodeClient clientOf(LocateNodeReply address, @Nullable NodeClient last) {
        if (last != null) {
            if (last.address.equals(address)) {
                return last;
            }
            last.client.close();
        }
        return new NodeClient(address, connect.apply(address));
    }
}
