package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ValueRun;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.PushTags;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.RelayProto.PushReply;
import org.keelfs.wire.proto.RelayProto.PushRequest;
import org.keelfs.wire.proto.RelayProto.PushTarget;

/** Whatever a relay does, each replica stores the bytes of the client. */
@Timeout(60)
final class WriteRelayTest {
    private static final SectorRun RUN = new SectorRun(0, 256);
    private static final int RUN_BYTES = RUN.count() * Payload.STORED_SECTOR_BYTES;
    private static final int RUNS = 24;

    private enum Conduct {
        HONEST,
        CHANGES_BYTES,
        ONLY_CLAIMS,

        REACHES_NOBODY,
        REFUSES,
        NEVER_ANSWERS
    }

    private final MemoryCluster cluster = new MemoryCluster(9);
    private final BufferPool runs = new BufferPool("runs", 64 << 20);
    private final List<Relay> relays = cluster.nodes.stream().map(Relay::new).toList();
    private final AtomicLong sentBytes = new AtomicLong();
    private final Set<ByteString> keys = ConcurrentHashMap.newKeySet();
    private final NodeConnections connections =
            new NodeConnections(
                    (_, _, port) -> relays.get(port - 1),
                    new QuorumConfig(256, 20_000, 5_000, 30_000).withRelay(RelayMode.ON));
    private final ChunkIo mount =
            new ChunkIo(
                    new QuorumConfig(256, 20_000, 5_000, 30_000),
                    cluster.layouts(1),
                    connections,
                    cluster.timer,
                    cluster.workers);

    /** Of the mount, at its last push. */
    private volatile int window;

    private volatile boolean crowded;
    private int files;

    /** A node with the conduct of a relay in front. PushTest has the real one. */
    private final class Relay implements RpcClient {
        private final MemoryNode node;
        private final Map<ByteString, ByteString> parked = new ConcurrentHashMap<>();
        volatile Conduct conduct = Conduct.HONEST;

        Relay(MemoryNode node) {
            this.node = node;
        }

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            payload.forEach(piece -> sentBytes.addAndGet(piece.length()));
            if (body instanceof PushRequest push) {
                ByteString bytes = ByteString.copyFrom(payload.getFirst().bytes());
                payload.getFirst().release();
                window = connections.relay().window();
                return onPush(push, bytes);
            }
            var tag = ((SectorBatchRequest) body).getPushTag();
            if (tag.getId().isEmpty()) {
                return node.call(method, body, payload, timeoutMs);
            }
            ByteString bytes = parked.remove(tag.getId());
            assertTrue(keys.add(tag.getKey()), "a key for each replica and run");
            if (bytes == null || !PushTags.matches(tag, bytes.asReadOnlyByteBuffer())) {
                return reply(SectorBatchReply.newBuilder().setNoBytes(true).build());
            }
            PayloadBuffer joined = cluster.replies.allocate(bytes.size());
            bytes.copyTo(joined.bytes());
            var answer = node.call(method, body, List.of(joined), timeoutMs);
            return crowded ? answer.thenCompose(Relay::asCrowded) : answer;
        }

        private static CompletableFuture<RpcReply> asCrowded(RpcReply answer) {
            try {
                return reply(
                        answer.decode(SectorBatchReply.parser()).toBuilder()
                                .setCrowded(true)
                                .build());
            } finally {
                answer.release();
            }
        }

        private CompletableFuture<RpcReply> onPush(PushRequest push, ByteString bytes) {
            park(push.getId(), bytes);
            var reply = PushReply.newBuilder();
            for (PushTarget target : push.getTargetsList()) {
                switch (conduct) {
                    case HONEST -> relays.get(target.getNode() - 1).park(push.getId(), bytes);
                    case CHANGES_BYTES ->
                            relays.get(target.getNode() - 1)
                                    .park(
                                            push.getId(),
                                            ByteString.copyFromUtf8("?")
                                                    .concat(bytes.substring(1)));
                    case ONLY_CLAIMS -> {}
                    case REACHES_NOBODY -> {
                        return reply(reply.build());
                    }
                    case REFUSES -> {
                        return CompletableFuture.failedFuture(
                                new RpcException(RpcStatus.BUSY, "no room"));
                    }
                    case NEVER_ANSWERS -> {
                        return new CompletableFuture<>();
                    }
                }
                reply.addReached(target.getNode());
            }
            return reply(reply.build());
        }

