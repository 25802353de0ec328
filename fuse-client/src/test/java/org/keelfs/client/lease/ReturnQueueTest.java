package org.keelfs.client.lease;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.meta.QuietListener;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.meta.TestSession;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesRequest;

/** Many leases that go back at once. */
@Timeout(60)
class ReturnQueueTest {
    private static final int LEASES = 500;

    private final SlowServer server = new SlowServer();

    @AutoClose
    private final TestSession mount = new TestSession(server, new QuietListener(), 9_000);

    private final ReturnQueue queue = new ReturnQueue(mount.session);

    /** Answers when it is told to. */
    private static final class SlowServer implements RpcCaller {
        private final Queue<Runnable> calls = new ConcurrentLinkedQueue<>();

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (method == Rpcs.OPEN_SESSION) {
                return Replies.of(Replies.opened(1).build());
            }
            MessageLite reply =
                    body instanceof ReturnLeaseRequest one ? left(one) : leftOfAll(body);
            var answer = new CompletableFuture<RpcReply>();
            calls.add(() -> answer.complete(Replies.of(reply).join()));
            return answer;
        }

        private static ReturnLeaseReply left(ReturnLeaseRequest lease) {
            var left = LeaseGrant.newBuilder().setInode(lease.getInode());
            return ReturnLeaseReply.newBuilder().setLease(left).build();
        }

        private static ReturnLeasesReply leftOfAll(MessageLite body) {
            var reply = ReturnLeasesReply.newBuilder();
            ((ReturnLeasesRequest) body)
                    .getReturnsList()
                    .forEach(one -> reply.addReturns(left(one)));
            return reply.build();
        }
    }

    @Test
    void leasesThatWaitForACallLeaveTogether() {
        mount.session.open();
        Map<Long, Long> arrived = new ConcurrentHashMap<>();
        var begun = new AtomicInteger();
        Map<Long, Long> answered = new ConcurrentHashMap<>();
        for (long inode = 1; inode <= LEASES; inode++) {
            var request = ReturnLeaseRequest.newBuilder().setInode(inode).build();
            mount.session.execute(
                    () -> {
                        long id = request.getInode();
                        begun.incrementAndGet();
                        ReturnLeaseReply reply =
                                queue.send(
                                        request,
                                        new CountDownLatch(1),
                                        r -> arrived.put(id, r.getLease().getInode()));
                        answered.put(id, reply.getLease().getInode());
                    });
        }
        await().until(() -> begun.get() == LEASES);
        int calls = 0;
        while (answered.size() < LEASES) {
            await().until(() -> !server.calls.isEmpty() || answered.size() == LEASES);
            Runnable answer = server.calls.poll();
            if (answer != null) {
                answer.run();
                calls++;
            }
        }
        assertEquals(answered, arrived);
        answered.forEach((asked, told) -> assertEquals(asked, told));
        assertEquals(LEASES, answered.size());
        assertTrue(calls < LEASES / 10, calls + " calls");
    }
}
