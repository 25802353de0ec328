package org.keelfs.node.heal;

import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.keelfs.base.FsException;
import org.keelfs.base.InvariantViolation;
import org.keelfs.base.ThrottledLog;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.StoreFailedException;
import org.keelfs.replica.ReplicaClient;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.RebuildProto.RebuildRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Executes the metadata server's requests to bring data to this node (R9). A request copies a chunk
 * while applications are using it, repairs the damaged sectors of a replica, lets a replica catch
 * up on missed writes (R7), or rebuilds a fragment of an erasure-coded chunk (pack). Thread-safe;
 * the requests run on the executors.
 */
public final class ReplicaPuller implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaPuller.class);

    private final ThrottledLog limited = new ThrottledLog(LOG::info);
    private final SectorStore store;
    private final RecentCopies recent;
    private final ChunkIndex index;
    private final Scrubber scrubber;
    private final Executor executor;
    private final Executor small;

    private final ReplicaClient peers;
    private final Consumer<Throwable> onFatal;

    private final CopyPace pace = new CopyPace(System.nanoTime());

    /**
     * @param executor runs the requests, which take seconds
     * @param small runs the requests for small chunks, all concurrently
     * @param connect creates a client for the node of a replica
     * @param onFatal called for bugs, after which the process must halt
     */
    public ReplicaPuller(
            SectorStore store,
            ChunkIndex index,
            Scrubber scrubber,
            Executor executor,
            Executor small,
            Function<Replica, RpcClient> connect,
            Consumer<Throwable> onFatal) {
        this.store = store;
        this.index = index;
        this.recent =
                new RecentCopies(
                        id -> {
                            var chunk = new ChunkId(id);
                            synchronized (index.lock(chunk)) {
                                return index.state(chunk) != null;
                            }
                        });
        this.scrubber = scrubber;
        this.executor = executor;
        this.small = small;
        this.peers = new ReplicaClient(connect);
        this.onFatal = onFatal;
    }

    /** Returns the chunks and fragments that this node was recently told to copy. */
    public RecentCopies recent() {
        return recent;
    }

    /** Queues a request to copy, repair or catch up a replica. Never blocks. */
    public void onOrder(RpcRequest request) {
        var order = request.decode(MoveChunkRequest.parser());
        if (!order.getRepairSectors()) {
            recent.add(order.getChunk(), System.nanoTime());
        }
        Executor moving = order.getSmall() ? small : executor;
        try {
            moving.execute(() -> answer(request, order));
        } catch (RejectedExecutionException e) {
            request.fail(RpcStatus.BUSY, "too many chunks are being copied to this node");
        }
    }

    private void answer(RpcRequest request, MoveChunkRequest order) {
        if (request.isCancelled()) {
            request.fail(RpcStatus.FAILED, "the request has waited too long");
        } else {
            request.reply(run(order, request::tellProgress));
        }
    }

    /**
     * Queues a request to rebuild a fragment. It shares its threads and rate limit with the copies.
     * Never blocks.
     */
    public void onRebuild(RpcRequest request, BufferPool pool) {
        var order = request.decode(RebuildRequest.parser());
        try {
            var calls = peers.calls(order.getSourcesList());
            var sources = new FragmentSources(order, calls::ask, pool, pace, request::tellProgress);
            var rebuild = new FragmentRebuild(store, index, order);
            rebuild.announce();
            recent.add(order.getId(), System.nanoTime());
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

    private MoveChunkReply run(MoveChunkRequest order, Runnable onProgress) {
        var chunk = new ChunkId(order.getChunk());
        var reply = MoveChunkReply.newBuilder();
        try {
            var calls = peers.calls(order.getReplicasList());
            var copy = new ReplicaCopy(store, index, scrubber, pace, order, calls, onProgress);
            if (order.getCatchUp()) {
                return reply.setCaughtUp(copy.catchUp()).setBytes(copy.bytes()).build();
            }
            if (!order.getRepairSectors() && !copy.run()) {
                return reply.setLarge(true).build();
            }
            // A source may have lost sectors that another replica has.
            copy.repairSectors(reply);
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

    @Override
    public void close() {
        peers.close();
    }
}
