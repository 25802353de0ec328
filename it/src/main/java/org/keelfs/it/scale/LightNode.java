package org.keelfs.it.scale;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.Digest;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.StampMap;
import org.keelfs.register.StampRun;
import org.keelfs.rpc.LeaderFinder;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto.ChunkReportRequest;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.keelfs.wire.proto.MetadataProto.DropChunksReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.NodeProto.SectorOp;

/**
 * A lightweight stand-in for a storage node in scale tests. It has its own certificate and port but
 * no disk, and replies as if it stored every chunk. Thread-safe.
 */
final class LightNode {
    private static final long TIMEOUT_MS = 10_000;
    private static final long FREE_BYTES = PlacementModel.DISK_BYTES / 4;

    /** As a real node does. */
    private static final int PART_CHUNKS = 4_096;

    private static final int MANY_DROPS = 32;
    private static final long HURRY_MS = 100;
    private static final List<StampRun> STAMPS =
            List.of(new StampRun(new SectorRun(0, 1), new Timestamp(1, 1, 1), false));
    private static final Digest DIGEST = StampMap.of(STAMPS).digest();

    private final LightHosts hosts;
    private final RpcTransport transport;
    private final LeaderFinder server;
    private final RegisterNodeRequest.Builder registration;
    private final Semaphore wake = new Semaphore(0);
    private final AtomicLong copiesEndMs = new AtomicLong();
    private final AtomicInteger reportAt = new AtomicInteger(Integer.MAX_VALUE);
    private final Future<?> loop;
    private volatile int id;
    private volatile long[] chunks = {};

    // Confined to the loop.
    private long heartbeatMs;
    private List<Long> dropped = List.of();
    private CompletableFuture<?> part = CompletableFuture.completedFuture(null);

    LightNode(LightHosts hosts, int index) throws IOException {
        this.hosts = hosts;
        String name = name(index);
        transport = hosts.transport(name, Role.NODE);
        var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        int port =
                transport
                        .listen(address, RpcAccessPolicy.STORAGE_NODE, this::answer, false)
                        .address()
                        .getPort();
        registration =
                RegisterNodeRequest.newBuilder()
                        .setName(name)
                        .setHost("127.0.0.1")
                        .setPort(port)
                        .setRack("rack1")
                        .setHostname("host" + index / PlacementModel.NODES_PER_HOST)
                        .setStoreIdentity(ByteString.copyFrom(LightHosts.randomBytes(16)))
                        .setTotalBytes(PlacementModel.DISK_BYTES)
                        .setFreeBytes(FREE_BYTES)
                        .addStarts(1 + index);
        server = hosts.finder(transport, name, this::answer);
        server.onNewLeader(wake::release);
        loop = hosts.threads.submit(this::run);
    }

    static String name(int index) {
        return "light" + (index + 1);
    }

    /** 0 before the first registration. */
    int id() {
        return id;
    }

    void setChunks(long[] ascending) {
        chunks = ascending;
    }

    /** Begins or ends a report of all chunks. */
    void setReporting(boolean reports) {
        reportAt.set(reports ? 0 : Integer.MAX_VALUE);
    }

    void kill() {
        loop.cancel(true);
        transport.close();
    }

