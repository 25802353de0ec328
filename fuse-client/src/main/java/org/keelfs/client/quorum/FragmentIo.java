package org.keelfs.client.quorum;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.StampRun;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * Sends single operations to single storage nodes, for erasure-coded chunks (packs). A fragment is
 * stored on one node and never changes, so it needs no quorum round. Thread-safe; never blocks.
 */
public final class FragmentIo {
    private final ChunkOpener opener;
    private final NodeConnections nodes;

    FragmentIo(ChunkOpener opener) {
        this.opener = opener;
        this.nodes = opener.shared().nodes();
    }

    public QuorumConfig config() {
        return opener.shared().config();
    }

    public Deadlines deadlines() {
        return opener.deadlines();
    }

    /** Whether any of these nodes may come back. One that an administrator has removed does not. */
    public boolean mayReturn(List<NodeId> unresponsive) {
        return unresponsive.stream().anyMatch(opener.shared().nodes()::mayReturn);
    }

    public LayoutSource server() {
        return opener.shared().layouts();
    }

    /** Remembers the addresses of a pack's nodes. */
    public void learn(List<Replica> holders) {
        holders.forEach(nodes::learn);
    }

    /** Returns whether the node is slow now, or has recently been slow or failed. */
    public boolean isSuspect(NodeId node) {
        return nodes.isSuspect(node);
    }

    /** Returns whether the last call to the node got no reply. */
    public boolean isUnresponsive(NodeId node) {
        return nodes.isUnresponsive(node);
    }

    /**
     * Returns whether data is in flight over a slow link, in which case another node would be no
     * faster.
     */
    public boolean isTransferring(NodeId node) {
        return nodes.isTransferring(node);
    }

    /** Nodes with their addresses, for messages. */
    public String describe(Collection<NodeId> some) {
        return nodes.describe(some);
    }

    /** Logs why a read has failed, with one line a second at most. */
    public void warn(String line) {
        nodes.warn(line);
    }

    /** A read has rebuilt the bytes of these nodes from parity. */
    public void onDegraded(long pack, List<NodeId> without) {
        nodes.onDegraded(pack, without);
    }

    /**
     * Describes the nodes whose data reads have reconstructed from parity so far. The text is empty
     * if there are none.
     */
    public String degradedNodes() {
        return nodes.degraded();
    }

    /**
     * Describes the nodes of the used chunks that are down or unresponsive. The text is empty if
     * there are none.
     */
    public String awayNodes() {
        return nodes.away();
    }

    /**
     * Sends one operation. The future completes on an event loop, within the time of an attempt,
     * and never with a failure.
     */
    public CompletableFuture<NodeResult> ask(Replica holder, RegisterRequest request) {
        return ask(new NodeId(holder.getNode()), holder.getCapability(), request);
    }

    private CompletableFuture<NodeResult> ask(
            NodeId node, SignedCapability capability, RegisterRequest request) {
        var result = new CompletableFuture<NodeResult>();
        NodeLink link = nodes.link(node);
        NodeLink.retain(request);
        link.send(
                _ -> capability,
                List.of(request),
                new ReplySink() {
                    @Override
                    public void onAnswer(
                            NodeId from,
                            RegisterRequest asked,
                            SectorOutcome answer,
                            PayloadBuffer frame) {
                        var _ = nodes.sources().count(from, answer);
                        result.complete(
                                answer instanceof SectorOutcome.Replied(var reply)
                                        ? new NodeResult(
                                                reply,
                                                reply instanceof RegisterReply.Values
                                                        ? frame.retain()
                                                        : PayloadBuffer.EMPTY,
                                                "")
                                        : NodeResult.none(
                                                nodes.name(from) + " refuses the capability"));
                    }

                    @Override
                    public void onFailure(NodeId from, RegisterRequest asked, String why) {
                        result.complete(NodeResult.none(why));
                    }
                });
        return result;
    }

    /**
     * Returns the written runs of a chunk as a majority of its sealed replicas has them, {@link
     * #joined}, so that a single lying node cannot cause sectors to be left out of a pack. Fails
     * with EAGAIN if the epoch has ended, and with EIO otherwise.
     */
    public CompletableFuture<List<StampRun>> agreedStamps(OpenChunk chunk) {
        ReplicaSet set = chunk.grant().set();
        var agreed = new CompletableFuture<List<StampRun>>();
        var votes = new ConcurrentHashMap<List<StampRun>, Integer>();
        var passed = new AtomicBoolean();
        var request =
                new RegisterRequest.Stamps(
                        chunk.id(), chunk.epoch(), new SectorRun(0, config().chunkSectors()));
        var asked =
                set.nodes().stream()
                        .map(
                                node ->
                                        ask(node, chunk.capability(node), request)
                                                .thenAccept(
                                                        answer -> {
                                                            if (answer.reply()
                                                                    instanceof
                                                                    RegisterReply.Stale) {
                                                                passed.set(true);
                                                            } else if (answer.reply()
                                                                            instanceof
                                                                            RegisterReply
                                                                                    .StampsAnswer(
                                                                                    var told,
                                                                                    long sealed,
                                                                                    _)
                                                                    && sealed == chunk.epoch()) {
                                                                List<StampRun> stamps =
                                                                        joined(told);
                                                                if (votes.merge(
                                                                                stamps,
                                                                                1,
                                                                                Integer::sum)
                                                                        >= set.majority()) {
                                                                    agreed.complete(stamps);
                                                                }
                                                            }
                                                            answer.release();
                                                        }))
                        .toArray(CompletableFuture<?>[]::new);
        var _ =
                CompletableFuture.allOf(asked)
                        .whenComplete(
                                (_, _) ->
                                        agreed.completeExceptionally(
                                                passed.get()
                                                        ? new FsException(
                                                                Errno.EAGAIN,
                                                                "the chunk was written or moved")
                                                        : new FsException(
                                                                Errno.EIO,
                                                                "no majority agrees on "
                                                                        + chunk.id()
                                                                        + " at "
                                                                        + describe(set.nodes()))));
        return agreed;
    }

    /**
     * Merges adjacent runs into as few as possible, because replicas may split the same sectors at
     * different places.
     */
    public static List<StampRun> joined(List<StampRun> runs) {
        var joined = new ArrayList<StampRun>();
        for (StampRun next : runs) {
            StampRun last = joined.isEmpty() ? null : joined.getLast();
            if (last != null
                    && last.run().end() == next.run().first()
                    && last.hole() == next.hole()
                    && last.timestamp().equals(next.timestamp())) {
                joined.set(
                        joined.size() - 1,
                        new StampRun(
                                SectorRun.between(last.run().first(), next.run().end()),
                                last.timestamp(),
                                last.hole()));
            } else {
                joined.add(next);
            }
        }
        return joined;
    }
}
