package org.keelfs.metadata.heal;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.replica.ReplicaClient;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.ChunkRow;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.InspectProto.InspectChunksRequest;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.keelfs.wire.proto.MetadataProto.DropChunksRequest;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply.CatchUpResult;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.NodeProto.Run;

/**
 * Carries out a change of a chunk's replicas (R9). It instructs a storage node to copy the chunk
 * while the chunk stays in use, then seals the chunk in a fresh epoch and commits the new replica
 * set. It also drives the repair of stale and damaged replicas. Confined to the service's executor.
 */
final class MoveDriver {
    /** Timeout of a copy, long enough for one chunk at the lowest rate. */
    private static final long COPY_TIMEOUT_MS = 600_000;

    /** Other requests for the chunk wait for this long at most. */
    private static final long CHANGE_TIMEOUT_MS = 5_000;

    /**
     * Limit on how long a chunk stays closed, regardless of progress, for a seal that has little
     * data to transfer.
     */
    private static final long CLOSED_MS_MAX = 7_000;

    /**
     * If the copy transferred fewer bytes than this, a failed seal cannot be due to the amount of
     * data that it had to transfer.
     */
    private static final long BUSY_BYTES = 1 << 20;

    /** How long a catch-up may make no progress. It may be queued behind several others. */
    private static final long CATCH_UP_TIMEOUT_MS = 120_000;

    /**
     * Maximum requests in one catch-up. Several may be needed, because mounts that take turns
     * writing a chunk end each epoch quickly.
     */
    private static final int CATCH_UP_ORDERS_MAX = 32;

    /**
     * How long mounts that take turns writing a chunk wait for a catch-up in a fresh epoch. They
     * then get the chunk for twice this time.
     */
    private static final long SLICE_MS = 500;

    /** Sectors of the largest chunk. Those beyond the end of a smaller one were never written. */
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
     * Deletions to be sent by the next task of the executor, so that moves that end together share
     * one call.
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
     * Changes the replicas of a chunk: copies it to the nodes that join, seals it, and instructs
     * the leaving nodes to delete their replicas. Completes with the number of copied bytes.
     *
     * @param row the chunk before the change
     */
    CompletableFuture<Long> change(ChunkRow row, Reseal reseal, long bytesPerSecond) {
        return change(row, reseal, bytesPerSecond, !reseal.to().equals(row.replicas()));
    }

    /**
     * Copies and seals a chunk. Applications may rewrite a chunk faster than a node copies it, so
     * that every short seal times out. Such a change is repeated once, with a seal that may
     * transfer the whole chunk.
     *
     * @param prepared whether the seal has little data to transfer
     */
    private CompletableFuture<Long> change(
            ChunkRow row, Reseal reseal, long bytesPerSecond, boolean prepared) {
        var copied = CompletableFuture.completedFuture(0L);
        for (NodeId node : reseal.to().nodes()) {
            if (!row.replicas().contains(node)) {
                copied =
                        copied.thenComposeAsync(
                                bytes ->
                                        order(row, node, copying(bytesPerSecond))
                                                .thenApply(reply -> bytes + reply.getBytes()),
                                executor);
            }
        }
        return copied.thenComposeAsync(
                bytes -> {
                    long beganNs = clock.nanoTime();
                    return whileClosed(row, reseal, fresh -> sealIn(fresh, reseal, false, prepared))
                            .thenApply(_ -> 0L)
                            .exceptionallyComposeAsync(
                                    failure ->
                                            prepared
                                                            && bytes > BUSY_BYTES
                                                            && clock.nanoTime() - beganNs
                                                                    >= ReplicaClient.SEAL_NS
                                                            && addsRedundancy(row, reseal)
                                                    ? change(
                                                            row,
                                                            reseal.carryingAll(row.replicas()),
                                                            bytesPerSecond,
                                                            false)
                                                    : CompletableFuture.failedFuture(failure),
                                    executor)
                            .thenApply(more -> bytes + more);
                },
                executor);
    }

    /**
     * Whether the set grows, or replaces a dead or drained node. Only that justifies a long seal.
     */
    private boolean addsRedundancy(ChunkRow row, Reseal reseal) {
        return reseal.to().size() > row.replicas().size()
                || row.replicas().nodes().stream()
                        .filter(node -> !reseal.to().contains(node))
                        .anyMatch(
                                node ->
                                        !nodes.isAlive(node, clock.nanoTime())
                                                || nodes.isGivenUp(node));
    }