    private void run() {
        try {
            while (true) {
                long pauseMs = step();
                if (wake.tryAcquire(
                        pauseMs - ThreadLocalRandom.current().nextLong(1 + pauseMs / 4),
                        TimeUnit.MILLISECONDS)) {
                    int _ = wake.drainPermits();
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns the pause, ms. */
    private long step() throws InterruptedException {
        try {
            return heartbeatMs == 0 ? register() : heartbeat();
        } catch (RpcException _) {
            return Math.max(heartbeatMs, 5 * HURRY_MS);
        }
    }

    private long register() throws InterruptedException {
        var reply = server.callAndWait(Rpcs.REGISTER_NODE, registration.build(), TIMEOUT_MS);
        if (!reply.getRefused().isEmpty()) {
            throw new RpcException(RpcStatus.REFUSED, reply.getRefused());
        }
        id = reply.getNode();
        registration.setRegistration(reply.getRegistration()).setLastNode(id);
        heartbeatMs = reply.getHeartbeatMs();
        return 0;
    }

    private long heartbeat() throws InterruptedException {
        var request =
                HeartbeatRequest.newBuilder()
                        .setNode(id)
                        .setStart(registration.getStarts(0))
                        .setStoreIdentity(registration.getStoreIdentity())
                        .setTotalBytes(PlacementModel.DISK_BYTES)
                        .setFreeBytes(FREE_BYTES)
                        .setChunks(chunks.length)
                        .setTimeMs(System.currentTimeMillis())
                        .addAllDropped(dropped);
        var reply = server.callAndWait(Rpcs.HEARTBEAT, request.build(), TIMEOUT_MS);
        if (reply.getRegisterAgain()) {
            heartbeatMs = 0;
            return 0;
        }
        hosts.add(LightHosts.LightCount.DROPPED, dropped.size());
        dropped = reply.getDropsList().stream().map(DropChunk::getChunk).toList();
        if (part.isDone()) {
            report();
        }
        return dropped.size() >= MANY_DROPS ? HURRY_MS : heartbeatMs;
    }

    private void report() {
        int from = reportAt.get();
        if (from < chunks.length) {
            int to = Math.min(chunks.length, from + PART_CHUNKS);
            var request = ChunkReportRequest.newBuilder().setNode(id);
            Arrays.stream(chunks, from, to).forEach(request::addChunks);
            part =
                    server.call(Rpcs.CHUNK_REPORT, request.build(), TIMEOUT_MS)
                            .thenRun(
                                    () -> {
                                        reportAt.compareAndSet(from, to);
                                        hosts.add(LightHosts.LightCount.REPORTED, to - from);
                                    });
        }
    }

    private void answer(RpcRequest rpc) {
        switch (rpc.method().name()) {
            case "SECTORS" ->
                    rpc.reply(
                            RegisterCodec.encodeReplies(
                                            rpc
                                                    .decode(SectorBatchRequest.parser())
                                                    .getOpsList()
                                                    .stream()
                                                    .<SectorOutcome>map(
                                                            op ->
                                                                    new SectorOutcome.Replied(
                                                                            replyTo(op)))
                                                    .toList())
                                    .message());
            case "MOVE_CHUNK" -> copy(rpc, rpc.decode(MoveChunkRequest.parser()));
            case "DROP_CHUNKS" -> rpc.reply(DropChunksReply.getDefaultInstance());
            default -> rpc.fail(RpcStatus.REFUSED, "a light node has no disk");
        }
    }

    private RegisterReply replyTo(SectorOp op) {
        if (op.getStamps().getCount() == 1) {
            hosts.add(LightHosts.LightCount.COMPARED, 1);
            if (hosts.watched.get(op.getChunk()) instanceof CompletableFuture<Long> watch) {
                watch.complete(System.nanoTime());
            }
        }
        return switch (op.getOpCase()) {
            case PROMISE -> new RegisterReply.Promised(1, DIGEST);
            case STAMPS -> new RegisterReply.StampsAnswer(STAMPS, op.getEpoch(), DIGEST);
            case INSTALL -> new RegisterReply.Applied(0);
            default -> throw new RpcException(RpcStatus.REFUSED, "a light node has no bytes");
        };
    }

    private void copy(RpcRequest rpc, MoveChunkRequest order) {
        if (order.getSmall()) {
            // The repair of sectors follows the seal, as the last instruction of a move.
            hosts.add(LightHosts.LightCount.MOVED, order.getRepairSectors() ? 1 : 0);
            rpc.reply(MoveChunkReply.newBuilder().setLarge(!order.getRepairSectors()).build());
            return;
        }
        long nowMs = System.currentTimeMillis();
        long endMs = copiesEndMs.updateAndGet(before -> Math.max(before, nowMs) + hosts.copyMs);
        var _ =
                hosts.timer.schedule(
                        () -> rpc.reply(MoveChunkReply.newBuilder().setBytes(64 << 20).build()),
                        endMs - nowMs,
                        TimeUnit.MILLISECONDS);
    }
}
