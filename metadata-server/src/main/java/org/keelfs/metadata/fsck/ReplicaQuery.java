package org.keelfs.metadata.fsck;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.metadata.fsck.Replica.State;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.register.Digest;
import org.keelfs.register.NonVoting;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterReply.Reason;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.ChunkRow;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * Queries the nodes for the seals and digests of chunks. It uses each chunk's current epoch, so
 * that a seal or write in progress is not disturbed. Confined to the service's executor.
 */
public final class ReplicaQuery {
    /** Maximum chunks in one query. Issuing their capabilities takes a millisecond. */
    static final int CHUNKS_MAX = 128;

    /**
     * The reply to STAMPS contains the digest of the whole chunk, however few sectors are
     * requested.
     */
    private static final SectorRun ONE = new SectorRun(0, 1);

    private final Clock clock;
    private final NodeTable nodes;
    private final NodeLinks links;
    private final CapabilityIssuer issuer;

    /** Requests to one node. */
    private static final class Batch {
        final List<ChunkId> chunks = new ArrayList<>();
        final List<SignedCapability> capabilities = new ArrayList<>();
        final List<RegisterCodec.Operation> operations = new ArrayList<>();

        void add(ChunkId chunk, long epoch, SignedCapability capability) {
            var stamps = new RegisterRequest.Stamps(chunk, epoch, ONE);
            operations.add(new RegisterCodec.Operation(chunks.size(), stamps));
            capabilities.add(capability);
            chunks.add(chunk);
        }
    }

    public ReplicaQuery(Clock clock, NodeTable nodes, NodeLinks links, CapabilityIssuer issuer) {
        this.clock = clock;
        this.nodes = nodes;
        this.links = links;
        this.issuer = issuer;
    }

    /** Returns the replicas of each chunk, in the order of the rows and of their replica sets. */
    CompletableFuture<List<List<Replica>>> ask(List<ChunkRow> rows) {
        Map<NodeId, Batch> batches = new TreeMap<>();
        List<List<Replica>> unanswered = new ArrayList<>();
        ByteString subject = links.subject();
        for (ChunkRow row : rows) {
            ByteString capability =
                    issuer.describe(row, null, 0, subject, null, CapabilityPermissions.HEAL);
            List<Replica> replicas = new ArrayList<>();
            for (NodeId node : row.replicas().nodes()) {
                State state = state(node);
                if (state == State.UNANSWERED && row.origin() != null) {
                    // The copy was never OPEN. A query would stop the node from copying the origin.
                    state = State.VOTES;
                }
                replicas.add(Replica.of(node, state));
                if (state == State.UNANSWERED) {
                    batches.computeIfAbsent(node, _ -> new Batch())
                            .add(row.id(), row.epoch(), issuer.sign(node, capability));
                }
            }
            unanswered.add(replicas);
        }
        return send(rows, batches, unanswered);
    }

    private CompletableFuture<List<List<Replica>>> send(
            List<ChunkRow> rows, Map<NodeId, Batch> batches, List<List<Replica>> unanswered) {
        Map<NodeId, NonVoting> nonVoting = new HashMap<>();
        nodes.all().forEach(node -> nonVoting.put(node.row().id(), node.row().nonVoting()));
        Map<NodeId, CompletableFuture<Map<ChunkId, Replica>>> answers = new HashMap<>();
        batches.forEach((node, batch) -> answers.put(node, call(node, batch)));
        return CompletableFuture.allOf(answers.values().toArray(CompletableFuture<?>[]::new))
                .thenApply(
                        _ -> {
                            for (int i = 0; i < rows.size(); i++) {
                                ChunkId chunk = rows.get(i).id();
                                long since = rows.get(i).membersSince();
                                unanswered
                                        .get(i)
                                        .replaceAll(
                                                r ->
                                                        withVote(
                                                                answered(answers, chunk, r),
                                                                nonVoting,
                                                                since));
                            }
                            return unanswered;
                        });
    }

