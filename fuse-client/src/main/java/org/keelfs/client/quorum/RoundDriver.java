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
import org.keelfs.register.WriteRound;
import org.keelfs.replicaset.CatchUp;
import org.keelfs.wire.SectorAnswer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one {@link Round}: sends its requests to nodes, and passes answers, failures and time to it.
 * The round is guarded by its chunk's lock. Its requests and its result leave after the lock is
 * released.
 *
 * @param <O> the round's outcome
 */
final class RoundDriver<O> implements AnswerSink {
    private static final Logger LOG = LoggerFactory.getLogger(RoundDriver.class);

    /** After this time a round tries links of which nothing is known. They may be as narrow. */
    private static final long UNTRIED_NS = 6_000_000_000L;

    private final OpenChunk chunk;
    private final Round<O> round;
    private final CompletableFuture<O> done = new CompletableFuture<>();
    private final List<HeldFrame> held = new ArrayList<>();
    private final RequestsInFlight inFlight = new RequestsInFlight();
    private volatile long nextDeadlineNs = Long.MAX_VALUE;
    private volatile boolean finished;
    private final long sinceNs = System.nanoTime();

    /** Of a seal that has asked for timestamps. Its requests wait for the permit. */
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

            // Still under the lock. After it an answer may end the round, which gives its bytes
            // back.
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
     * The future completes on the thread of the last answer. The bytes of the values live until
     * {@link #release}.
     */
    CompletableFuture<O> start() {
        chunk.ticker().add(this);
        enter(
                (r, out) -> {
                    r.start(roundTimeNs(), out);
                    out.fresh = r instanceof WriteRound write ? write.request() : null;
                });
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
            NodeId from, RegisterRequest request, SectorAnswer answer, PayloadBuffer frame) {
        // An expired capability is no refusal: the next one comes when a metadata server answers.
        chunk.onSettled(
                from, !(answer instanceof SectorAnswer.CapabilityRefused && chunk.isExpired()));
        chunk.nodes().sources().onSettled(from, request, answer, System.nanoTime());
        chunk.nodes().missed().onSettled(from, request, answer, isSettledBySeal(answer));
        switch (answer) {
            case SectorAnswer.Replied(RegisterReply reply) ->
                    enter(
                            (r, out) -> {
                                if (reply instanceof RegisterReply.Values && !finished) {
                                    held.add(new HeldFrame(request, frame.retain()));
                                }
                                var _ = inFlight.onReply(reply, System.nanoTime());
                                inFlight.remove(from, request);
                                r.onReply(from, request, reply, roundTimeNs(), out);
                            });
            case SectorAnswer.CapabilityRefused _ -> {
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
     * The server repairs a shared device with a fresh epoch. If the STALEs that follow counted as
     * missed writes, each repair would cause the next one.
     */
    private boolean isSettledBySeal(SectorAnswer answer) {
        return chunk.grant().mode() == ChunkGrant.Mode.SHARED
                && answer instanceof SectorAnswer.Replied(RegisterReply.Stale _);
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
     * Nodes for which this round of the file waits longer than {@code ns}.
     *
     * @param inode null: of any file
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

    /** One bad link holds up no round that a majority with quick links can finish. */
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
