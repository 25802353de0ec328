package org.keelfs.client.quorum;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Futures;
import org.keelfs.base.ThrottledLog;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.PushTags;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.NodeProto.PushTag;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.NodeProto.SignedCapability;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves the client's network bandwidth on large writes by sending the data only once, to one
 * replica that forwards it to the others (DESIGN, "Relayed writes"). Each replica then receives the
 * WRITE request with a tag of the data in place of the data, and replies to it. After any failure
 * the same WRITE is sent directly (R6), so relaying is invisible to a quorum round. Thread-safe;
 * never blocks.
 */
public final class WriteRelay {
    private static final Logger LOG = LoggerFactory.getLogger(WriteRelay.class);

    /**
     * How long a node is sent its data directly after it has failed as a relay or as a relay
     * target.
     */
    private static final int SHUNNED_S = 30;

    private final ThrottledLog log = new ThrottledLog(LOG::warn);
    private final NodeConnections nodes;
    private final QuorumConfig config;
    private final LongAdder relayedBytes = new LongAdder();
    private final LongAdder resentBytes = new LongAdder();
    private final Map<NodeId, Long> shunnedNs = new ConcurrentHashMap<>();

    @GuardedBy("this")
    private final LineRate rate = new LineRate();

    @GuardedBy("this")
    private final RelayPolicy policy;

    @GuardedBy("this")
    private final ArrayDeque<RelayedRun> waiting = new ArrayDeque<>();

    @GuardedBy("this")
    private int pushedBytes;

    @GuardedBy("this")
    private int turn;

    private record NextPush(RelayedRun run, NodeId relay, long deadlineMs) {}

    WriteRelay(NodeConnections nodes, QuorumConfig config) {
        this.nodes = nodes;
        this.config = config;
        this.policy = new RelayPolicy(config.relay(), rate);
    }

    /** Bytes that replicas have got from a relay. */
    public long relayedBytes() {
        return relayedBytes.sum();
    }

    /** Returns the number of bytes that were sent to a relay and then had to be resent directly. */
    public long resentBytes() {
        return resentBytes.sum();
    }

    /**
     * Returns how many 1 MiB runs must be in flight to keep the relays busy, or 0 while nothing is
     * being relayed.
     */
    synchronized int window() {
        return pushedBytes == 0 ? 0 : policy.windowBytes() >> 20;
    }

    /**
     * Updates the bandwidth estimate when the reply to a frame of the given size arrives.
     *
     * @param heldUs the time that the frame spent at its node
     */
    synchronized void onDelivered(int bytes, long sentNs, int heldUs) {
        long arrivedNs = System.nanoTime() - Math.max(0, heldUs) * 1_000L;
        // Ignore the sample if the node's clock is wrong: it says nothing about the network.
        if (arrivedNs - sentNs > 0) {
            rate.onDelivered(bytes, sentNs, arrivedNs);
        }
    }

    /**
     * Relays a write if that is worthwhile. Computes the tags of its data on the calling thread.
     *
     * @param to the replicas; the caller holds one reference to the payload for each
     * @return the replicas to which this class delivers the write; it takes over their references
     */
    List<NodeId> offer(
            Function<NodeId, SignedCapability> capabilities,
            RegisterRequest.Write write,
            Collection<NodeId> to,
            ReplySink sink) {
        if (!(write.payload() instanceof PayloadBuffer bytes)
                || bytes.length() < MessageLimits.PUSH_BYTES_MIN) {
            return List.of();
        }
        List<NodeId> replicas = to.stream().filter(this::takesPart).toList();
        if (replicas.size() < 2 || !isWorthIt(replicas, bytes.length())) {
            return List.of();
        }
        var links = new LinkedHashMap<NodeId, NodeLink>();
        replicas.forEach(node -> links.put(node, nodes.link(node)));
        ByteString id = PushTags.newId();
        var tags = new HashMap<NodeId, PushTag>();
        replicas.forEach(node -> tags.put(node, PushTags.of(id, bytes.bytes())));
        var run = new RelayedRun(capabilities, write, tags, links, sink);
        synchronized (this) {
            waiting.add(run);
        }
        pushWaiting();
        return replicas;
    }

    private boolean takesPart(NodeId node) {
        boolean shunned =
                shunnedNs.get(node) instanceof Long sinceNs
                        && System.nanoTime() - sinceNs < TimeUnit.SECONDS.toNanos(SHUNNED_S);
        return !shunned && !nodes.isOnThisHost(node) && !nodes.isUnresponsive(node);
    }

    private boolean isWorthIt(List<NodeId> replicas, int bytes) {
        boolean busy = replicas.stream().anyMatch(node -> nodes.link(node).hasLargeFrames());
        synchronized (this) {
            return policy.relays((replicas.size() - 1L) * bytes, busy || pushedBytes > 0);
        }
    }

