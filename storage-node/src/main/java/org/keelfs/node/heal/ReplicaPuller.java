package org.keelfs.node.heal;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.InvariantViolation;
import org.keelfs.base.SealPermits;
import org.keelfs.base.ThrottledLog;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.StoreFailedException;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.CopySeal;
import org.keelfs.register.Hint;
import org.keelfs.register.RescueSeal;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.NodeProto.DigestValue;
import org.keelfs.wire.proto.RebuildProto.RebuildRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings a replica to this node on orders of the metadata server (R9). The first order copies what
 * the chunk has, while programs use it. The second one seals the chunk on its new replica set, with
 * this node in it, and so brings what has changed since. A third kind of order repairs the damaged
 * sectors of a member. A fourth one lets a member catch up (R7). A fifth one rebuilds a fragment of
 * a pack. Any thread; the executor runs the orders.
 */
public final class ReplicaPuller implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaPuller.class);

    private static final long ATTEMPT_NS = 1_000_000_000L;

    /** Less than the metadata server waits. */
    private static final long SEAL_NS = 4_000_000_000L;

    /** The same where replicas are healed: the seal may carry a whole chunk to each. */
    private static final long HEAL_NS = 20_000_000_000L;

    /**
     * A copy follows the seal at once. A replica that is not sealed by then would need all of its
     * bytes again.
     */
    private static final long LATE_NS = 50_000_000;

    private final ThrottledLog limited = new ThrottledLog(LOG::info);
    private final SectorStore store;
    private final ChunkIndex index;
    private final Scrubber scrubber;
    private final Executor executor;
    private final Executor small;
    private final Executor sealing;
    private final Function<Replica, RpcClient> connect;
    private final Consumer<Throwable> onFatal;
    private final Map<String, PeerFrames> peers = new ConcurrentHashMap<>();
    private final CopyPace pace = new CopyPace(System.nanoTime());
    private final SealPermits sealPermits = new SealPermits();

    /**
     * @param executor runs orders, which take seconds
     * @param small runs the orders for small chunks, all at a time
     * @param sealing runs the seals for readers, which must not wait behind a copy
     * @param connect makes a client for the node of a replica
     * @param onFatal called for bugs: the process has to halt
     */
    public ReplicaPuller(
            SectorStore store,
            ChunkIndex index,
            Scrubber scrubber,
            Executor executor,
            Executor small,
            Executor sealing,
            Function<Replica, RpcClient> connect,
            Consumer<Throwable> onFatal) {
        this.store = store;
        this.index = index;
        this.scrubber = scrubber;
        this.executor = executor;
        this.small = small;
        this.sealing = sealing;
        this.connect = connect;
        this.onFatal = onFatal;
    }

    /** Takes an order. Never waits. */
    public void onOrder(RpcRequest request) {
        var order = request.decode(MoveChunkRequest.parser());
        Executor moving = order.getSmall() ? small : executor;
        try {
            (order.getOnlySeal() ? sealing : moving).execute(() -> answer(request, order));
        } catch (RejectedExecutionException e) {
            request.fail(RpcStatus.BUSY, "too many chunks are being copied to this node");
        }
    }

    private void answer(RpcRequest request, MoveChunkRequest order) {
        if (request.isCancelled()) {
            request.fail(RpcStatus.FAILED, "the order has waited too long");
        } else {
            request.reply(run(order, request::tellProgress));
        }
    }

    /**
     * Takes an order to rebuild a fragment. It shares threads and rate limit with the copies. Never
     * waits.
     */
    public void onRebuild(RpcRequest request, BufferPool pool) {
        var order = request.decode(RebuildRequest.parser());
        try {
            var calls = new ReplicaCalls(order.getSourcesList(), this::peer);
            var sources = new FragmentSources(order, calls::ask, pool, pace, request::tellProgress);
            var rebuild = new FragmentRebuild(store, index, order);
            rebuild.announce();
            executor.execute(
                    () -> {
                        try {
                            request.reply(rebuild.run(sources));
                        } catch (InvariantViolation e) {
                            request.fail(RpcStatus.FAILED, "a bug; the node's log says more");
                            onFatal.accept(e);
                        }
                    });
        } catch (FsException | StoreFailedException e) {
            request.fail(RpcStatus.FAILED, String.valueOf(e.getMessage()));
        } catch (RejectedExecutionException e) {
            request.fail(RpcStatus.BUSY, "too many chunks are being copied to this node");
        }
    }

    private PeerFrames peer(Replica node) {
        return peers.computeIfAbsent(
                node.getName() + "@" + node.getHost() + ":" + node.getPort(),
                _ -> new PeerFrames(connect.apply(node)));
    }

    private MoveChunkReply run(MoveChunkRequest order, Runnable onProgress) {
        var chunk = new ChunkId(order.getChunk());
        var reply = MoveChunkReply.newBuilder();
        try {
            var calls = new ReplicaCalls(order.getReplicasList(), this::peer);
            var copy = new ReplicaCopy(store, index, scrubber, pace, order, calls, onProgress);
            if (order.getCatchUp()) {
                return reply.setCaughtUp(copy.catchUp()).setBytes(copy.bytes()).build();
            }
            if (order.getToCount() != 0) {
                reply.setDigest(seal(chunk, order, calls, onProgress));
            } else if (!order.getRepairSectors() && !copy.run()) {
                return reply.setLarge(true).build();
            }
            if (!order.getOnlySeal()) {
                // A source may have lost sectors that another replica has.
                copy.repairSectors(reply);
            }
        } catch (FsException | RpcException | StoreFailedException | BudgetExceededException e) {
            limited.say(e.getClass(), chunk + " does not come here yet: " + e.getMessage());
            reply.setRefused(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            reply.setRefused("this node stops");
        } catch (InvariantViolation e) {
            LOG.error("moving {} failed: a bug", chunk, e);
            onFatal.accept(e);
            reply.setRefused("a bug; the node's log says more");
        }
        return reply.build();
    }

    /**
     * Seals the chunk in a fresh epoch: on a majority of the new set, and on all nodes that join or
     * have to be healed.
     */
    private DigestValue seal(
            ChunkId chunk, MoveChunkRequest order, ReplicaCalls calls, Runnable onProgress)
            throws InterruptedException {
        var grant =
                new ChunkGrant(
                        chunk,
                        order.getEpoch(),
                        new ReplicaSet(nodes(order.getToList())),
                        new SectorRun(0, order.getSectors()),
                        ChunkGrant.Mode.READ,
                        new SessionId(0));
        List<NodeId> whole = nodes(order.getWholeList());
        long limitNs = whole.isEmpty() ? SEAL_NS : HEAL_NS;
        var times = new RoundTimes(ATTEMPT_NS, System.nanoTime() + limitNs);
        var voters = new ReplicaSet(nodes(order.getFromList()));
        Hint hint = order.hasHint() ? RegisterCodec.decode(order.getHint()) : null;
        var plan = new SealPlan(grant, voters, whole, hint, times);
        SealRound round;
        if (order.getCopy()) {
            round = new CopySeal(plan);
        } else {
            round = order.getRescue() ? new RescueSeal(plan) : new SealRound(plan);
        }
        var caller =
                new RoundCaller<SealOutcome>(
                        calls, onProgress, order.getSmall() ? null : sealPermits);
        SealOutcome outcome = caller.run(round, order.getAwaitsLate() ? LATE_NS : 0);
        if (!(outcome instanceof SealOutcome.Sealed opened)) {
            String why =
                    caller.fullNode() instanceof NodeId full
                            ? calls.name(full) + " is full"
                            : outcome.toString();
            throw new FsException(Errno.EAGAIN, "the chunk is not sealed: " + why);
        }
        return DigestValue.newBuilder()
                .setHigh(opened.digest().high())
                .setLow(opened.digest().low())
                .build();
    }

    private static List<NodeId> nodes(List<Integer> numbers) {
        return numbers.stream().map(NodeId::new).toList();
    }

    @Override
    public void close() {
        peers.values().forEach(peer -> peer.client().close());
    }
}
