package org.keelfs.metadata.heal;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.namespace.ChunkRow;
import org.keelfs.namespace.Copies;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcReply;
import org.keelfs.security.capability.CapabilityRights;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.keelfs.wire.proto.MetadataProto.DropChunksRequest;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;

/**
 * Orders a storage node to copy and seal a chunk, and records the result (R9). Confined to the
 * service's executor.
 */
final class MoveDriver {
    /** One chunk at the lowest rate. */
    private static final long COPY_TIMEOUT_MS = 600_000;

    /** Other requests for the chunk wait for this long at most. */
    private static final long CHANGE_TIMEOUT_MS = 5_000;

    /** The same where replicas are healed: the seal may carry a whole chunk to each. */
    private static final long HEAL_TIMEOUT_MS = 25_000;

    /** Sectors of the largest chunk. Those behind the end of a smaller one were never written. */
    private static final int CHUNK_SECTORS_MAX = 16_384;

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final NodeTable nodes;
    private final NodeLinks links;
    private final Layouts layouts;
    private final CapabilityIssuer issuer;
    private final LostRanges lost;

    /**
     * Deletions that leave with the next task of the executor. Moves that end together share a
     * call.
     */
    private final Map<NodeId, List<DropChunk>> drops = new HashMap<>();

    MoveDriver(
            MetadataLog log,
            Executor executor,
            Clock clock,
            NodeTable nodes,
            NodeLinks links,
            Layouts layouts,
            CapabilityIssuer issuer,
            LostRanges lost) {
        this.log = log;
        this.executor = executor;
        this.clock = clock;
        this.nodes = nodes;
        this.links = links;
        this.layouts = layouts;
        this.issuer = issuer;
        this.lost = lost;
    }

    /**
     * Changes the replicas of a chunk: copies it to the nodes that join, seals it, and orders the
     * leaving nodes to delete their replicas. Answers the number of copied bytes.
     *
     * @param row the chunk before the change
     */
    CompletableFuture<Long> change(ChunkRow row, Reseal reseal, long bytesPerSecond) {
        var copied = CompletableFuture.completedFuture(0L);
        for (NodeId node : reseal.to().nodes()) {
            if (!row.replicas().contains(node)) {
                copied =
                        copied.thenComposeAsync(
                                bytes ->
                                        order(
                                                        row,
                                                        node,
                                                        null,
                                                        copying(bytesPerSecond),
                                                        COPY_TIMEOUT_MS)
                                                .thenApply(reply -> bytes + reply.getBytes()),
                                executor);
            }
        }
        return copied.thenComposeAsync(
                bytes -> seal(row, reseal, false).thenApply(_ -> bytes), executor);
    }

    /**
     * The same for the move of one replica, if the chunk is small. Answers nothing for a large
     * chunk, which stays as it is.
     */
    CompletableFuture<OptionalLong> moveIfSmall(ChunkRow row, Reseal move, long bytesPerSecond) {
        return order(
                        row,
                        move.sealer(),
                        null,
                        copying(bytesPerSecond).setSmall(true),
                        COPY_TIMEOUT_MS)
                .thenComposeAsync(
                        reply ->
                                reply.getLarge()
                                        ? CompletableFuture.completedFuture(OptionalLong.empty())
                                        : seal(row, move, true)
                                                .thenApply(_ -> OptionalLong.of(reply.getBytes())),
                        executor);
    }

    private static MoveChunkRequest.Builder copying(long bytesPerSecond) {
        return MoveChunkRequest.newBuilder().setBytesPerSecond(bytesPerSecond);
    }

    /** Brings the damaged sectors of a replica back from the other replicas. */
    CompletableFuture<Long> repairSectors(ChunkRow row, NodeId node) {
        return order(row, node, null, copying(0), COPY_TIMEOUT_MS)
                .thenApplyAsync(
                        reply -> {
                            if (reply.getLostSectors() > 0 && reply.getUnanswered()) {
                                throw new FsException(Errno.EIO, "a replica has not answered");
                            }
                            lost.onSearched(row.id(), node, reply, clock.nanoTime());
                            return reply.getBytes();
                        },
                        executor);
    }

