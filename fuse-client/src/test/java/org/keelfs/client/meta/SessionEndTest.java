package org.keelfs.client.meta;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.GetInodeReply;
import org.keelfs.wire.proto.MetadataProto.GetInodeRequest;

/** A session ends while programs use files. */
@Timeout(60)
final class SessionEndTest {
    private static final long TIMEOUT_MS = 20_000;

    private final CountDownLatch ending = new CountDownLatch(1);
    private final CountDownLatch letGo = new CountDownLatch(1);
    private final AtomicInteger opened = new AtomicInteger();
    private final AtomicBoolean outage = new AtomicBoolean();

    @AutoClose
    private final TestSession mount =
            new TestSession(new EvictingServer(), new WaitingForAFile(), TIMEOUT_MS);

    private final MetadataSession session = mount.session;

    /** The end of the session needs a file that a caller has, who lets go of it when it fails. */
    private final class WaitingForAFile extends QuietListener {
        @Override
        public void onSessionLost() {
            ending.countDown();
            try {
                assertTrue(letGo.await(TIMEOUT_MS / 2, TimeUnit.MILLISECONDS));
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        }
    }

    /** Knows the second session, not the first. */
    private final class EvictingServer implements RpcCaller {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (method == Rpcs.OPEN_SESSION) {
                return Replies.of(Replies.opened(opened.incrementAndGet()).build());
            }
            if (outage.getAndSet(false)) {
                // When the server can be reached again, another call is the first to hear.
                assertEquals(GetInodeReply.getDefaultInstance(), look());
                return Replies.failed(RpcStatus.UNREACHABLE);
            }
            return body instanceof GetInodeRequest r && r.getSession() == 2
                    ? Replies.of(GetInodeReply.getDefaultInstance())
                    : Replies.failed(RpcStatus.SESSION_GONE);
        }
    }

    private GetInodeReply look() {
        return session.call(
                Rpcs.GET_INODE, id -> GetInodeRequest.newBuilder().setSession(id).build());
    }

    @Test
    void whoHoldsAFileIsToldAndDoesNotWaitForTheEnd() throws Exception {
        session.open();
        CompletableFuture<GetInodeReply> first =
                CompletableFuture.supplyAsync(this::look, mount.threads);
        assertTrue(ending.await(TIMEOUT_MS, TimeUnit.MILLISECONDS));

        List<Command> commands = List.of(Command.getDefaultInstance());
        var e =
                assertThrows(
                        FsException.class,
                        () -> session.submit(TestSession.batch(commands), _ -> {}));
        assertEquals(Errno.EIO, e.errno());
        assertNull(
                session.callWithin(
                        1, Rpcs.GET_INODE, GetInodeRequest.newBuilder().setSession(1).build()));
        assertEquals(1, opened.get(), "the next session waits for the file");

        letGo.countDown();
        assertEquals(
                GetInodeReply.getDefaultInstance(), first.get(TIMEOUT_MS, TimeUnit.MILLISECONDS));
        assertEquals(2, session.id());
    }

    /** A recall may still be in progress when a command closes its client. */
    @Test
    void aClosedSessionDropsNewTasks() {
        session.close();
        mount.threads.shutdownNow();
        assertFalse(session.execute(() -> {}));
    }

    @Test
    void aCallThatOutlivesItsSessionLeavesTheNextOneAlone() {
        letGo.countDown();
        session.open();
        outage.set(true);
        List<Command> commands = List.of(Command.getDefaultInstance());
        assertThrows(FsException.class, () -> session.submit(TestSession.batch(commands), _ -> {}));
        assertEquals(2, session.id());
    }

    @Test
    void aCallWithinALostSessionLeavesTheNextOneAlone() {
        letGo.countDown();
        session.open();
        outage.set(true);
        assertNull(
                session.callWithin(
                        1, Rpcs.GET_INODE, GetInodeRequest.newBuilder().setSession(1).build()));
        assertEquals(2, session.id());
    }
}