    private void pushWaiting() {
        for (NextPush next = next(); next != null; next = next()) {
            push(next);
        }
    }

    /**
     * Takes the next waiting run, if the window allows it. The relay rotates with each run to
     * spread the load over the nodes' network links.
     */
    private synchronized @Nullable NextPush next() {
        if (waiting.isEmpty() || pushedBytes >= policy.windowBytes()) {
            return null;
        }
        RelayedRun run = waiting.remove();
        pushedBytes += run.bytes().length();
        return new NextPush(
                run,
                run.replicas().get(Math.floorMod(turn++, run.replicas().size())),
                policy.deadlineMs(pushedBytes));
    }

    private void push(NextPush next) {
        RelayedRun run = next.run;
        int bytes = run.bytes().length();
        if (!run.replicas().stream().allMatch(this::takesPart)) {
            // A node has failed while the run waited.
            onPushEnded(bytes);
            run.replicas().forEach(run::sendDirect);
            return;
        }
        long sentNs = System.nanoTime();
        var call =
                run.link(next.relay)
                        .pushes()
                        .call(
                                Rpcs.PUSH,
                                run.push(next.relay),
                                List.of(run.bytes().retain()),
                                RelayPolicy.PUSH_MS);
        var _ =
                call.thenApply(reply -> reply.take(Rpcs.PUSH))
                        .orTimeout(next.deadlineMs, TimeUnit.MILLISECONDS)
                        .whenComplete(
                                (reply, thrown) -> {
                                    onPushEnded(bytes);
                                    if (thrown == null) {
                                        onDelivered(bytes, sentNs, reply.getHeldUs());
                                        onPushed(next, reply.getReachedList());
                                    } else {
                                        call.cancel(false);
                                        shun(
                                                next.relay,
                                                Futures.cause(thrown) instanceof RpcException e
                                                        ? String.valueOf(e.getMessage())
                                                        : "it relays too slowly");
                                        run.replicas().forEach(node -> resend(run, node));
                                    }
                                    pushWaiting();
                                });
    }

    private synchronized void onPushEnded(int bytes) {
        pushedBytes -= bytes;
    }

    private void onPushed(NextPush push, List<Integer> reached) {
        for (NodeId node : push.run.replicas()) {
            if (node.equals(push.relay) || reached.contains(node.value())) {
                sendTag(push, node);
            } else {
                shun(node, nodes.name(push.relay) + " could not pass bytes on to it");
                resend(push.run, node);
            }
        }
    }

    private void sendTag(NextPush push, NodeId node) {
        RelayedRun run = push.run;
        var _ =
                run.link(node)
                        .client()
                        .call(Rpcs.SECTORS, run.frame(node), List.of(), config.attemptMs())
                        .thenApply(reply -> answerOf(reply, push.relay, run, node))
                        .whenComplete(
                                (answer, _) -> {
                                    if (answer == null) {
                                        resend(run, node);
                                        return;
                                    }
                                    relayedBytes.add(
                                            node.equals(push.relay) ? 0 : run.bytes().length());
                                    run.bytes().release();
                                    run.sink()
                                            .onAnswer(
                                                    node, run.write(), answer, PayloadBuffer.EMPTY);
                                });
    }

    /** Decodes a node's reply, or returns null if the node has not performed the write. */
    private @Nullable SectorOutcome answerOf(
            RpcReply reply, NodeId relay, RelayedRun run, NodeId node) {
        try {
            SectorBatchReply batch = reply.decode(SectorBatchReply.parser());
            if (batch.getCrowded()) {
                run.link(node).onCrowded();
            }
            if (run.sink().isSatisfied() && batch.getHeldUs() * 1_000L > NodeLink.QUEUED_NS_MAX) {
                shun(node, "its disk is slow"); // Only the node's direct link can shed writes.
            }
            synchronized (this) {
                policy.onAnswer(batch.getCrowded());
            }
            if (batch.getNoBytes()) {
                shun(relay, "bytes that it has relayed did not arrive unchanged");
                return null;
            }
            return RegisterCodec.decodeReplies(batch, PayloadBuffer.EMPTY, 1).getFirst();
        } catch (GarbledFrameException _) {
            return null;
        } finally {
            reply.release();
        }
    }

    private void shun(NodeId node, String why) {
        shunnedNs.put(node, System.nanoTime());
        log.say(
                node,
                "%s gets large writes direct for %d s: %s"
                        .formatted(nodes.describe(List.of(node)), SHUNNED_S, why));
    }

    private void resend(RelayedRun run, NodeId node) {
        resentBytes.add(run.bytes().length());
        run.sendDirect(node);
    }
}
