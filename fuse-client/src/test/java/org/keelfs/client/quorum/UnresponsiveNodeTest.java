package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.RegisterRequest;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/** One node takes what it gets and answers nothing. */
class UnresponsiveNodeTest {
    private static final int WRITES = 10;

    private final List<CompletableFuture<RpcReply>> calls = new ArrayList<>();
    private final BufferPool pool = new BufferPool("test", 1 << 20);
    private int failures;

    private final class SilentNode implements RpcClient {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            payload.forEach(PayloadBuffer::release);
            var call = new CompletableFuture<RpcReply>();
            calls.add(call);
            return call;
        }

        @Override
        public String address() {
            return "silent";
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

    private final class Sink implements ReplySink {
        @Override
        public void onAnswer(
                NodeId from, RegisterRequest request, SectorOutcome answer, PayloadBuffer frame) {
            throw new AssertionError("it answers nothing");
        }

        @Override
        public void onFailure(NodeId from, RegisterRequest request, String why) {
            failures++;
        }

        @Override
        public boolean isSatisfied() {
            return true;
        }
    }

    private void write(NodeLink link) {
        for (int i = 0; i < WRITES; i++) {
            PayloadBuffer bytes = pool.allocate(Payload.STORED_SECTOR_BYTES);
            var run = new SectorRun(i, 1);
            var write =
                    new RegisterRequest.Write(
                            new ChunkId(7), 5, run, new Timestamp(5, 1 + i, 1), bytes, false);
            link.send(_ -> SignedCapability.getDefaultInstance(), List.of(write), new Sink());
        }
    }

    /** A majority has the bytes. They must not hold the memory that the next writes need. */
    @Test
    void fewBytesWaitForANodeBehindANarrowLine() {
        var runs = new BufferPool("runs", 64 << 20);
        var link =
                new NodeLink(
                        new NodeId(1),
                        "node1",
                        SilentNode::new,
                        new QuorumConfig(256, 0, 0, 1_000),
                        (_, _, _) -> {});
        for (int i = 0; i < 20; i++) {
            PayloadBuffer bytes = runs.allocate(256 * Payload.STORED_SECTOR_BYTES);
            var write =
                    new RegisterRequest.Write(
                            new ChunkId(7),
                            5,
                            new SectorRun(0, 256),
                            new Timestamp(5, 1 + i, 1),
                            bytes,
                            false);
            link.send(_ -> SignedCapability.getDefaultInstance(), List.of(write), new Sink());
        }
        assertTrue(runs.bytesInUse() > 0);
        calls.getFirst().complete(new RpcReply(ByteBuffer.allocate(0), PayloadBuffer.EMPTY));
        assertEquals(0, runs.bytesInUse());
    }

    /** A round also fails when all replicas answer, and too many of them are damaged. */
    @Test
    void aMessageBlamesSilenceOnlyIfANodeIsSilent() {
        var nodes =
                new NodeConnections((_, _, _) -> new SilentNode(), QuorumConfig.of(1 << 20, 1_000));
        var node = new NodeId(1);
        assertEquals("no response from " + node, nodes.whyNoMajority(List.of(node)));
        assertEquals(
                "the nodes respond, but too few have a usable replica",
                nodes.whyNoMajority(List.of()));
    }

    @Test
    void bytesDoNotWaitForIt() {
        var link =
                new NodeLink(
                        new NodeId(1),
                        "node1",
                        SilentNode::new,
                        QuorumConfig.of(1 << 20, 1_000),
                        (_, _, _) -> {});
        write(link);
        assertTrue(pool.bytesInUse() > 0, "at first it may only be slow");
        int sent = calls.size();
        for (int i = 0; i < sent; i++) {
            calls.get(i).completeExceptionally(new RpcException(RpcStatus.DEADLINE, "silent"));
        }
        assertEquals(0, pool.bytesInUse());
        write(link);
        assertEquals(0, pool.bytesInUse());
        calls.forEach(
                call -> call.completeExceptionally(new RpcException(RpcStatus.DEADLINE, "silent")));
        assertEquals(2 * WRITES, failures, "each sender hears of it");
    }
}
