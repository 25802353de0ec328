package org.keelfs.replica;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Futures;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.Payload;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * Batches the register requests that all chunk moves on this server send to one peer. Requests that
 * are queued together share a frame, and therefore one sync at the peer. A request is never delayed
 * just to fill a batch: it waits only while earlier frames are in flight. Thread-safe.
 */
public final class PeerFrames {
    /** Frames in flight in each lane: the peer syncs one while the next one travels. */
    static final int FRAMES_MAX = 2;

    /**
     * Maximum operations of one frame. The peer's event loop serves no application while it runs
     * them.
     */
    static final int OPERATIONS_MAX = 64;

    /** Values that one frame asks for, as much as one piece of a large copy. */
    static final int FRAME_VALUE_BYTES_MAX = 128 * Payload.STORED_SECTOR_BYTES;

    /**
     * Maximum number of requests queued in a lane. While the peer is unresponsive, finished seals
     * leave their requests in the queue.
     */
    static final int WAITING_MAX = 4 * MessageLimits.SMALL_MOVES_MAX;

    private static final int SHARED_VALUE_BYTES_MAX =
            MessageLimits.SMALL_CHUNK_SECTORS_MAX * Payload.STORED_SECTOR_BYTES;
    private static final long TIMEOUT_MS = 10_000;

    private final RpcClient client;

    /**
     * The lane for copies, which read the peer's disk. Seals have their own lane, because
     * applications wait for them.
     */
    private final Lane copies = new Lane();

    private final Lane seals = new Lane();

    /**
     * The peer's reply to one request. The receiver must release it.
     *
     * @param memory one reference to the buffer that holds its values
     */
    public record PeerAnswer(RegisterReply reply, PayloadBuffer memory) {
        /** Releases the buffer. */
        public void release() {
            memory.release();
        }
    }

    private record Asked(
            SignedCapability capability,
            RegisterRequest request,
            CompletableFuture<PeerAnswer> answer) {}

    PeerFrames(RpcClient client) {
        this.client = client;
    }

    RpcClient client() {
        return client;
    }

    /** Never waits. The future fails with an {@link RpcException}. */
    CompletableFuture<PeerAnswer> send(SignedCapability capability, RegisterRequest request) {
        var asked = new Asked(capability, request, new CompletableFuture<>());
        int valueBytes = RegisterCodec.valueBytes(request);
        boolean reads =
                request instanceof RegisterRequest.Fetch || request instanceof RegisterRequest.Read;
        // Values that go out are valid only during this call.
        if (valueBytes > (reads ? SHARED_VALUE_BYTES_MAX : 0)) {
            sendAlone(asked);
        } else {
            (reads || request.epoch() == 0 ? copies : seals).add(asked);
        }
        return asked.answer;
    }

    private void sendAlone(Asked asked) {
        var _ =
                call(List.of(asked))
                        .whenComplete((reply, failure) -> onEnded(List.of(asked), reply, failure));
    }

    private CompletableFuture<RpcReply> call(List<Asked> frame) {
        var operations =
                IntStream.range(0, frame.size())
                        .mapToObj(i -> new RegisterCodec.Operation(i, frame.get(i).request))
                        .toList();
        var encoded =
                RegisterCodec.encodeRequests(
                        frame.stream().map(Asked::capability).toList(), operations);
        return client.call(Rpcs.SECTORS, encoded.message(), encoded.payload(), TIMEOUT_MS);
    }

    private void onEnded(List<Asked> frame, @Nullable RpcReply reply, @Nullable Throwable failure) {
        if (reply != null) {
            answer(frame, reply);
        } else if (frame.size() > 1 && !isNoResponse(failure)) {
            // One request can fail a frame, for example by long STAMPS. Each request may be
            // repeated.
            frame.forEach(this::sendAlone);
        } else {
            fail(frame, Objects.requireNonNull(failure));
        }
    }

    /** Returns whether the peer has not responded at all. */
    private static boolean isNoResponse(@Nullable Throwable failure) {
        return failure != null
                && !(Futures.cause(failure) instanceof RpcException e
                        && (e.status() == RpcStatus.REFUSED
                                || e.status() == RpcStatus.FAILED
                                || e.status() == RpcStatus.BUSY));
    }

    private static void answer(List<Asked> frame, RpcReply reply) {
        try {
            var batch = reply.decode(SectorBatchReply.parser());
            var answers = RegisterCodec.decodeReplies(batch, reply.payload(), frame.size());
            for (int i = 0; i < frame.size(); i++) {
                var future = frame.get(i).answer;
                if (answers.get(i) instanceof SectorOutcome.Replied(RegisterReply replied)) {
                    future.complete(new PeerAnswer(replied, reply.payload().retain()));
                } else {
                    future.completeExceptionally(
                            new RpcException(RpcStatus.REFUSED, "the capability is refused"));
                }
            }
        } catch (GarbledFrameException | RpcException e) {
            fail(frame, new RpcException(RpcStatus.FAILED, "nonsense received: " + e.getMessage()));
        } finally {
            reply.release();
        }
    }

    private static void fail(List<Asked> requests, Throwable failure) {
        requests.forEach(asked -> asked.answer.completeExceptionally(failure));
    }

    /** Requests that may share frames, in their order. */
    private final class Lane {
        @GuardedBy("this")
        private final Queue<Asked> waiting = new ArrayDeque<>();

        @GuardedBy("this")
        private int inFlight;

        void add(Asked asked) {
            boolean taken;
            synchronized (this) {
                taken = waiting.size() < WAITING_MAX && waiting.add(asked);
            }
            if (taken) {
                sendNext();
            } else {
                fail(
                        List.of(asked),
                        new RpcException(
                                RpcStatus.BUSY, "too many requests wait for " + client.address()));
            }
        }

        private void sendNext() {
            List<Asked> frame = takeFrame();
            if (!frame.isEmpty()) {
                var _ =
                        call(frame)
                                .whenComplete(
                                        (reply, failure) -> {
                                            // Requests queued for an unresponsive peer would only
                                            // time out one frame after another.
                                            List<Asked> givenUp = endFrame(isNoResponse(failure));
                                            onEnded(frame, reply, failure);
                                            if (failure != null) {
                                                fail(givenUp, failure);
                                            }
                                            sendNext();
                                        });
            }
        }

        private synchronized List<Asked> takeFrame() {
            var frame = new ArrayList<Asked>();
            int valueBytes = 0;
            while (inFlight < FRAMES_MAX
                    && frame.size() < OPERATIONS_MAX
                    && valueBytes < FRAME_VALUE_BYTES_MAX
                    && !waiting.isEmpty()) {
                frame.add(waiting.remove());
                valueBytes += RegisterCodec.valueBytes(frame.getLast().request);
            }
            inFlight += frame.isEmpty() ? 0 : 1;
            return frame;
        }

        private synchronized List<Asked> endFrame(boolean givesUp) {
            inFlight--;
            List<Asked> givenUp = givesUp ? List.copyOf(waiting) : List.of();
            if (givesUp) {
                waiting.clear();
            }
            return givenUp;
        }
    }
}