    /**
     * Changes the replicas like {@link #change}, for a set that nodes join, but only if the chunk
     * is small. A large chunk is left unchanged, and the result is empty.
     */
    CompletableFuture<OptionalLong> moveIfSmall(ChunkRow row, Reseal move, long bytesPerSecond) {
        var copies =
                move.to().nodes().stream()
                        .filter(node -> !row.replicas().contains(node))
                        .map(node -> order(row, node, copying(bytesPerSecond).setSmall(true)))
                        .toList();
        return Futures.all(copies)
                .thenComposeAsync(
                        replies ->
                                replies.stream().anyMatch(MoveChunkReply::getLarge)
                                        ? CompletableFuture.completedFuture(OptionalLong.empty())
                                        : whileClosed(
                                                        row,
                                                        move,
                                                        fresh -> sealIn(fresh, move, true, true))
                                                .thenApply(
                                                        _ ->
                                                                OptionalLong.of(
                                                                        replies.stream()
                                                                                .mapToLong(
                                                                                        MoveChunkReply
                                                                                                ::getBytes)
                                                                                .sum())),
                        executor);
    }

    /**
     * Changes the replicas to a smaller set. The remaining members first read all their sectors,
     * because the leaving ones might have the only intact copies.
     */
    CompletableFuture<Long> shrink(ChunkRow row, Reseal reseal, BooleanSupplier isStillWanted) {
        return Futures.all(reseal.to().nodes().stream().map(node -> scrub(row.id(), node)).toList())
                .thenComposeAsync(
                        damaged -> {
                            FsException.require(
                                    !damaged.contains(true),
                                    Errno.EIO,
                                    "a replica has damaged sectors: see keelfs fsck");
                            FsException.require(
                                    isStillWanted.getAsBoolean(),
                                    Errno.EAGAIN,
                                    "the number of replicas or a node's duty has just changed");
                            return change(row, reseal, 0);
                        },
                        executor);
    }

    /**
     * Scrubs a replica, and completes with whether it has damaged sectors. The node then reports
     * and repairs them.
     */
    private CompletableFuture<Boolean> scrub(ChunkId chunk, NodeId node) {
        RpcClient client = links.to(node);

        if (client == null) {
            return notConnected(node);
        }

        return client.call(
                        Rpcs.INSPECT_CHUNKS,
                        InspectChunksRequest.newBuilder()
                                .addChunks(chunk.value())
                                .setScrub(true)
                                .build(),
                        CATCH_UP_TIMEOUT_MS)
                .thenApply(reply -> reply.getChunks(0).getDamaged());
    }

    private <T> CompletableFuture<T> notConnected(NodeId node) {
        return CompletableFuture.failedFuture(
                new FsException(Errno.EIO, NodeNames.in(nodes).of(node) + " is not connected"));
    }

    /**
     * Turns the first runs of sectors that no member can read into holes. The chunk is closed
     * during the operation, so that no application can have rewritten them. Completes with the
     * number of runs.
     */
    CompletableFuture<Long> punchHoles(ChunkRow row) {
        List<NodeId> members = row.replicas().nodes();
        for (NodeId node : members) {
            if (!nodes.answers(node, clock.nanoTime())) {
                return notConnected(node);
            }
        }
        var all = new Reseal(members.getFirst(), members, row.replicas(), members, false);
        return whileClosed(
                row,
                all,
                fresh ->
                        links.seal(
                                        complete(
                                                withReplicas(
                                                        copying(0), fresh, all, links.subject()),
                                                fresh))
                                .thenComposeAsync(
                                        digest ->
                                                Futures.all(
                                                                members.stream()
                                                                        .map(
                                                                                node ->
                                                                                        send(
                                                                                                fresh,
                                                                                                node,
                                                                                                CHANGE_TIMEOUT_MS,
                                                                                                subject ->
                                                                                                        withReplicas(
                                                                                                                copying(
                                                                                                                                0)
                                                                                                                        .setSmall(
                                                                                                                                true)
                                                                                                                        .setRepairSectors(
                                                                                                                                true),
                                                                                                                fresh,
                                                                                                                null,
                                                                                                                subject)))
                                                                        .toList())
                                                        .thenComposeAsync(
                                                                replies ->
                                                                        punch(
                                                                                fresh,
                                                                                digest,
                                                                                LostRanges
                                                                                        .lostAtAll(
                                                                                                replies)),
                                                                executor),
                                        executor));
    }