        private void park(ByteString id, ByteString bytes) {
            parked.put(id, bytes);
        }

        private static CompletableFuture<RpcReply> reply(MessageLite body) {
            return CompletableFuture.completedFuture(
                    new RpcReply(ByteBuffer.wrap(body.toByteArray()), PayloadBuffer.EMPTY));
        }

        @Override
        public String address() {
            return node.address();
        }

        @Override
        public boolean isConnected() {
            return true;
        }

        @Override
        public void close() {
            node.close();
        }
    }

    @AfterEach
    void close() {
        mount.close();
        cluster.close();
    }

    /** Writes runs to new chunks at once, and returns when each replica has the right bytes. */
    private void write(int count, SectorRun run) {
        var checks = new ArrayList<Callable<Boolean>>();
        for (int i = 0; i < count; i++) {
            var want = ChunkIo.ChunkLookup.create(new InodeId(++files + 6), 0, new byte[] {1});
            OpenChunk chunk =
                    Objects.requireNonNull(mount.open(List.of(want)).join().getFirst().chunk());
            byte[] bytes = new byte[run.count() * Payload.STORED_SECTOR_BYTES];
            Arrays.fill(bytes, (byte) files);
            PayloadBuffer payload = runs.allocate(bytes.length);
            payload.bytes().put(bytes);
            Timestamp timestamp = mount.nextTimestamp(chunk);
            var written = mount.write(chunk, run, timestamp, payload, _ -> {});
            checks.add(
                    () ->
                            written.join() == run.count()
                                    && cluster.nodes.stream()
                                            .allMatch(
                                                    node ->
                                                            holds(
                                                                    node.values(chunk.id(), run),
                                                                    timestamp,
                                                                    bytes)));
        }
        checks.forEach(
                check ->
                        Awaitility.await()
                                .pollDelay(Duration.ZERO)
                                .atMost(Duration.ofSeconds(30))
                                .until(check));
        Awaitility.await().until(() -> runs.bytesInUse() == 0);
    }

    private static boolean holds(List<ValueRun> values, Timestamp timestamp, byte[] bytes) {
        var stored = ByteBuffer.allocate(bytes.length);
        values.stream()
                .filter(value -> value.timestamp().equals(timestamp))
                .forEach(value -> stored.put(((PayloadBuffer) value.payload()).bytes()));
        return Arrays.equals(bytes, stored.array());
    }

    @Test
    void aLargeRunIsSentOnceAndASmallOneToEachReplica() {
        write(RUNS, RUN);
        assertEquals((long) RUNS * RUN_BYTES, sentBytes.getAndSet(0));
        write(1, new SectorRun(0, 31));
        assertEquals(3 * 31 * Payload.STORED_SECTOR_BYTES, sentBytes.get());
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "HONEST")
    @Tag("extended")
    void aBadRelayChangesNoByteAndIsAvoided(Conduct conduct) {
        write(1, RUN);
        relays.getFirst().conduct = conduct;
        write(RUNS, RUN);

        sentBytes.set(0);
        write(3, RUN);
        // The other two share a relay, unless the blame fell on them.
        assertEquals((conduct == Conduct.REACHES_NOBODY ? 9L : 6L) * RUN_BYTES, sentBytes.get());
    }

    @Test
    void aCrowdedNodeNarrowsTheWindowForAWhile() {
        crowded = true;
        write(1, RUN);
        assertEquals(4, windowOnAFastLine());

        crowded = false;
        write(RUNS, RUN);
        assertTrue(windowOnAFastLine() > 4);
    }

    private int windowOnAFastLine() {
        connections.relay().onDelivered(1 << 30, System.nanoTime() - 1_000_000, 0);
        write(1, RUN);
        return window;
    }

    @Test
    void theAnswerToAPushIsNoVote() {
        cluster.nodes.subList(1, 3).forEach(node -> node.mood = MemoryNode.Mood.FULL);
        var want = ChunkIo.ChunkLookup.create(new InodeId(7), 0, new byte[] {1});
        OpenChunk chunk =
                Objects.requireNonNull(mount.open(List.of(want)).join().getFirst().chunk());
        var written =
                mount.write(
                        chunk, RUN, mount.nextTimestamp(chunk), runs.allocate(RUN_BYTES), _ -> {});
        assertEquals(
                Errno.ENOSPC,
                ((FsException) assertThrows(CompletionException.class, written::join).getCause())
                        .errno());
        assertEquals(RUN_BYTES, sentBytes.get());
    }
}
