package org.keelfs.metadata.nodes;

import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.register.Digest;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.NodeRow;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/** Connections from this server to storage nodes. Confined to the service's executor. */
public final class NodeLinks {
    private static final long TIMEOUT_MS = 5_000;

    private final Function<NodeRow, RpcClient> connect;
    private final NodeTable nodes;
    private final ChunkSealer sealer;
    private final ByteString subject;
    private final Map<NodeId, NodeClient> links = new HashMap<>();

    /** Where a node listens. A node that moved gets another client. */
    private record NodeClient(String host, int port, RpcClient client) {}

    /**
     * @param subject this server's identity, as capabilities name it
     */
    public NodeLinks(
            Function<NodeRow, RpcClient> connect,
            ChunkSealer sealer,
            NodeTable nodes,
            ByteString subject) {
        this.sealer = sealer;
        this.connect = connect;
        this.nodes = nodes;
        this.subject = subject;
    }

    /** This server's identity, as capabilities name it. */
    public ByteString subject() {
        return subject;
    }

    /** See {@link ChunkSealer#seal}. */
    public CompletableFuture<Digest> seal(MoveChunkRequest plan) {
        return sealer.seal(plan);
    }

    /**
     * Sends sector operations to a node. The replies are in the order of the operations. The list
     * is empty if no valid reply arrives.
     */
    public CompletableFuture<List<SectorOutcome>> ask(
            NodeId id,
            List<SignedCapability> capabilities,
            List<RegisterCodec.Operation> operations) {
        RpcClient client = to(id);
        if (client == null) {
            return CompletableFuture.completedFuture(List.of());
        }
        var frame = RegisterCodec.encodeRequests(capabilities, operations);
        return client.call(Rpcs.SECTORS, frame.message(), List.of(), TIMEOUT_MS)
                .thenApply(reply -> decode(reply, operations.size()))
                .exceptionally(_ -> List.of());
    }

    private static List<SectorOutcome> decode(RpcReply reply, int count) {
        try {
            var batch = reply.decode(SectorBatchReply.parser());
            return RegisterCodec.decodeReplies(batch, reply.payload(), count);
        } catch (GarbledFrameException _) {
            return List.of();
        } finally {
            reply.release();
        }
    }

    /** The client of a node; null when the node is not known. */
    public @Nullable RpcClient to(NodeId id) {
        NodeTable.Node node = nodes.node(id);
        if (node == null) {
            return null;
        }
        NodeRow row = node.row();
        NodeClient link = links.get(id);
        if (link == null || !link.host().equals(row.host()) || link.port() != row.port()) {
            if (link != null) {
                link.client().close();
            }
            link = new NodeClient(row.host(), row.port(), connect.apply(row));
            links.put(id, link);
        }
        return link.client();
    }
}