    /** Seals the chunk in a fresh epoch, and puts the new set into effect. */
    private CompletableFuture<Void> seal(ChunkRow before, Reseal reseal, boolean small) {
        ChunkRow row = log.read(tables -> tables.chunk(before.id()));
        // A rescue may rest on the row's digest, and must not follow another one.
        if (row == null
                || !row.replicas().equals(before.replicas())
                || (reseal.rescues()
                        && (row.membersSince() != before.membersSince()
                                || !Objects.equals(row.hint(), before.hint())))
                || !layouts.beginChange(row)) {
            return CompletableFuture.failedFuture(
                    new FsException(Errno.EAGAIN, "the chunk has just changed"));
        }
        return layouts.drawForChange(row)
                .thenComposeAsync(fresh -> sealIn(fresh, reseal, small), executor)
                .whenCompleteAsync((_, _) -> layouts.endChange(row), executor);
    }

    private CompletableFuture<Void> sealIn(ChunkRow fresh, Reseal reseal, boolean small) {
        long timeoutMs = reseal.whole().isEmpty() ? CHANGE_TIMEOUT_MS : HEAL_TIMEOUT_MS;
        return order(
                        fresh,
                        reseal.sealer(),
                        reseal,
                        MoveChunkRequest.newBuilder().setSmall(small),
                        timeoutMs)
                .thenComposeAsync(
                        reply -> {
                            requireWanted(fresh.replicas(), reseal.to());
                            var there = reply.getDigest();
                            var digest = new Digest(there.getHigh(), there.getLow());
                            return layouts.commitChange(fresh, reseal.to(), digest)
                                    .thenAcceptAsync(
                                            row ->
                                                    onCommitted(
                                                            fresh.replicas(),
                                                            row,
                                                            reseal.sealer(),
                                                            reply),
                                            executor);
                        },
                        executor);
    }

    /** A drain or a removal has not counted the chunks that were still on their way to the node. */
    private void requireWanted(ReplicaSet before, ReplicaSet after) {
        for (NodeId node : after.nodes()) {
            FsException.require(
                    before.contains(node) || !nodes.isGivenUp(node),
                    Errno.EAGAIN,
                    "its new node is drained or removed");
        }
    }

    /** Orders the leaving nodes to delete their replicas, unless the sealer lacks sectors. */
    private void onCommitted(ReplicaSet before, ChunkRow row, NodeId sealer, MoveChunkReply reply) {
        if (!reply.getUnanswered()) {
            lost.onSearched(row.id(), sealer, reply, clock.nanoTime());
        }
        if (reply.getLostSectors() == 0) {
            before.nodes().stream()
                    .filter(node -> !row.replicas().contains(node))
                    .forEach(node -> giveAway(row.id(), node, row.epoch()));
        }
    }

    /** Orders nodes outside of the set to delete their replicas, when the set is on record. */
    void giveAway(ChunkRow row, Collection<NodeId> holders) {
        var _ =
                log.syncRead()
                        .thenRunAsync(
                                () ->
                                        holders.stream()
                                                .filter(node -> !row.replicas().contains(node))
                                                .forEach(
                                                        node ->
                                                                giveAway(
                                                                        row.id(),
                                                                        node,
                                                                        row.membersSince())),
                                executor);
    }

    /**
     * Orders the old node to delete its replica. A node that does not hear this gets the same order
     * for its next report.
     */
    private void giveAway(ChunkId chunk, NodeId out, long epoch) {
        if (nodes.isAlive(out, clock.nanoTime())) {
            List<DropChunk> waiting = drops.computeIfAbsent(out, _ -> new ArrayList<>());
            waiting.add(
                    DropChunk.newBuilder()
                            .setChunk(chunk.value())
                            .setFencedEpoch(epoch)
                            .setTombstone(true)
                            .build());
            if (waiting.size() == MessageLimits.DROPS_MAX) {
                sendDrops(out);
            } else if (waiting.size() == 1) {
                executor.execute(() -> sendDrops(out));
            }
        }
    }

