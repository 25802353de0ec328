package org.keelfs.metadata.layout;

import com.google.protobuf.ByteString;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.NodeId;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.schema.ChunkRow;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;

/**
 * Seals chunks on behalf of sessions that are not permitted to seal (DESIGN, "Permissions"). The
 * server takes the place of the session as the only sealer of the epoch (R3). Confined to the
 * service's executor.
 */
final class ServerSeals {
    /** Maximum concurrent seals. Their records share the fsyncs of the nodes. */
    private static final int ORDERS_MAX = 128;

    /**
     * A request that has been queued for this long is dropped, so that the queue stays bounded
     * while nodes are unresponsive.
     */
    private static final long QUEUED_MAX_NS = 2_000_000_000L;

    private record Order(
            ChunkRow row,
            @Nullable Hint hint,
            boolean beforeCopy,
            long sinceNs,
            CompletableFuture<Digest> done) {}

    private final ServiceContext context;
    private final NodeTable nodes;
    private final NodeLinks links;
    private final CapabilityIssuer issuer;

    /** The queued requests by certificate holder. Holders are served round-robin. */
    private final SequencedMap<ByteString, Queue<Order>> queued = new LinkedHashMap<>();

    private int running;

    ServerSeals(ServiceContext context, NodeTable nodes, NodeLinks links, CapabilityIssuer issuer) {
        this.context = context;
        this.nodes = nodes;
        this.links = links;
        this.issuer = issuer;
    }

    /** Completes when a majority is sealed in the row's epoch. Call it only once for an epoch. */
    CompletableFuture<Digest> seal(
            ByteString holder, ChunkRow row, @Nullable Hint hint, boolean beforeCopy) {
        var order =
                new Order(
                        row,
                        hint,
                        beforeCopy,
                        context.clock().nanoTime(),
                        new CompletableFuture<>());
        queued.computeIfAbsent(holder, _ -> new ArrayDeque<>()).add(order);
        sendNext();
        return order.done;
    }

    private void sendNext() {
        while (running < ORDERS_MAX && !queued.isEmpty()) {
            var turn = queued.pollFirstEntry();
            Order order = turn.getValue().remove();
            if (!turn.getValue().isEmpty()) {
                queued.put(turn.getKey(), turn.getValue());
            }
            long nowNs = context.clock().nanoTime();
            if (nowNs - order.sinceNs >= QUEUED_MAX_NS) {
                order.done.completeExceptionally(
                        new FsException(Errno.EAGAIN, "too many seals wait"));
                continue;
            }
            running++;
            var _ =
                    links.seal(request(order, nowNs))
                            .whenCompleteAsync(
                                    (digest, failure) -> onEnded(order, digest, failure),
                                    context.executor());
        }
    }

    private MoveChunkRequest request(Order order, long nowNs) {
        ChunkRow row = order.row;
        ChunkRow origin = context.log().read(tables -> Copies.originOf(tables, row));
        ByteString capability =
                issuer.describe(
                        row, origin, 0, links.subject(), order.hint, CapabilityPermissions.SEAL);
        var request =
                MoveChunkRequest.newBuilder()
                        .setChunk(row.id().value())
                        .setSectors(RegisterCodec.CHUNK_SECTORS_MAX)
                        .setEpoch(row.epoch())
                        .setCopy(row.origin() != null)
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

    private void onEnded(Order order, Digest digest, @Nullable Throwable failure) {
        running--;
        if (failure == null) {
            order.done.complete(digest);
        } else {
            order.done.completeExceptionally(failure);
        }
        sendNext();
    }
}
