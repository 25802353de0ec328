package org.keelfs.client.quorum;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.RequestsInFlight;
import org.keelfs.register.Round;
import org.keelfs.register.RoundEffects;
import org.keelfs.register.SealRound;
import org.keelfs.register.SharedWriteRound;
import org.keelfs.register.WriteRound;
import org.keelfs.replicaset.CatchUp;
import org.keelfs.wire.SectorOutcome;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects one {@link Round}, a state machine without I/O, to the network and the clock. It sends
 * the round's requests to the nodes, and passes replies, failures and time to the round. The round
 * is guarded by its chunk's lock. Requests are sent and the result is delivered only after that
 * lock is released.
 *
 * @param <O> the round's outcome
 */
final class RoundDriver<O> implements ReplySink {
    private static final Logger LOG = LoggerFactory.getLogger(RoundDriver.class);

    /**
     * After this time a round also tries links of which nothing is known, although they may be just
     * as slow.
     */
    private static final long UNTRIED_NS = 6_000_000_000L;

    private final OpenChunk chunk;
    private final Round<O> round;
    private final CompletableFuture<O> done = new CompletableFuture<>();
    private final List<HeldFrame> held = new ArrayList<>();
    private final RequestsInFlight inFlight = new RequestsInFlight();
    private volatile long nextDeadlineNs = Long.MAX_VALUE;
    private volatile boolean finished;

    /** Whether the round has sent a write. Guarded by the chunk's lock. */
    private boolean hasWritten;

    private final long sinceNs = System.nanoTime();

    /** The permit of a seal that has asked for timestamps. The seal's requests wait for it. */
    private volatile @Nullable CompletableFuture<Void> permit;

    private record HeldFrame(RegisterRequest request, PayloadBuffer bytes) {}

    private final class Effects implements RoundEffects<O> {
        /** By node, so that the requests to one node leave together. */
        private final Map<NodeId, List<RegisterRequest>> outgoing = new LinkedHashMap<>(4);

        private @Nullable O outcome;
        private boolean overdue;

        /** The first sending of a write. Only this one may go by a relay. */
        private RegisterRequest.@Nullable Write fresh;

        @Override
        public void send(NodeId to, RegisterRequest request) {
            if (!inFlight.add(to, request)) {
                return;
            }
            if (request instanceof RegisterRequest.Stamps
                    && round instanceof SealRound
                    && permit == null) {
                var acquired = chunk.nodes().sealPermits().acquire();
                permit = acquired;
                var _ = done.whenComplete((_, _) -> chunk.nodes().sealPermits().release(acquired));
            }

            if (request instanceof RegisterRequest.Write write
                    && !hasWritten
                    && (round instanceof WriteRound || round instanceof SharedWriteRound)) {
                hasWritten = true;
                fresh = write;
            }
            // Retain under the lock, because afterwards a reply may finish the round, which
            // releases its data.
            NodeLink.retain(request);
            outgoing.computeIfAbsent(to, _ -> new ArrayList<>(2)).add(request);
        }

        @Override
        public void finish(O result) {
            outcome = result;
            finished = true;
        }

        @Override
        @SuppressWarnings("ReferenceEquality") // Another transfer may have sent an equal FETCH.
        public void release(RegisterRequest fetch) {
            for (var frames = held.iterator(); frames.hasNext(); ) {
                HeldFrame frame = frames.next();
                if (frame.request == fetch) {
                    frame.bytes.release();
                    frames.remove();
                    return;
                }
            }
        }
    }

    RoundDriver(OpenChunk chunk, Round<O> round) {
        this.chunk = chunk;
        this.round = round;
    }

    /**
     * Starts the round. The future completes on the thread of the last reply. The bytes of the
     * values remain valid until {@link #release}.
     */
    CompletableFuture<O> start() {
        chunk.ticker().add(this);
        enter((r, out) -> r.start(roundTimeNs(), out));
        return done;
    }

    /** Releases the frames that hold the round's values. */
    void release() {
        List<HeldFrame> frames;
        synchronized (chunk) {
            finished = true;
            frames = List.copyOf(held);
            held.clear();
        }
        frames.forEach(frame -> frame.bytes.release());
    }

