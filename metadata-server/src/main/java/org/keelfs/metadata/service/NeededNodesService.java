package org.keelfs.metadata.service;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.keelfs.metadata.access.SessionPermissions.Use;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.DirtyChunk;
import org.keelfs.wire.proto.MetadataProto.NeededNodesReply;
import org.keelfs.wire.proto.MetadataProto.NeededNodesRequest;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * Tells a suspended mount which storage nodes it must reach before it resumes. The server decides
 * this because the mount's layouts may be stale or missing, and because only the server knows
 * whether a node is down for everybody. Confined to the service's executor.
 */
public record NeededNodesService(
        ServiceContext context, SessionGate gate, SessionService sessions, NodeTable nodes) {
    /** A write succeeds if {@code majority} of these nodes respond. */
    private record Quorum(List<NodeId> nodes, int majority) {}

    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.NEEDED_NODES, this::answer);
    }

    private void answer(RpcRequest rpc, NeededNodesRequest request) {
        Session session = sessions.requireOpen(rpc, request.getSession());
        long nowNs = context.clock().nanoTime();
        Set<Integer> reached = Set.copyOf(request.getReachedList());
        Set<NodeId> needed = new LinkedHashSet<>();
        for (Quorum quorum : quorums(session, request.getChunksList())) {
            List<NodeId> up = quorum.nodes.stream().filter(id -> nodes.answers(id, nowNs)).toList();
            List<NodeId> missing = up.stream().filter(id -> !reached.contains(id.value())).toList();
            // If the server has no majority either, the fault is not the mount's.
            if (up.size() >= quorum.majority && up.size() - missing.size() < quorum.majority) {
                needed.addAll(missing);
            }
        }
        var reply = NeededNodesReply.newBuilder();
        needed.stream()
                .limit(MessageLimits.NEEDED_NODES_MAX)
                .map(id -> nodes.describe(id, SignedCapability.getDefaultInstance(), nowNs))
                .forEach(reply::addNodes);
        rpc.reply(reply.build());
    }

    private Set<Quorum> quorums(Session session, List<DirtyChunk> chunks) {
        List<InodeId> files = chunks.stream().map(chunk -> new InodeId(chunk.getInode())).toList();
        Set<InodeId> writable = gate.allowed(session, files, Use.WRITE);
        return context.log().read(tables -> quorums(tables, session, chunks, writable));
    }

    private Set<Quorum> quorums(
            Tables tables, Session session, List<DirtyChunk> chunks, Set<InodeId> writable) {
        // A chunk that does not exist yet may be placed on any nodes.
        int replicas =
                tables.volume(session.volume()) instanceof VolumeRow row ? row.replicas() : 1;
        var anywhere =
                new Quorum(
                        nodes.all().stream()
                                .filter(node -> !node.row().gone())
                                .map(node -> node.row().id())
                                .toList(),
                        replicas / 2 + 1);
        Set<Quorum> quorums = new LinkedHashSet<>();
        for (DirtyChunk dirty : chunks) {
            var inode = new InodeId(dirty.getInode());
            ChunkId id = writable.contains(inode) ? tables.chunkAt(inode, dirty.getIndex()) : null;
            quorums.add(
                    id != null && tables.chunk(id) instanceof ChunkRow chunk
                            ? new Quorum(chunk.replicas().nodes(), chunk.replicas().majority())
                            : anywhere);
        }
        return quorums;
    }
}
