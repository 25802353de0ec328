package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.Digest;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.FrameCodec;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/** Requests and answers fit their frames, however many sectors have a timestamp of their own. */
class FrameSizesTest {
    private static final long GREATEST = -1;

    private final List<Integer> answered = new ArrayList<>();

    /** Answers STAMPS with another timestamp for each sector. */
    private final class ScatteredNode implements RpcClient {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            assertFits(body);
            var answers = new ArrayList<SectorOutcome>();
            try {
                var batch = (SectorBatchRequest) body;
                for (var operation : RegisterCodec.decodeRequests(batch, PayloadBuffer.EMPTY)) {
                    answers.add(new SectorOutcome.Replied(answer(operation.request())));
                }
            } catch (GarbledFrameException e) {
                return CompletableFuture.failedFuture(e);
            }
            MessageLite reply = RegisterCodec.encodeReplies(answers).message();
            assertFits(reply);
            answered.add(answers.size());
            return CompletableFuture.completedFuture(
                    new RpcReply(ByteBuffer.wrap(reply.toByteArray()), PayloadBuffer.EMPTY));
        }

        private static void assertFits(MessageLite message) {
            int bytes = message.getSerializedSize();
            assertTrue(bytes < FrameCodec.FRAME_BYTES_MAX - 1_000, bytes + " bytes");
        }

        private static RegisterReply answer(RegisterRequest request) {
            if (!(request instanceof RegisterRequest.Stamps stamps)) {
                return new RegisterReply.Staged();
            }
            var runs = new ArrayList<StampRun>();
            for (int i = stamps.range().first(); i < stamps.range().end(); i++) {
                var timestamp = new Timestamp(GREATEST, GREATEST - i, GREATEST);
                runs.add(new StampRun(new SectorRun(i, 1), timestamp, true));
            }
            return new RegisterReply.StampsAnswer(runs, GREATEST, new Digest(1, 2));
        }

        @Override
        public String address() {
            return "scattered";
        }

        @Override
        public boolean isConnected() {
            return true;
        }

        @Override
        public void close() {
            // nothing is open
        }
    }

    private void send(List<RegisterRequest> requests) {
        var capability =
                SignedCapability.newBuilder()
                        .setCapability(ByteString.copyFrom(new byte[250]))
                        .build();
        var failures = new ArrayList<String>();
        var sink =
                new ReplySink() {
                    @Override
                    public void onAnswer(
                            NodeId from,
                            RegisterRequest request,
                            SectorOutcome answer,
                            PayloadBuffer frame) {}

                    @Override
                    public void onFailure(NodeId from, RegisterRequest request, String why) {
                        failures.add(why);
                    }
                };
        new NodeLink(
                        new NodeId(1),
                        "node1",
                        ScatteredNode::new,
                        QuorumConfig.of(1 << 20, 1_000),
                        (_, _, _) -> {})
                .send(_ -> capability, requests, sink);
        assertEquals(List.of(), failures);
        assertEquals(requests.size(), answered.stream().mapToInt(Integer::intValue).sum());
    }

    @Test
    void stampsOfManyScatteredChunksComeInSeveralAnswers() {
        sendStamps(8, RegisterCodec.CHUNK_SECTORS_MAX);
        sendStamps(500, 256);
    }

    private void sendStamps(int chunks, int sectors) {
        answered.clear();
        var requests = new ArrayList<RegisterRequest>();
        for (int i = 0; i < chunks; i++) {
            var chunk = new ChunkId(1 + i);
            requests.add(new RegisterRequest.Stamps(chunk, 7, new SectorRun(0, sectors)));
        }
        send(requests);
    }

    @Test
    void manyHolesToBeStagedGoInSeveralRequests() {
        var holes = new ArrayList<ValueRun>();
        for (int i = 0; i < 1_024; i++) {
            var timestamp = new Timestamp(GREATEST, GREATEST - i, GREATEST);
            holes.add(new ValueRun(new SectorRun(i, 1), timestamp, null));
        }
        var requests = new ArrayList<RegisterRequest>();
        for (int i = 0; i < 200; i++) {
            requests.add(new RegisterRequest.Stage(new ChunkId(1 + i), 7, holes));
        }
        send(requests);
    }
}
