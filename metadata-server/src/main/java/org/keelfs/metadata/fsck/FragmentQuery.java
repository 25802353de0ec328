package org.keelfs.metadata.fsck;

import com.google.protobuf.Message;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.NodeRow;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;
import org.keelfs.wire.proto.InspectProto.InspectChunksReply;
import org.keelfs.wire.proto.InspectProto.InspectChunksRequest;
import org.keelfs.wire.proto.InspectProto.ListChunksReply;
import org.keelfs.wire.proto.InspectProto.ListChunksRequest;

/**
 * Queries storage nodes about their fragments and tombstones. A node that fails to respond is not
 * queried again. Confined to the check's thread.
 */
final class FragmentQuery {
    /** Ids of one call, as inspect.proto allows. */
    static final int CHUNKS_MAX = 128;

    /** Replicas that one call reads. A check that is cancelled ends between two calls. */
    private static final int SCRUBBED_MAX = 8;

    /** A slow disk reads 128 labels in this time, or the largest fragment: 32 MiB. */
    private static final long TIMEOUT_MS = 30_000;

    private static final int ATTEMPTS = 3;
    private static final long PAUSE_MS = 250;

    private final Fsck.Parts parts;
    private final TableCheck.Steps steps;
    private final Set<NodeId> unresponsive;

    /** What a node reads besides its index. */
    enum Depth {
        INDEX,
        LABELS,
        HASHES,
        /** All sectors of a replica. */
        SECTORS
    }

    /** A chunk or a fragment at a node. */
    record Held(NodeId node, ChunkId id) {
        static Held of(Fragment fragment) {
            return new Held(fragment.node(), fragment.id());
        }
    }

    /**
     * @param unresponsive the unreachable nodes, which are not queried; nodes that fail to respond
     *     are added to it
     */
    FragmentQuery(Fsck.Parts parts, TableCheck.Steps steps, Set<NodeId> unresponsive) {
        this.parts = parts;
        this.steps = steps;
        this.unresponsive = unresponsive;
    }

    /** The nodes that are not removed. */
    List<NodeId> present() {
        return CheckWaits.await(
                CompletableFuture.supplyAsync(
                        () ->
                                parts.nodes().all().stream()
                                        .map(NodeTable.Node::row)
                                        .filter(row -> !row.gone())
                                        .map(NodeRow::id)
                                        .toList(),
                        parts.executor()));
    }

    /**
     * Returns what the nodes report. There is no entry for an unreachable node, and a removed node
     * is reported as having nothing.
     */
    Map<Held, ChunkFacts> inspect(List<Held> asked, Depth depth) throws InterruptedException {
        Map<Held, ChunkFacts> facts = new HashMap<>();
        Map<NodeId, List<Held>> left = new TreeMap<>();
        List<NodeId> present = present();
        for (Held each : asked) {
            if (present.contains(each.node())) {
                left.computeIfAbsent(each.node(), _ -> new ArrayList<>()).add(each);
            } else {
                facts.put(each, ChunkFacts.getDefaultInstance());
            }
        }
        int max = depth == Depth.HASHES ? 1 : depth == Depth.SECTORS ? SCRUBBED_MAX : CHUNKS_MAX;
        while (!left.isEmpty()) {
            Map<NodeId, InspectChunksRequest> requests = new TreeMap<>();
            left.forEach(
                    (node, ids) ->
                            requests.put(
                                    node,
                                    request(ids.subList(0, Math.min(max, ids.size())), depth)));
            Map<NodeId, InspectChunksReply> replies = call(Rpcs.INSPECT_CHUNKS, requests);
            replies.forEach(
                    (node, reply) -> {
                        List<Held> ids = Objects.requireNonNull(left.get(node));
                        if (reply.getChunksCount() == Math.min(max, ids.size())) {
                            reply.getChunksList()
                                    .forEach(each -> facts.put(ids.removeFirst(), each));
                        } else {
                            unresponsive.add(node);
                        }
                    });
            left.entrySet()
                    .removeIf(
                            each ->
                                    each.getValue().isEmpty()
                                            || unresponsive.contains(each.getKey()));
        }
        return facts;
    }

    private static InspectChunksRequest request(List<Held> ids, Depth depth) {
        return InspectChunksRequest.newBuilder()
                .addAllChunks(ids.stream().map(each -> each.id().value()).toList())
                .setLabels(depth == Depth.LABELS)
                .setHashes(depth == Depth.HASHES)
                .setScrub(depth == Depth.SECTORS)
                .build();
    }

    /** Lists the next ids that a node has. Empty at the end, and for an unreachable node. */
    List<Held> list(NodeId node, long after) throws InterruptedException {
        var request = ListChunksRequest.newBuilder().setAfter(after).build();
        ListChunksReply reply = call(Rpcs.LIST_CHUNKS, Map.of(node, request)).get(node);
        return reply == null
                ? List.of()
                : reply.getChunksList().stream()
                        .filter(id -> id > after)
                        .sorted()
                        .map(id -> new Held(node, new ChunkId(id)))
                        .toList();
    }

    /**
     * Calls the nodes in parallel. A node that does not reply is treated as unreachable from then
     * on.
     */
    private <Q extends Message, R extends Message> Map<NodeId, R> call(
            Rpc<Q, R> method, Map<NodeId, Q> requests) throws InterruptedException {
        Map<NodeId, R> replies = new TreeMap<>();
        Set<NodeId> open = new TreeSet<>(requests.keySet());
        open.removeAll(unresponsive);
        for (int attempt = 0; attempt < ATTEMPTS && !open.isEmpty(); attempt++) {
            CheckWaits.pause(Duration.ofMillis(attempt * PAUSE_MS));
            Map<NodeId, CompletableFuture<Optional<R>>> calls = new TreeMap<>();
            open.forEach(
                    node ->
                            calls.put(
                                    node,
                                    send(
                                            node,
                                            method,
                                            Objects.requireNonNull(requests.get(node)))));
            calls.forEach(
                    (node, call) ->
                            CheckWaits.await(call).ifPresent(reply -> replies.put(node, reply)));
            open.removeAll(replies.keySet());
            steps.onRows(0);
        }
        unresponsive.addAll(open);
        return replies;
    }

    private <Q extends Message, R extends Message> CompletableFuture<Optional<R>> send(
            NodeId node, Rpc<Q, R> method, Q request) {
        return CompletableFuture.completedFuture(node)
                .thenComposeAsync(parts.query()::clientOf, parts.executor())
                .thenCompose(client -> client.call(method, request, TIMEOUT_MS))
                .thenApply(Optional::of)
                .exceptionally(_ -> Optional.empty());
    }
}
