package org.keelfs.client.mount;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.data.BufferedFileData;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.quorum.NodeConnections;
import org.keelfs.model.NodeId;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.DirtyChunk;
import org.keelfs.wire.proto.MetadataProto.NeededNodesReply;
import org.keelfs.wire.proto.MetadataProto.NeededNodesRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a session suspended until the mount reaches the storage nodes for its dirty data. A mount
 * that resumed without them would get its write leases back but could not return them, so other
 * hosts would wait for the recall timeout again and again.
 */
final class ResumeGate {
    private static final Logger LOG = LoggerFactory.getLogger(ResumeGate.class);

    /** Delay between two rounds of probes, unless a node responds sooner. */
    private static final long RETRY_MS = 1_000;

    private final NodeConnections nodes;
    private final BufferedFileData data;
    private volatile @Nullable String waitsFor;

    ResumeGate(NodeConnections nodes, BufferedFileData data) {
        this.nodes = nodes;
        this.data = data;
    }

    /**
     * Describes what all applications on this mount are waiting for, or returns null. May be called
     * from any thread.
     */
    @Nullable String waitsFor() {
        return waitsFor;
    }

    /**
     * Probes storage nodes until the server requires no further ones, or this attempt to resume is
     * over. The server is asked in every round, because nodes may move, fail or be replaced in the
     * meantime.
     */
    void await(RestartedServer server) {
        Set<Integer> reached = ConcurrentHashMap.newKeySet();
        Set<Integer> probing = ConcurrentHashMap.newKeySet();
        var answers = new Semaphore(0);
        boolean logged = false;
        try {
            for (var needed = ask(server, reached);
                    !needed.isEmpty();
                    needed = ask(server, reached)) {
                for (Replica node : needed) {
                    if (probing.add(node.getNode())) {
                        var _ =
                                nodes.probe(node)
                                        .thenAccept(
                                                answered -> {
                                                    if (answered && reached.add(node.getNode())) {
                                                        answers.release();
                                                    }
                                                    probing.remove(node.getNode());
                                                });
                    }
                }
                waitsFor = describe(needed);
                if (!answers.tryAcquire(RETRY_MS, TimeUnit.MILLISECONDS) && !logged) {
                    LOG.warn("The session stays suspended, and programs wait for {}", waitsFor);
                    logged = true;
                }
            }
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted");
        } finally {
            waitsFor = null;
        }
    }

    /** Returns the nodes that the mount has yet to reach. */
    private List<Replica> ask(RestartedServer server, Set<Integer> reached) {
        List<DirtyChunk> chunks =
                data.dirtyInodes().stream()
                        .flatMap(
                                inode ->
                                        data.dirtyChunks(inode).stream()
                                                .map(
                                                        index ->
                                                                DirtyChunk.newBuilder()
                                                                        .setInode(inode.value())
                                                                        .setIndex(index)
                                                                        .build()))
                        .limit(MessageLimits.DIRTY_CHUNKS_MAX)
                        .toList();
        if (chunks.isEmpty()) {
            return List.of();
        }
        var request =
                NeededNodesRequest.newBuilder()
                        .setSession(server.session())
                        .addAllChunks(chunks)
                        .addAllReached(
                                reached.stream().limit(MessageLimits.NEEDED_NODES_MAX).toList());
        NeededNodesReply reply = server.ask(Rpcs.NEEDED_NODES, request.build());
        return reply == null ? List.of() : reply.getNodesList();
    }

    /** Names only a few nodes, because the text goes into reports of limited size. */
    private String describe(List<Replica> needed) {
        return "storage nodes that this host must reach before it resumes: "
                + nodes.describe(
                        needed.stream().limit(3).map(node -> new NodeId(node.getNode())).toList());
    }
}