    private CompletableFuture<Long> punch(ChunkRow fresh, Digest sealed, List<Run> holes) {
        var plan = MoveChunkRequest.newBuilder().addAllHoles(holes);
        ByteString writes =
                issuer.describe(fresh, null, 0, links.subject(), null, CapabilityPermissions.WRITE);
        fresh.replicas()
                .nodes()
                .forEach(node -> plan.addTo(node.value()).addReplicas(replica(node, writes)));
        return (holes.isEmpty()
                        ? CompletableFuture.completedFuture(sealed)
                        : links.seal(complete(plan, fresh)))
                .thenComposeAsync(
                        digest -> layouts.commitChange(fresh, fresh.replicas(), digest), executor)
                .thenApply(_ -> (long) holes.size());
    }

    private static MoveChunkRequest.Builder copying(long bytesPerSecond) {
        return MoveChunkRequest.newBuilder().setBytesPerSecond(bytesPerSecond);
    }

    private Executor after(long ms) {
        return task ->
                CompletableFuture.delayedExecutor(ms, TimeUnit.MILLISECONDS)
                        .execute(() -> executor.execute(task));
    }

    /** As {@link #change}, but members catch up first. No seal waits for a member that cannot. */
    CompletableFuture<Long> repair(
            ChunkRow row, Reseal reseal, LaggingMembers lagging, long bytesPerSecond) {
        var repair = new MemberRepair(row, reseal, lagging, bytesPerSecond);
        CompletableFuture<?> done = CompletableFuture.completedFuture(null);
        for (NodeId member : lagging.members()) {
            done =
                    done.thenComposeAsync(_ -> repair.catchUp(member, 0), executor)
                            .handleAsync(
                                    (result, failure) -> repair.onEnded(member, result, failure),
                                    executor);
        }
        return done.thenComposeAsync(_ -> repair.seal(), executor);
    }

    /** One repair of a chunk. */
    private final class MemberRepair {
        private final ChunkRow before;
        private final LaggingMembers lagging;
        private final long bytesPerSecond;
        private final Set<CatchUpResult> results = EnumSet.noneOf(CatchUpResult.class);
        private Reseal reseal;
        private long bytes;
        private String failed = "";

        MemberRepair(ChunkRow before, Reseal reseal, LaggingMembers lagging, long bytesPerSecond) {
            this.before = before;
            this.reseal = reseal;
            this.lagging = lagging;
            this.bytesPerSecond = bytesPerSecond;
        }

        private ChunkRow row() {
            ChunkRow row = log.read(tables -> tables.chunk(before.id()));
            if (row == null || !row.replicas().equals(before.replicas())) {
                throw new FsException(Errno.EAGAIN, "the chunk has just changed");
            }
            return row;
        }

        /** Catches a member up, alternating between the current epoch and a fresh one. */
        CompletableFuture<CatchUpResult> catchUp(NodeId member, int orders) {
            FsException.require(
                    orders < CATCH_UP_ORDERS_MAX, Errno.EAGAIN, "the epoch changes all the time");
            FsException.require(!nodes.isFull(member), Errno.ENOSPC, "no space on the disk");
            ChunkRow row = row();
            boolean fresh = !row.opened() || orders % 2 == 1;
            return (fresh ? orderInFreshEpoch(row, member) : orderCatchUp(row, member))
                    .thenComposeAsync(
                            reply -> {
                                bytes += reply.getBytes();
                                var result = CompletableFuture.completedFuture(reply.getCaughtUp());
                                return reply.getCaughtUp() != CatchUpResult.STALE_EPOCH
                                        ? result
                                        : result.thenComposeAsync(
                                                _ -> catchUp(member, orders + 1),
                                                after(fresh ? 2 * SLICE_MS : 0));
                            },
                            executor);
        }

        /**
         * Runs a catch-up in a fresh epoch, in which only a majority is sealed. After its time
         * slice the catch-up continues until a mount ends the epoch.
         */
        private CompletableFuture<MoveChunkReply> orderInFreshEpoch(ChunkRow row, NodeId member) {
            var open = Reseal.open(row.replicas(), reseal.repairer());
            return whileClosed(
                            row,
                            open,
                            fresh ->
                                    sealIn(fresh, open, false, false)
                                            .thenComposeAsync(
                                                    _ -> slice(orderCatchUp(row(), member)),
                                                    executor))
                    .thenCompose(Supplier::get);
        }

        private static <T> CompletableFuture<Supplier<CompletableFuture<T>>> slice(
                CompletableFuture<T> order) {
            Supplier<CompletableFuture<T>> rest = () -> order;
            return order.handle((_, _) -> rest)
                    .completeOnTimeout(rest, SLICE_MS, TimeUnit.MILLISECONDS);
        }