    private void sendDrops(NodeId out) {
        List<DropChunk> waiting = drops.remove(out);
        RpcClient client = links.to(out);
        if (waiting != null && client != null) {
            var order = DropChunksRequest.newBuilder().addAllDrops(waiting).build();
            var _ =
                    client.call(RpcMethod.DROP_CHUNKS, order, CHANGE_TIMEOUT_MS)
                            .thenAccept(RpcReply::release);
        }
    }

    /**
     * Orders a node to copy the chunk, or to seal it.
     *
     * @param reseal null to copy
     * @param order with the fields that do not follow from the row
     */
    private CompletableFuture<MoveChunkReply> order(
            ChunkRow row,
            NodeId target,
            @Nullable Reseal reseal,
            MoveChunkRequest.Builder order,
            long timeoutMs) {
        RpcClient client = links.to(target);
        ByteString subject = nodes.subject(target);
        if (client == null || subject == null) {
            return CompletableFuture.failedFuture(
                    new FsException(
                            Errno.EIO, NodeNames.in(nodes).of(target) + " is not connected"));
        }
        order.setChunk(row.id().value())
                .setFamily(row.keyId())
                .setSectors(CHUNK_SECTORS_MAX)
                .setEpoch(row.epoch())
                .setCopy(row.origin() != null)
                .setRepairSectors(reseal == null && row.replicas().contains(target));
        ByteString member = describe(asSeen(row, reseal), subject);
        row.replicas().nodes().forEach(node -> order.addReplicas(replica(node, member)));
        if (reseal != null) {
            order.setRescue(reseal.rescues());
            Hint hint = row.hint();
            if (hint != null) {
                order.setHint(RegisterCodec.encode(hint));
            }
            reseal.voters().forEach(node -> order.addFrom(node.value()));
            reseal.whole().forEach(node -> order.addWhole(node.value()));
            // Only members have the origin of a copy.
            ChunkRow after = row.withoutOrigin().withReplicas(reseal.to());
            ByteString joining = describe(after, subject);
            for (NodeId node : reseal.to().nodes()) {
                order.addTo(node.value());
                if (!row.replicas().contains(node)) {
                    order.addReplicas(replica(node, joining));
                }
            }
        }
        return client.call(RpcMethod.MOVE_CHUNK, order.build(), timeoutMs)
                .thenApply(MoveDriver::taken);
    }

    /** The chunk as the capabilities of an order show it to its members. */
    private static ChunkRow asSeen(ChunkRow row, @Nullable Reseal reseal) {
        if (reseal == null) {
            // Any node can cause an order to copy. Requests of epoch 0 can change no replica.
            return row.withEpoch(0);
        }
        // No store is non-voting for a set of the fresh epoch.
        return reseal.rescues() ? row.withReplicas(row.replicas()) : row;
    }

    private ByteString describe(ChunkRow row, ByteString subject) {
        ChunkRow origin = log.read(tables -> Copies.originOf(tables, row));
        return issuer.describe(row, origin, 0, subject, null, CapabilityRights.HEAL);
    }

    private Replica replica(NodeId id, ByteString capability) {
        return nodes.describe(id, issuer.sign(id, capability), clock.nanoTime());
    }

    private static MoveChunkReply taken(RpcReply frame) {
        MoveChunkReply reply;
        try {
            reply = frame.decode(MoveChunkReply.parser());
        } finally {
            frame.release();
        }
        if (!reply.getRefused().isEmpty()) {
            throw new FsException(Errno.EIO, reply.getRefused());
        }
        return reply;
    }
}
