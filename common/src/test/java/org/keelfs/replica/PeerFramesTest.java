package org.keelfs.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

final class PeerFramesTest {
    private record SentFrame(List<Long> chunks, CompletableFuture<RpcReply> reply) {
        /** Each answer names its chunk. Chunk 13 has a bad capability. */
        void answer() {
            List<SectorOutcome> answers =
                    chunks.stream()
                            .<SectorOutcome>map(
                                    chunk ->
                                            chunk == 13
                                                    ? new SectorOutcome.CapabilityRefused(false)
                                                    : new SectorOutcome.Replied(
                                                            new RegisterReply.Stale(chunk)))
                            .toList();
            reply.complete(
                    new RpcReply(
                            ByteBuffer.wrap(
                                    RegisterCodec.encodeReplies(answers).message().toByteArray()),
                            PayloadBuffer.EMPTY));
        }

        void fail(RpcStatus status) {
            reply.completeExceptionally(new RpcException(status, "no"));
        }
    }

    private final List<SentFrame> sent = new ArrayList<>();
    private final PeerFrames peer =
            new PeerFrames(
                    new RpcClient() {
                        @Override
                        public CompletableFuture<RpcReply> call(
                                Rpc<?, ?> method,
                                MessageLite body,
                                List<PayloadBuffer> payload,
                                long timeoutMs) {
                            var chunks =
                                    ((SectorBatchRequest) body)
                                            .getOpsList().stream()
                                                    .map(op -> op.getChunk())
                                                    .toList();
                            sent.add(new SentFrame(chunks, new CompletableFuture<>()));
                            return sent.getLast().reply;
                        }

                        @Override
                        public String address() {
                            return "peer";
                        }

                        @Override
                        public boolean isConnected() {
                            return true;
                        }

                        @Override
                        public void close() {}
                    });

    private CompletableFuture<PeerFrames.PeerAnswer> send(RegisterRequest request) {
        return peer.send(SignedCapability.getDefaultInstance(), request);
    }

    private List<CompletableFuture<PeerFrames.PeerAnswer>> promises(int count) {
        return IntStream.rangeClosed(1, count)
                .mapToObj(i -> send(new RegisterRequest.Promise(new ChunkId(i), 5, null)))
                .toList();
    }

    private CompletableFuture<PeerFrames.PeerAnswer> fetch(long chunk, int sectors) {
        return send(new RegisterRequest.Fetch(new ChunkId(chunk), 0, new SectorRun(0, sectors)));
    }

    private List<Integer> answerAll() {
        for (int i = 0; i < sent.size(); i++) {
            sent.get(i).answer();
        }
        return sent.stream().map(frame -> frame.chunks.size()).toList();
    }

    @Test
    void requestsThatWaitShareAFrameAndGetTheirOwnAnswers() {
        var answers = promises(100);
        assertEquals(List.of(1, 1, 64, 34), answerAll());
        for (int chunk = 1; chunk <= 100; chunk++) {
            var answer = answers.get(chunk - 1);
            if (chunk == 13) {
                assertTrue(answer.isCompletedExceptionally());
            } else {
                assertEquals(new RegisterReply.Stale(chunk), answer.resultNow().reply());
            }
        }
    }

    @Test
    void aSealAndALargePieceDoNotWaitBehindSmallCopies() {
        for (int chunk = 101; chunk <= 110; chunk++) {
            var _ = fetch(chunk, 32);
        }
        var _ = fetch(200, 128);
        var _ = promises(1);
        assertEquals(
                List.of(101L, 102L, 200L, 1L),
                sent.stream().map(frame -> frame.chunks.getFirst()).toList());
        assertEquals(List.of(1, 1, 1, 1, 4, 4), answerAll(), "a frame asks for 128 sectors");
    }

    @Test
    void aRequestThatFailsItsFrameFailsAlone() {
        var answers = promises(5);
        sent.getFirst().answer();
        sent.get(2).fail(RpcStatus.REFUSED);
        assertEquals(List.of(4L), sent.get(4).chunks);
        sent.get(4).fail(RpcStatus.REFUSED);
        assertEquals(List.of(1, 1, 3, 1, 1, 1), answerAll());
        assertEquals(
                List.of(false, false, false, true, false),
                answers.stream().map(CompletableFuture::isCompletedExceptionally).toList());
    }

    @Test
    void fewRequestsWaitForASilentPeerAndNotForLong() {
        var answers = promises(PeerFrames.FRAMES_MAX + PeerFrames.WAITING_MAX + 1);
        assertEquals(
                List.of(answers.getLast()),
                answers.stream().filter(CompletableFuture::isDone).toList());
        sent.getFirst().fail(RpcStatus.DEADLINE);
        assertEquals(
                List.of(answers.get(1)),
                answers.stream().filter(answer -> !answer.isDone()).toList());
        var again = fetch(7, 1);
        assertEquals(List.of(1, 1, 1), answerAll());
        assertEquals(new RegisterReply.Stale(7), again.resultNow().reply());
    }
}
