package org.keelfs.metadata.nodes;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.keelfs.base.Clock;
import org.keelfs.base.Futures;
import org.keelfs.model.NodeId;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;

/**
 * Checks that each live node is reachable, by sending an empty request to its port. Heartbeats
 * cannot show this: they travel from the node to the server, and so pass a firewall that keeps all
 * mounts out. Confined to the service's executor.
 */
public final class NodeProbes {
    /** Interval between rounds. It is longer than the pause between two connection attempts. */
    private static final long INTERVAL_NS = 3_000_000_000L;

    private static final long TIMEOUT_MS = 5_000;

    private final Executor executor;
    private final Clock clock;
    private final NodeTable nodes;
    private final NodeLinks links;
    private CompletableFuture<?> round = CompletableFuture.completedFuture(null);
    private long dueNs;

    public NodeProbes(Executor executor, Clock clock, NodeTable nodes, NodeLinks links) {
        this.executor = executor;
        this.clock = clock;
        this.nodes = nodes;
        this.links = links;
        this.dueNs = clock.nanoTime();
    }

    /** Begins the next round when it is due. */
    public void tick() {
        long nowNs = clock.nanoTime();
        if (round.isDone() && nowNs - dueNs >= 0) {
            dueNs = nowNs + INTERVAL_NS;
            round = answering();
        }
    }

    /** Probes all live nodes now, and returns those that respond. */
    public CompletableFuture<Set<NodeId>> answering() {
        Set<NodeId> answering = new HashSet<>();
        CompletableFuture<?>[] calls =
                nodes.living(clock.nanoTime()).stream()
                        .map(id -> probe(id, answering))
                        .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(calls).thenApply(_ -> answering);
    }

    private CompletableFuture<?> probe(NodeId id, Set<NodeId> answering) {
        RpcClient client = links.to(id);
        if (client == null) {
            return CompletableFuture.completedFuture(null);
        }
        return client.call(
                        Rpcs.SECTORS,
                        SectorBatchRequest.getDefaultInstance(),
                        List.of(),
                        TIMEOUT_MS)
                .handle(
                        (reply, failure) -> {
                            if (failure != null) {
                                return Futures.cause(failure) instanceof RpcException e
                                        && e.status() == RpcStatus.BUSY;
                            }
                            reply.release();
                            return true;
                        })
                .thenAcceptAsync(
                        answered -> {
                            nodes.onProbed(id, answered, clock.nanoTime());
                            if (answered) {
                                answering.add(id);
                            }
                        },
                        executor);
    }
}