    /**
     * Marks a replica as non-voting where that applies, because a non-voting node replies to
     * healing queries like any other.
     */
    private static Replica withVote(
            Replica replica, Map<NodeId, NonVoting> nonVoting, long membersSince) {
        return replica.votes()
                        && nonVoting
                                .getOrDefault(replica.node(), NonVoting.NONE)
                                .covers(membersSince)
                ? new Replica(replica.node(), State.NON_VOTING, replica.sealed(), replica.digest())
                : replica;
    }

    /**
     * Asks arbitrary nodes what they have of these chunks. The query uses epoch 0, so it causes no
     * promise and gets a reply regardless of what the node has promised.
     *
     * @param whom the nodes to ask for a chunk
     * @param skipped nodes to treat as unreachable
     */
    CompletableFuture<List<List<Replica>>> search(
            List<ChunkRow> rows, Function<ChunkRow, List<NodeId>> whom, Set<NodeId> skipped) {
        Map<NodeId, Batch> batches = new TreeMap<>();
        List<List<Replica>> unanswered = new ArrayList<>();
        for (ChunkRow row : rows) {
            List<Replica> replicas = new ArrayList<>();
            for (NodeId node : whom.apply(row)) {
                State state = skipped.contains(node) ? State.SILENT : state(node);
                replicas.add(Replica.of(node, state));
                if (state == State.UNANSWERED) {
                    ChunkRow there = row.foundAt(new ReplicaSet(List.of(node)), row.epoch());
                    ByteString capability =
                            issuer.describe(
                                    there,
                                    null,
                                    0,
                                    links.subject(),
                                    null,
                                    CapabilityPermissions.HEAL);
                    batches.computeIfAbsent(node, _ -> new Batch())
                            .add(row.id(), 0, issuer.sign(node, capability));
                }
            }
            unanswered.add(replicas);
        }
        return send(rows, batches, unanswered);
    }

    /** The client of a node. Fails if the node is unreachable. */
    CompletableFuture<RpcClient> clientOf(NodeId id) {
        return state(id) == State.UNANSWERED && links.to(id) instanceof RpcClient client
                ? CompletableFuture.completedFuture(client)
                : CompletableFuture.failedFuture(
                        new RpcException(RpcStatus.UNREACHABLE, id + " is unreachable"));
    }

    private State state(NodeId id) {
        NodeTable.Node node = nodes.node(id);
        if (node != null && node.row().gone()) {
            return State.REMOVED;
        }
        return nodes.answers(id, clock.nanoTime()) ? State.UNANSWERED : State.SILENT;
    }

    private static Replica answered(
            Map<NodeId, CompletableFuture<Map<ChunkId, Replica>>> answers,
            ChunkId chunk,
            Replica without) {
        var answer = answers.get(without.node());
        return answer == null ? without : answer.join().getOrDefault(chunk, without);
    }

    /** Sends a batch to a node. The map is empty if the node does not reply. */
    private CompletableFuture<Map<ChunkId, Replica>> call(NodeId node, Batch batch) {
        return links.ask(node, batch.capabilities, batch.operations)
                .thenApply(
                        answers -> {
                            Map<ChunkId, Replica> replicas = new HashMap<>();
                            for (int i = 0; i < answers.size(); i++) {
                                Replica replica = replica(node, answers.get(i));
                                if (replica != null) {
                                    replicas.put(batch.chunks.get(i), replica);
                                }
                            }
                            return replicas;
                        });
    }

    /** Converts a node's reply, or returns null if it says nothing about the replica. */
    private static @Nullable Replica replica(NodeId node, SectorOutcome answer) {
        if (!(answer instanceof SectorOutcome.Replied(RegisterReply reply))) {
            return null;
        }
        return switch (reply) {
            case RegisterReply.StampsAnswer(var _, long sealed, Digest digest) ->
                    new Replica(node, State.VOTES, sealed, digest);
            // The node does not have the chunk, and has dropped a newer one (R11).
            case RegisterReply.Stale _ -> Replica.of(node, State.VOTES);
            case RegisterReply.Refused(Reason reason) when reason == Reason.DAMAGED ->
                    Replica.of(node, State.DAMAGED);
            default -> null;
        };
    }
}
