package org.keelfs.replica;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.SealPermits;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.CopySeal;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.register.OverwritingSeal;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.RescueSeal;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.rpc.RpcClient;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.NodeProto.Run;

/**
 * Holds a server's connections to storage nodes, and uses them to copy and seal chunks.
 * Thread-safe.
 */
public final class ReplicaClient implements AutoCloseable {
    private static final long ATTEMPT_NS = 1_000_000_000L;

    /** Time limit of a seal, which applications wait for. */
    public static final long SEAL_NS = 4_000_000_000L;

    /** Time limit of a seal that heals replicas, and so may carry a whole chunk to each. */
    private static final long HEAL_NS = 20_000_000_000L;

    /**
     * How long to wait for late replicas. A copy follows the seal at once, and a replica that is
     * not sealed by then would need all of its data again.
     */
    private static final long LATE_NS = 50_000_000;

    private final Function<Replica, RpcClient> connect;

    private final Map<String, PeerFrames> peers = new ConcurrentHashMap<>();

    /**
     * @param connect makes a client for the node of a replica
     */
    public ReplicaClient(Function<Replica, RpcClient> connect) {
        this.connect = connect;
    }

    /** The calls to these replicas, with their capabilities. */
    public ReplicaCalls calls(List<Replica> replicas) {
        return new ReplicaCalls(replicas, this::peer);
    }

    private PeerFrames peer(Replica node) {
        return peers.computeIfAbsent(
                node.getName() + "@" + node.getHost() + ":" + node.getPort(),
                _ -> new PeerFrames(connect.apply(node)));
    }

    /**
     * Seals a chunk in a fresh epoch: on a majority of the new set, and on all nodes that join or
     * have to be healed. Blocks.
     *
     * @param permits limits how many seals transfer data at once
     * @return the digest of the sealed replicas
     * @throws FsException EAGAIN if the chunk is not sealed
     */
    public Digest seal(MoveChunkRequest order, SealPermits permits) throws InterruptedException {
        var chunk = new ChunkId(order.getChunk());
        ReplicaCalls calls = calls(order.getReplicasList());
        if (order.getHolesCount() > 0) {
            return punchHoles(order, calls);
        }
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
        } else if (order.getOverwrites()) {
            round = new OverwritingSeal(plan);
        } else {
            round = order.getRescue() ? new RescueSeal(plan) : new SealRound(plan);
        }
        var caller = new RoundCaller<SealOutcome>(calls, permits, order.getSmall());
        SealOutcome outcome = caller.run(round, order.getAwaitsLate() ? LATE_NS : 0);
        if (!(outcome instanceof SealOutcome.Sealed opened)) {
            String why =
                    caller.fullNode() instanceof NodeId full
                            ? calls.name(full) + " is full"
                            : outcome.toString();
            throw new FsException(Errno.EAGAIN, "the chunk is not sealed: " + why);
        }
        return opened.digest();
    }

    /**
     * Punches the requested holes at all replicas. They are all sealed in the epoch, and no session
     * is using it.
     */
    private static Digest punchHoles(MoveChunkRequest order, ReplicaCalls calls)
            throws InterruptedException {
        Set<Digest> digests = new HashSet<>();
        for (Run hole : order.getHolesList()) {
            var trim =
                    new RegisterRequest.Write(
                            new ChunkId(order.getChunk()),
                            order.getEpoch(),
                            new SectorRun(hole.getFirst(), hole.getCount()),
                            new Timestamp(order.getEpoch(), 1, 0),
                            null,
                            false);
            digests.clear();
            for (NodeId node : nodes(order.getToList())) {
                digests.add(stored(calls, node, trim));
            }
        }
        FsException.require(digests.size() == 1, Errno.EAGAIN, "the replicas differ");
        return digests.iterator().next();
    }

    private static Digest stored(ReplicaCalls calls, NodeId node, RegisterRequest write)
            throws InterruptedException {
        try {
            PeerFrames.PeerAnswer answer = calls.send(node, write).get();
            answer.release();
            if (answer.reply() instanceof RegisterReply.Stored stored) {
                return stored.digest();
            }
            throw new FsException(Errno.EAGAIN, calls.name(node) + " answers " + answer.reply());
        } catch (ExecutionException e) {
            throw new FsException(
                    Errno.EAGAIN, calls.name(node) + ": " + Futures.cause(e).getMessage(), e);
        }
    }

    private static List<NodeId> nodes(List<Integer> numbers) {
        return numbers.stream().map(NodeId::new).toList();
    }

    @Override
    public void close() {
        peers.values().forEach(peer -> peer.client().close());
    }
}
