package org.keelfs.client.vfs;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * Without WRITE, a command queues at the server behind the command of another mount. That command
 * waits for the READ lease of this mount, so no user of this lease may wait for the first one.
 */
@Timeout(60)
final class ChangeBehindRecallTest {
    private static final Name NAME = Name.of("f");
    private static final long GENERATION = 1_000;

    private final OneMountServer server = new OneMountServer();
    private final CompletableFuture<Boolean> queued = new CompletableFuture<>();
    private final CompletableFuture<Boolean> returned = new CompletableFuture<>();

    @AutoClose private final OneMount mount = new OneMount(this::call, OneMount.noBytes());

    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        if (body instanceof AcquireLeaseRequest request) {
            return Replies.of(
                    AcquireLeaseReply.newBuilder()
                            .setLease(
                                    LeaseGrant.newBuilder()
                                            .setInode(request.getInode())
                                            .setMode(request.getMode())
                                            .setGeneration(GENERATION))
                            .setInode(server.lookup(InodeId.ROOT, NAME).getInode())
                            .build());
        }
        if (method == Rpcs.RETURN_LEASE) {
            returned.complete(true);
            return Replies.of(ReturnLeaseReply.getDefaultInstance());
        }
        if (body instanceof SubmitRequest submit
                && CommandCodec.decode(submit.getCommands(0)).command()
                        instanceof SetAttributesCommand) {
            queued.complete(true);
            return returned.thenCompose(_ -> server.call(method, body, payload, timeoutMs));
        }
        return server.call(method, body, payload, timeoutMs);
    }

    @Test
    void anOpenBesideAWaitingChmodDoesNotHoldUpTheRecall() throws Exception {
        var create = CreateCommand.of(InodeId.ROOT, NAME, FileType.REGULAR.modeBits());
        var made = CommandCodec.decode(server.apply(new IssuedCommand(Caller.ROOT, 5, create)));
        InodeId file = made.inodeOrThrow().inode();
        var mode = new AttributeChange(0640, null, null, null, null, null, null, 0, false);
        var chmod = new FutureTask<>(() -> mount.vfs.setAttributes(OneMount.CALL, file, mode));
        var open = new FutureTask<>(() -> mount.vfs.open(OneMount.CALL, file, OpenFlags.READ_ONLY));

        Thread.ofPlatform().start(chmod);
        queued.join();
        Thread opener = Thread.ofPlatform().start(open);
        await().until(() -> open.isDone() || isWaitingForTheFile(opener));
        mount.vfs.leaseReturns().onRecalls(Replies.recall(file, GENERATION));

        assertEquals(0640, chmod.get(5, SECONDS).attributes().mode() & 0777);
        var _ = open.get(5, SECONDS);
    }

    private static boolean isWaitingForTheFile(Thread thread) {
        return Stream.of(thread.getStackTrace())
                .anyMatch(frame -> frame.getMethodName().equals("lockInTime"));
    }
}
