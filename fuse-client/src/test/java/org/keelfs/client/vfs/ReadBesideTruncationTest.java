package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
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
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;

/** A read with the old size and the new bytes would show zeros that the file never had. */
@Timeout(60)
class ReadBesideTruncationTest {
    private static final Call CALL = OneMount.CALL;
    private static final Name NAME = Name.of("f");
    private static final Runnable NOTHING = () -> {};
    private static final int OLD_SIZE = 100;
    private static final int NEW_SIZE = 10;

    private final OneMountServer server = new OneMountServer();
    private final AtomicReference<Runnable> duringRead = new AtomicReference<>(NOTHING);
    private final AtomicReference<Runnable> beforeAnswer = new AtomicReference<>(NOTHING);

    @AutoClose
    private final OneMount mount = new OneMount(new Granting(), OneMount.answering(this::answer));

    private final class Granting implements RpcCaller {
        private long generation = 1_000;

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (body instanceof AcquireLeaseRequest request) {
                var grant =
                        LeaseGrant.newBuilder()
                                .setInode(request.getInode())
                                .setMode(request.getMode())
                                .setGeneration(++generation);
                return Replies.of(
                        AcquireLeaseReply.newBuilder()
                                .setLease(grant)
                                .setInode(server.lookup(InodeId.ROOT, NAME).getInode())
                                .build());
            }
            var reply = server.call(method, body, payload, timeoutMs);
            if (method == Rpcs.SUBMIT) {
                beforeAnswer.getAndSet(NOTHING).run();
            }
            return reply;
        }
    }

    private Object answer(String method, Object[] arguments) {
        if (!method.equals("read")) {
            return null;
        }
        duringRead.getAndSet(NOTHING).run();
        return true;
    }

    private InodeId fileOfAnotherMount() {
        var create = CreateCommand.of(InodeId.ROOT, NAME, FileType.REGULAR.modeBits());
        var made = CommandCodec.decode(server.apply(new IssuedCommand(Caller.ROOT, 5, create)));
        InodeId file = made.inodeOrThrow().inode();
        var grow =
                new SetAttributesCommand(
                        file,
                        null,
                        null,
                        null,
                        (long) OLD_SIZE,
                        null,
                        null,
                        null,
                        false,
                        false,
                        false,
                        false,
                        0);
        var _ = server.apply(new IssuedCommand(Caller.ROOT, 6, grow));
        return file;
    }

    private void truncate(InodeId file) {
        var change =
                new AttributeChange(null, null, null, (long) NEW_SIZE, null, null, null, 0, false);
        mount.vfs.setAttributes(CALL, file, change);
    }

    private int read(InodeId file) {
        return mount.vfs.read(CALL, file, 0, 0, ByteBuffer.allocate(OLD_SIZE), false);
    }

    @Test
    void theReadBeganBeforeTheMountHadTheWriteLease() {
        InodeId file = fileOfAnotherMount();
        var _ = mount.vfs.open(CALL, file, 0);
        duringRead.set(() -> CompletableFuture.runAsync(() -> truncate(file)).join());
        assertEquals(NEW_SIZE, read(file));
    }

    @Test
    void theServerHasDroppedTheChunksAndItsAnswerIsLate() throws Exception {
        InodeId file = fileOfAnotherMount();
        var _ = mount.vfs.open(CALL, file, OpenFlags.WRITE_ONLY);
        var read = new FutureTask<>(() -> read(file));
        beforeAnswer.set(
                () -> {
                    Thread reader = Thread.ofPlatform().start(read);
                    await().until(
                                    () ->
                                            read.isDone()
                                                    || reader.getState()
                                                            == Thread.State.TIMED_WAITING);
                });
        truncate(file);
        assertEquals(NEW_SIZE, read.get());
    }
}
