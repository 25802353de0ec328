package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.client.data.FileData;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/** Files that another mount removes while an open(2) of them is under way. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class RemovedByOthersTest {
    private static final long TIMEOUT_MS = 10_000;
    private static final Name NAME = Name.of("f");
    private static final Call CALL = OneMount.CALL;

    private final OneMountServer server = new OneMountServer();
    private final Recalling recalling = new Recalling();
    private final OneMount mount = new OneMount(recalling, OneMount.noBytes());
    private final Vfs vfs = mount.vfs;

    /**
     * A server that recalls the lease of a new inode right behind the answer to who made it. Once
     * the lease is back it carries out another mount's unlink.
     */
    private final class Recalling implements RpcCaller {
        boolean recalls = true;

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (method == Rpcs.RETURN_LEASE) {
                if (recalls) {
                    unlink();
                }
                return Replies.of(ReturnLeaseReply.getDefaultInstance());
            }
            return server.call(method, body, payload, timeoutMs);
        }

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, long timeoutMs, Consumer<RpcReply> onReply) {
            var answer = RpcCaller.super.call(method, body, timeoutMs, onReply);
            if (recalls
                    && body instanceof SubmitRequest submit
                    && submit.getCommands(0).hasCreate()) {
                var grant = answer.join().decode(SubmitReply.parser()).getResults(0).getLease();
                vfs.leaseReturns()
                        .onRecalls(
                                Replies.recall(
                                        new InodeId(grant.getInode()), grant.getGeneration()));
            }
            return answer;
        }

        private void unlink() {
            var unlink = new UnlinkCommand(InodeId.ROOT, NAME, false);
            var command = CommandCodec.encode(new IssuedCommand(Caller.ROOT, 5, unlink));
            var request =
                    SubmitRequest.newBuilder().setSession(mount.session.id()).addCommands(command);
            server.call(Rpcs.SUBMIT, request.build(), List.of(), TIMEOUT_MS).join().release();
        }
    }

    @AfterEach
    void close() {
        mount.close();
    }

    private List<PinCommand> pins() {
        return server.applied().stream()
                .map(issued -> issued.command())
                .filter(PinCommand.class::isInstance)
                .map(PinCommand.class::cast)
                .toList();
    }

    @Test
    void aFileRemovedBeforeItsMakerHearsOfItLivesUntilItIsClosed() {
        Created made = vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId inode = made.entry().attributes().inode();

        await().until(() -> !mount.leases.holds(inode, LeaseMode.READ));
        assertTrue(server.knows(inode), "open");
        assertEquals(List.of(new PinCommand(inode, true)), pins());

        vfs.release(CALL, inode, made.opened().handle(), 0, false);
        assertFalse(server.knows(inode), "closed");
        assertEquals(List.of(new PinCommand(inode, true), new PinCommand(inode, false)), pins());
    }

    private InodeId makeFile(InodeId directory, Name name) {
        Created made = vfs.create(CALL, directory, name, 0644, OpenFlags.EXCLUSIVE);
        InodeId inode = made.entry().attributes().inode();
        vfs.release(CALL, inode, made.opened().handle(), 0, false);
        return inode;
    }

    @Test
    void whoFoundANameBeforeItWasReplacedStillOpensTheOldFile() {
        recalling.recalls = false;
        InodeId directory =
                vfs.makeDirectory(CALL, InodeId.ROOT, Name.of("d"), 0755).attributes().inode();
        InodeId old = makeFile(directory, NAME);
        var _ = makeFile(directory, Name.of("new"));
        vfs.rename(CALL, directory, Name.of("new"), directory, NAME, 0);

        Opened opened = vfs.open(CALL, old, OpenFlags.READ_ONLY);
        assertEquals(0, vfs.getAttributes(CALL, old).attributes().linkCount());
        vfs.release(CALL, old, opened.handle(), 0, false);
        await().until(
                        () -> {
                            vfs.sendSettled();
                            return !server.knows(old);
                        });
        assertThrows(FsException.class, () -> vfs.open(CALL, old, OpenFlags.READ_ONLY));
    }

    @Test
    void nothingIsPinnedThatIsNotOpen() {
        vfs.leaseReturns().onRecalls(Replies.recall(new InodeId(77), 100));
        assertEquals(List.of(), pins());
    }

    /** The mount that removed the file still kept it when the last handle here was closed. */
    @Test
    void bytesOfAFileThatIsGoneAreDroppedWhenItIsClosed() {
        var dropped = new AtomicBoolean();
        try (var other = new OneMount(server, refusedUntil(dropped))) {
            Created made = other.vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
            InodeId file = made.entry().attributes().inode();
            long handle = made.opened().handle();
            other.vfs.write(CALL, file, handle, 0, ByteBuffer.allocate(10), 0, false, false);
            other.vfs.sendSettled();
            assertFalse(dropped.get(), "open");
            other.vfs.release(CALL, file, handle, 0, false);
            other.vfs.sendSettled();
            assertTrue(dropped.get(), "closed");
            assertEquals(List.of(), other.vfs.finalFlush().unsaved());
        }
    }

    @Test
    void copiedBytesOfAFileThatIsGoneAreDroppedToo() {
        var dropped = new AtomicBoolean();
        try (var other = new OneMount(server, refusedUntil(dropped))) {
            Created source =
                    other.vfs.create(
                            CALL, InodeId.ROOT, Name.of("source"), 0644, OpenFlags.EXCLUSIVE);
            InodeId from = source.entry().attributes().inode();
            long reading = source.opened().handle();
            other.vfs.write(CALL, from, reading, 0, ByteBuffer.allocate(10), 0, false, false);
            Created made = other.vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
            InodeId file = made.entry().attributes().inode();
            long handle = made.opened().handle();
            assertEquals(10, other.vfs.copyFileRange(CALL, from, reading, 0, file, handle, 0, 10));
            other.vfs.release(CALL, file, handle, 0, false);
            other.vfs.sendSettled();
            assertTrue(dropped.get());
        }
    }

    @Test
    void bytesOfAClosedFileThatIsGoneAreNoLossAtTheUnmount() {
        var dropped = new AtomicBoolean();
        try (var other = new OneMount(server, refusedUntil(dropped))) {
            other.vfs.finalFlush().flushAll();
            assertEquals(List.of(), other.vfs.finalFlush().unsaved());
        }
    }

    @Test
    void bytesOfAClosedFileThatIsGoneAreNoLossAtARecall() {
        assertEquals(0, lostAtARecall(true));
    }

    @Test
    void bytesOfAnOpenFileThatIsGoneAreALossAtARecall() {
        assertEquals(1, lostAtARecall(false));
    }

    private int lostAtARecall(boolean closed) {
        var dropped = new AtomicBoolean();
        recalling.recalls = false;
        try (var other = new OneMount(recalling, refusedUntil(dropped))) {
            Created made = other.vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
            InodeId file = made.entry().attributes().inode();
            long handle = made.opened().handle();
            other.vfs.write(CALL, file, handle, 0, ByteBuffer.allocate(10), 0, false, false);
            if (closed) {
                other.vfs.release(CALL, file, handle, 0, false);
            }
            var unlink = new UnlinkCommand(InodeId.ROOT, NAME, false);
            var _ = server.apply(new IssuedCommand(Caller.ROOT, 5, unlink));
            assertFalse(server.knows(file));
            other.vfs.leaseReturns().onRecalls(Replies.recall(file, Long.MAX_VALUE));
            await().until(() -> dropped.get() && !other.leases.holds(file, LeaseMode.READ));
            return other.vfs.finalFlush().lost().size();
        }
    }

    /** Dirty bytes that the server refuses, because their file is gone. */
    private static FileData refusedUntil(AtomicBoolean dropped) {
        return OneMount.answering(
                (method, arguments) ->
                        switch (method) {
                            case "write" -> true;
                            case "read" -> {
                                var target = (ByteBuffer) arguments[2];
                                target.position(target.limit());
                                yield true;
                            }
                            case "isDirty" -> !dropped.get();
                            case "dirtyInodes" -> dropped.get() ? null : List.of(new InodeId(77));
                            case "flush" -> throw new FsException(Errno.ESTALE);
                            case "failure" -> dropped.get() ? null : Errno.ESTALE;
                            case "abandon" -> !dropped.getAndSet(true);
                            default -> null;
                        });
    }
}