        private CompletableFuture<MoveChunkReply> orderCatchUp(ChunkRow row, NodeId member) {
            FsException.require(row.opened(), Errno.EAGAIN, "the chunk has just changed");
            return send(
                    row,
                    member,
                    CATCH_UP_TIMEOUT_MS,
                    subject -> {
                        var order = copying(bytesPerSecond).setRepairSectors(true).setCatchUp(true);
                        ByteString reads =
                                issuer.describe(
                                        row, null, 0, subject, null, CapabilityPermissions.OF_PEER);
                        lagging.sources().stream()
                                .filter(node -> !node.equals(member))
                                .forEach(node -> order.addReplicas(replica(node, reads)));
                        return order;
                    });
        }

        /** Returns whether the member has caught up as far as it can. */
        boolean onEnded(NodeId member, CatchUpResult result, @Nullable Throwable failure) {
            if (failure == null) {
                results.add(result);
            } else {
                reseal = reseal.without(member);
                failed =
                        NodeNames.in(nodes).of(member)
                                + " cannot catch up: "
                                + Futures.cause(failure).getMessage();
            }
            return failure == null;
        }

        CompletableFuture<Long> seal() {
            boolean prepared = !reseal.rescues();
            boolean needed =
                    !prepared
                            || !reseal.to().equals(before.replicas())
                            || (!results.isEmpty() && !mayStayOpen());
            return (needed
                            ? change(before, reseal, bytesPerSecond, prepared)
                            : CompletableFuture.completedFuture(0L))
                    .thenApply(
                            more -> {
                                FsException.require(failed.isEmpty(), Errno.EIO, failed);
                                return bytes + more;
                            });
        }

        private boolean mayStayOpen() {
            if (!lagging.onlyMissedWrites()) {
                return false;
            }
            if (results.contains(CatchUpResult.NEEDS_SEAL)) {
                // A seal would make applications wait for a slow disk. A mount that needs the
                // replica seals it.
                ChunkRow row = row();
                boolean busy =
                        row.lastWriter() != 0
                                || row.epoch() != Math.max(before.epoch(), row.membersSince());
                return (lagging.first() || bytes > 0)
                        && busy
                        && lagging.members().stream().anyMatch(nodes::isSlow);
            }
            return lagging.first() || bytes > 0 || !failed.isEmpty();
        }
    }

    /**
     * Restores the damaged sectors of a replica from the other replicas. Completes with the number
     * of sectors that have no intact copy.
     */
    CompletableFuture<Long> repairSectors(ChunkRow row, NodeId node) {
        return order(row, node, copying(0))
                .thenApplyAsync(
                        reply -> {
                            if (reply.getLostSectors() > 0 && reply.getUnanswered()) {
                                throw new FsException(Errno.EIO, "a replica has not responded");
                            }
                            lost.onSearched(row.id(), node, reply, clock.nanoTime());
                            return (long) reply.getLostSectors();
                        },
                        executor);
    }

    /**
     * Allocates a fresh epoch for a seal and runs the work. Requests for the chunk wait until the
     * work is done.
     */
    private <T> CompletableFuture<T> whileClosed(
            ChunkRow before, Reseal reseal, Function<ChunkRow, CompletableFuture<T>> work) {
        ChunkRow row = log.read(tables -> tables.chunk(before.id()));
        // A rescue may rely on the row's digest, so it must not follow another rescue.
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
                .thenComposeAsync(work, executor)
                .whenCompleteAsync((_, _) -> layouts.endChange(row), executor);
    }

    /** Seals the chunk, and puts the new set into effect. */
    private CompletableFuture<Void> sealIn(
            ChunkRow fresh, Reseal reseal, boolean small, boolean prepared) {
        var plan =
                withReplicas(
                        MoveChunkRequest.newBuilder().setSmall(small),
                        fresh,
                        reseal,
                        links.subject());
        CompletableFuture<Digest> digest = links.seal(complete(plan, fresh));
        // A source may have lost sectors that a leaving replica has. The request is marked small
        // so that it does not queue behind a large copy.
        var repair = MoveChunkRequest.newBuilder().setSmall(true).setRepairSectors(true);
        CompletableFuture<MoveChunkReply> sealed =
                digest.thenComposeAsync(
                        _ ->
                                send(
                                        fresh,
                                        reseal.repairer(),
                                        CHANGE_TIMEOUT_MS,
                                        subject -> withReplicas(repair, fresh, null, subject)),
                        executor);
        var _ = sealed.whenComplete((_, _) -> digest.cancel(true));
        if (prepared) {
            after(CLOSED_MS_MAX)
                    .execute(
                            () ->
                                    sealed.completeExceptionally(
                                            new FsException(
                                                    Errno.EAGAIN, "its seal takes too long")));
        }
        return sealed.thenComposeAsync(
                reply -> {
                    requireWanted(fresh.replicas(), reseal.to());
                    return layouts.commitChange(fresh, reseal.to(), digest.join())
                            .thenAcceptAsync(
                                    row ->
                                            onCommitted(
                                                    fresh.replicas(),
                                                    row,
                                                    reseal.repairer(),
                                                    reply),
                                    executor);
                },
                executor);
    }