    @Override
    public void onAnswer(
            NodeId from, RegisterRequest request, SectorOutcome answer, PayloadBuffer frame) {
        // An expired capability is not a refusal, because a new one arrives when a metadata server
        // responds.
        chunk.onSettled(
                from, !(answer instanceof SectorOutcome.CapabilityRefused && chunk.isExpired()));
        chunk.nodes().sources().onSettled(from, request, answer, System.nanoTime());
        chunk.nodes().missed().onSettled(from, request, answer, isSettledBySeal(answer));
        switch (answer) {
            case SectorOutcome.Replied(RegisterReply reply) ->
                    enter(
                            (r, out) -> {
                                if (reply instanceof RegisterReply.Values && !finished) {
                                    held.add(new HeldFrame(request, frame.retain()));
                                }
                                inFlight.onReply(reply, System.nanoTime());
                                inFlight.remove(from, request);
                                r.onReply(from, request, reply, roundTimeNs(), out);
                            });
            case SectorOutcome.CapabilityRefused _ -> {
                chunk.askServer();
                fail(from, request);
            }
        }
    }

    @Override
    public void onFailure(NodeId from, RegisterRequest request, String why) {
        chunk.onSettled(from, false);
        chunk.nodes().sources().onSettled(from, request, null, System.nanoTime());
        chunk.nodes().missed().onSettled(from, request, null, false);
        LOG.debug("{} of {} failed: {}", request.getClass().getSimpleName(), request.chunk(), why);
        fail(from, request);
    }

    /**
     * Returns whether this is a STALE reply in a SHARED epoch, which is not counted as a missed
     * write. The server repairs such a chunk with a fresh epoch, so counting the STALE replies that
     * follow would make each repair cause the next one.
     */
    private boolean isSettledBySeal(SectorOutcome answer) {
        return chunk.grant().mode() == ChunkGrant.Mode.SHARED
                && answer instanceof SectorOutcome.Replied(RegisterReply.Stale _);
    }

    private void fail(NodeId from, RegisterRequest request) {
        enter(
                (r, out) -> {
                    inFlight.remove(from, request);
                    r.onFailure(from, request, roundTimeNs(), out);
                });
    }

    @Override
    public boolean isSatisfied() {
        return finished;
    }

    private long roundTimeNs() {
        return inFlight.roundTimeNs(System.nanoTime());
    }

    /**
     * Returns the nodes for which this round is waiting, if it belongs to the file and has run for
     * longer than {@code ns}.
     *
     * @param inode the file, or null for any file
     */
    Set<NodeId> awaited(@Nullable InodeId inode, long ns) {
        boolean waits =
                (inode == null || inode.equals(chunk.inode())) && System.nanoTime() - sinceNs > ns;
        return waits ? chunk.awaited() : Set.of();
    }

    void onTime(long nowNs) {
        if (nowNs - nextDeadlineNs >= 0) {
            enter(
                    (r, out) ->
                            out.overdue =
                                    inFlight.tick(r, System.nanoTime(), this::awaitsTransfer, out));
        }
    }

    /**
     * Returns whether the round should wait for a slow transfer of this node. One bad link must not
     * hold up a round that a majority with fast links can finish.
     */
    private boolean awaitsTransfer(NodeId node) {
        NodeConnections nodes = chunk.nodes();
        boolean overdue = System.nanoTime() - sinceNs > UNTRIED_NS;
        return nodes.isTransferring(node)
                && (round instanceof CatchUp
                        || !chunk.hasMajorityWithout(
                                node, other -> nodes.link(other).isQuick(overdue)));
    }

    private void transmit(Effects effects) {
        effects.outgoing.forEach(
                (node, requests) ->
                        chunk.nodes().link(node).send(chunk::capability, requests, this));
    }

    private void enter(BiConsumer<Round<O>, Effects> input) {
        var effects = new Effects();
        synchronized (chunk) {
            try {
                input.accept(round, effects);
                nextDeadlineNs = inFlight.dueNs(round);
            } catch (RuntimeException e) {
                LOG.error("a round failed: a bug", e);
                nextDeadlineNs = Long.MAX_VALUE;
                finished = true;
                done.completeExceptionally(e);
            }
        }
        effects.outgoing.forEach(
                (node, requests) -> {
                    requests.forEach(_ -> chunk.onSent(node));
                    requests.forEach(chunk.nodes().missed()::onSent);
                    requests.forEach(
                            request ->
                                    chunk.nodes()
                                            .sources()
                                            .onSent(node, request, System.nanoTime()));
                });
        if (effects.fresh != null) {
            chunk.nodes()
                    .relay()
                    .offer(chunk::capability, effects.fresh, effects.outgoing.keySet(), this)
                    .forEach(effects.outgoing::remove);
        }
        if (permit instanceof CompletableFuture<Void> awaited) {
            var _ = awaited.thenRun(() -> transmit(effects));
        } else {
            transmit(effects);
        }
        if (finished) {
            chunk.ticker().remove(this);
        }
        O outcome = effects.outcome;
        if (outcome != null) {
            done.complete(outcome);
        } else if (effects.overdue && !done.isDone()) {
            chunk.askServer();
        }
    }
}
