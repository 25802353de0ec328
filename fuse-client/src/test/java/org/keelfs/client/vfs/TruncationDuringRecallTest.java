package org.keelfs.client.vfs;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;

/**
 * The kernel writes no mapped page back during a truncation, and a recall waits for these pages. So
 * the truncation of a mapped file must not wait for the end of the recall.
 */
@Timeout(60)
final class TruncationDuringRecallTest {
    private static final Call CALL = OneMount.CALL;

    /** Of the server's first grant. */
    private static final long GENERATION = 101;

    private final OneMountServer server = new OneMountServer();
    private final CompletableFuture<Boolean> invalidating = new CompletableFuture<>();
    private final CompletableFuture<Boolean> writtenBack = new CompletableFuture<>();

    @AutoClose
    private final OneMount mount = new OneMount(this::call, OneMount.noBytes(), new Kernel());

    private final class Kernel implements KernelCache {
        @Override
        public boolean invalidateData(InodeId inode, long offset, long length) {
            invalidating.complete(true);
            return writtenBack.join();
        }
    }

    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return method == Rpcs.RETURN_LEASE
                ? Replies.of(ReturnLeaseReply.getDefaultInstance())
                : server.call(method, body, payload, timeoutMs);
    }

    @Test
    void aWaitingTruncationGoesOnWhenAProgramMapsTheFile() throws Exception {
        Vfs vfs = mount.vfs;
        int flags = OpenFlags.EXCLUSIVE | OpenFlags.READ_WRITE | OpenFlags.DIRECT;
        Created made = vfs.create(CALL, InodeId.ROOT, Name.of("f"), 0644, flags);
        InodeId file = made.entry().attributes().inode();
        long handle = made.opened().handle();
        var size = new AttributeChange(null, null, null, 9L, null, null, null, handle, false);
        var truncation = new FutureTask<>(() -> vfs.setAttributes(CALL, file, size));
        mount.leases.onCachedHandleClosing(file);
        try {
            vfs.leaseReturns().onRecalls(Replies.recall(file, GENERATION));
            invalidating.join();
            Thread thread = Thread.ofPlatform().start(truncation);
            await().until(() -> isWaitingForTheLease(thread));

            int _ = vfs.read(CALL, file, handle, 4096, ByteBuffer.allocate(4096), true);

            assertEquals(9, truncation.get(5, SECONDS).attributes().size());
        } finally {
            writtenBack.complete(true);
        }
    }

    private static boolean isWaitingForTheLease(Thread thread) {
        return Stream.of(thread.getStackTrace())
                .anyMatch(frame -> frame.getMethodName().equals("awaitChange"));
    }
}
