package org.keelfs.metadata.layout;

import com.google.protobuf.ByteString;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Copies;
import org.keelfs.register.Hint;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.ChunkRow;
import org.keelfs.security.capability.CapabilityRights;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;

/**
 * Orders storage nodes to seal chunks for sessions that may not seal (DESIGN, "Rights"). The node
 * takes the place of the session, and is the one sealer of the epoch (R3). Confined to the
 * service's executor.
 */
final class NodeSeals {
    /** Orders at a time. Their records share the fsyncs of the nodes. */
    private static final int ORDERS_MAX = 128;

    /** A node gives a seal up after 4 s. */
    private static final long TIMEOUT_MS = 4_500;

    /**
     * After this wait for its turn an order is dropped. So the queue is bounded while nodes are
     * silent.
     */
    private static final long QUEUED_MAX_NS = 2_000_000_000L;

    /** A node that was slow or silent as a sealer is the last choice for this long. */
    private static final long AVOIDED_NS = 60_000_000_000L;

    private static final long SLOW_NS = 1_000_000_000L;

    private record Order(
            ChunkRow row,
            @Nullable Hint hint,
            boolean beforeCopy,
            long sinceNs,
            CompletableFuture<Void> done) {}

    private final ServiceContext context;
    private final NodeTable nodes;
    private final NodeLinks links;
    private final CapabilityIssuer issuer;
    private final Queue<Order> queued = new ArrayDeque<>();
    private final Map<NodeId, Long> avoidedUntilNs = new HashMap<>();
    private int running;

    NodeSeals(ServiceContext context, NodeTable nodes, NodeLinks links, CapabilityIssuer issuer) {
        this.context = context;
        this.nodes = nodes;
        this.links = links;
        this.issuer = issuer;
    }

    /** Completes when a majority is sealed in the row's epoch. Call it only once for an epoch. */
    CompletableFuture<Void> seal(ChunkRow row, @Nullable Hint hint, boolean beforeCopy) {
        var order =
                new Order(
                        row,
                        hint,
                        beforeCopy,
                        context.clock().nanoTime(),
                        new CompletableFuture<>());
        queued.add(order);
        sendNext();
        return order.done;
    }

    private void sendNext() {
        while (running < ORDERS_MAX && !queued.isEmpty()) {
            Order order = queued.remove();
            long nowNs = context.clock().nanoTime();
            NodeId sealer = nowNs - order.sinceNs < QUEUED_MAX_NS ? choose(order.row, nowNs) : null;
            RpcClient client = sealer == null ? null : links.to(sealer);
            ByteString subject = sealer == null ? null : nodes.subject(sealer);
            if (sealer == null || client == null || subject == null) {
                order.done.completeExceptionally(
                        new FsException(Errno.EAGAIN, "no storage node is free"));
                continue;
            }
            running++;
            var _ =
                    client.call(Rpcs.MOVE_CHUNK, request(order, subject, nowNs), TIMEOUT_MS)
                            .thenAccept(NodeSeals::requireSealed)
                            .whenCompleteAsync(
                                    (_, failure) -> onEnded(order, sealer, nowNs, failure),
                                    context.executor());
        }
    }

    /** Each attempt has a new epoch, and so most likely another node. */
    private @Nullable NodeId choose(ChunkRow row, long nowNs) {
        List<NodeId> members = row.replicas().nodes();
        List<NodeId> answering =
                members.stream().filter(node -> nodes.answers(node, nowNs)).toList();
        List<NodeId> quick =
                answering.stream()
                        .filter(node -> nowNs - avoidedUntilNs.getOrDefault(node, nowNs) >= 0)
                        .toList();
        List<NodeId> choice = !quick.isEmpty() ? quick : answering.isEmpty() ? members : answering;
        return choice.get(
                Math.floorMod(Long.hashCode(row.epoch() * 0x9E3779B97F4A7C15L), choice.size()));
    }

    private MoveChunkRequest request(Order order, ByteString subject, long nowNs) {
        ChunkRow row = order.row;
        ChunkRow origin = context.log().read(tables -> Copies.originOf(tables, row));
        ByteString capability =
                issuer.describe(row, origin, 0, subject, order.hint, CapabilityRights.SEAL);
        var request =
                MoveChunkRequest.newBuilder()
                        .setChunk(row.id().value())
                        .setSectors(RegisterCodec.CHUNK_SECTORS_MAX)
                        .setEpoch(row.epoch())
                        .setCopy(row.origin() != null)
                        .setOnlySeal(true)
                        .setAwaitsLate(
                                order.beforeCopy
                                        && row.replicas().nodes().stream()
                                                .allMatch(node -> nodes.answers(node, nowNs)));
        if (order.hint != null) {
            request.setHint(CapabilityIssuer.encode(order.hint));
        }
        for (NodeId node : row.replicas().nodes()) {
            request.addFrom(node.value())
                    .addTo(node.value())
                    .addReplicas(nodes.describe(node, issuer.sign(node, capability), nowNs));
        }
        return request.build();
    }

    private static void requireSealed(MoveChunkReply reply) {
        FsException.require(reply.getRefused().isEmpty(), Errno.EAGAIN, reply.getRefused());
    }

    private void onEnded(Order order, NodeId sealer, long sentNs, @Nullable Throwable failure) {
        long nowNs = context.clock().nanoTime();
        if (nowNs - sentNs > SLOW_NS) {
            avoidedUntilNs.put(sealer, nowNs + AVOIDED_NS);
        }
        running--;
        if (failure == null) {
            order.done.complete(null);
        } else {
            order.done.completeExceptionally(failure);
        }
        sendNext();
    }
}