    /**
     * Throws if a new member has been drained or removed, because that decision did not count
     * chunks still being copied to the node.
     */
    private void requireWanted(ReplicaSet before, ReplicaSet after) {
        for (NodeId node : after.nodes()) {
            FsException.require(
                    before.contains(node) || !nodes.isGivenUp(node),
                    Errno.EAGAIN,
                    "its new node is drained or removed");
        }
    }

    /** Instructs the leaving nodes to delete their replicas, unless the repairer lacks sectors. */
    private void onCommitted(
            ReplicaSet before, ChunkRow row, NodeId repairer, MoveChunkReply reply) {
        if (!reply.getUnanswered()) {
            lost.onSearched(row.id(), repairer, reply, clock.nanoTime());
        }
        if (reply.getLostSectors() == 0) {
            before.nodes().stream()
                    .filter(node -> !row.replicas().contains(node))
                    .forEach(node -> giveAway(row.id(), node, row.epoch()));
        }
    }

    /**
     * Instructs nodes outside the set to delete their replicas, once the set is durable in the log.
     */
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
     * Instructs the old node to delete its replica. A node that misses this gets the same
     * instruction in response to its next chunk report.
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
            var _ = client.call(Rpcs.DROP_CHUNKS, order, CHANGE_TIMEOUT_MS);
        }
    }

    /**
     * Instructs a node to copy the chunk, or a member to repair its sectors.
     *
     * @param order the request, with the fields that are not derived from the row
     */
    private CompletableFuture<MoveChunkReply> order(
            ChunkRow row, NodeId target, MoveChunkRequest.Builder order) {
        order.setRepairSectors(row.replicas().contains(target));
        return send(
                row, target, COPY_TIMEOUT_MS, subject -> withReplicas(order, row, null, subject));
    }

    /**
     * @param order builds the request from the subject of the target's certificate
     */
    private CompletableFuture<MoveChunkReply> send(
            ChunkRow row,
            NodeId target,
            long timeoutMs,
            Function<ByteString, MoveChunkRequest.Builder> order) {
        RpcClient client = links.to(target);
        ByteString subject = nodes.subject(target);
        if (client == null || subject == null) {
            return notConnected(target);
        }
        return client.call(Rpcs.MOVE_CHUNK, complete(order.apply(subject), row), timeoutMs)
                .thenApply(MoveDriver::taken);
    }

    private static MoveChunkRequest complete(MoveChunkRequest.Builder order, ChunkRow row) {
        return order.setChunk(row.id().value())
                .setFamily(row.keyId())
                .setSectors(CHUNK_SECTORS_MAX)
                .setEpoch(row.epoch())
                .setCopy(row.origin() != null)
                .build();
    }

    /**
     * @param reseal the planned seal, or null for a request to a node
     */
    private MoveChunkRequest.Builder withReplicas(
            MoveChunkRequest.Builder order,
            ChunkRow row,
            @Nullable Reseal reseal,
            ByteString subject) {
        ByteString member = describe(asSeen(row, reseal), subject);
        row.replicas().nodes().forEach(node -> order.addReplicas(replica(node, member)));
        if (reseal != null) {
            order.setRescue(reseal.rescues()).setOverwrites(reseal.overwrites());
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
        return order;
    }

    /** The chunk as the capabilities in a request present it to its members. */
    private static ChunkRow asSeen(ChunkRow row, @Nullable Reseal reseal) {
        if (reseal == null) {
            // Any node can trigger a copy request, so use epoch 0, in which no replica can be
            // changed.
            return row.withEpoch(0);
        }
        // No store is non-voting for a set of the fresh epoch.
        return reseal.rescues() ? row.withReplicas(row.replicas()) : row;
    }

    private ByteString describe(ChunkRow row, ByteString subject) {
        ChunkRow origin = log.read(tables -> Copies.originOf(tables, row));
        return issuer.describe(row, origin, 0, subject, null, CapabilityPermissions.HEAL);
    }

    private Replica replica(NodeId id, ByteString capability) {
        return nodes.describe(id, issuer.sign(id, capability), clock.nanoTime());
    }

    private static MoveChunkReply taken(MoveChunkReply reply) {
        if (!reply.getRefused().isEmpty()) {
            throw new FsException(Errno.EIO, reply.getRefused());
        }
        return reply;
    }
}
