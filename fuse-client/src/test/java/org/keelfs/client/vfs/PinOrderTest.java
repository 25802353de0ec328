package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * A pin and an unpin of one file leave from different threads, so either may overtake the other.
 */
@Timeout(60)
final class PinOrderTest {
    private static final Name NAME = Name.of("f");
    private static final Name OTHER = Name.of("other");
    private static final Call CALL = OneMount.CALL;

    private final OneMountServer server = new OneMountServer();

    /** The action that runs while the next command of this kind is on its way. */
    private final Map<PinCommand, Runnable> overtakers = new ConcurrentHashMap<>();

    /** A file that fills the nodes is not kept after its unlink, so its close unpins it. */
    private volatile boolean fillsNodes = true;

    private volatile Runnable beforeForgetting = () -> {};

    @AutoClose
    private final OneMount mount = new OneMount(this::call, OneMount.answering(this::answer));

    private final Vfs vfs = mount.vfs;
    private final Created made = vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
    private final InodeId inode = made.entry().attributes().inode();

    private Object answer(String method, Object[] arguments) {
        if (method.equals("markDeleted")) {
            beforeForgetting.run();
        }
        return method.equals("failure") && fillsNodes ? Errno.ENOSPC : null;
    }

    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        if (body instanceof SubmitRequest submit
                && CommandCodec.decode(submit.getCommands(0)).command() instanceof PinCommand pin
                && overtakers.remove(pin) instanceof Runnable overtaker) {
            overtaker.run();
        }
        if (body instanceof LookupRequest lookup) {
            return Replies.of(
                    server.lookup(InodeId.ROOT, Name.of(lookup.getName().toStringUtf8())).build());
        }
        return method == Rpcs.RETURN_LEASE
                ? Replies.of(ReturnLeaseReply.getDefaultInstance())
                : server.call(method, body, payload, timeoutMs);
    }

    private void close() {
        vfs.release(CALL, inode, made.opened().handle(), 0, false);
    }

    /** 101 is the generation of the server's first grant. */
    private void recall() {
        vfs.leaseReturns().onRecalls(Replies.recall(inode, 101));
        await().until(
                        () ->
                                server.applied().stream()
                                        .anyMatch(
                                                each ->
                                                        each.command()
                                                                .equals(
                                                                        new PinCommand(
                                                                                inode, true))));
    }

    private void unlinkElsewhere() {
        var _ =
                server.apply(
                        new IssuedCommand(
                                Caller.ROOT, 5, new UnlinkCommand(InodeId.ROOT, NAME, false)));
    }

    private void awaitGone() {
        await().until(
                        () -> {
                            vfs.sendSettled();
                            return !server.knows(inode);
                        });
    }

    @Test
    void aCloseThatOvertakesThePinOfARecallLeavesNoPin() {
        overtakers.put(new PinCommand(inode, true), this::close);
        recall();
        unlinkElsewhere();
        awaitGone();
    }

    @Test
    void aFileThatIsOpenedAndRemovedDuringItsUnpinStays() throws Exception {
        vfs.link(CALL, inode, InodeId.ROOT, OTHER);
        vfs.unlink(CALL, InodeId.ROOT, OTHER);
        vfs.rename(CALL, InodeId.ROOT, NAME, InodeId.ROOT, OTHER, 0);
        var program =
                new FutureTask<>(
                        () -> {
                            Opened opened = vfs.open(CALL, inode, OpenFlags.READ_ONLY);
                            vfs.unlink(CALL, InodeId.ROOT, OTHER);
                            return opened;
                        });
        overtakers.put(
                new PinCommand(inode, false),
                () -> {
                    Thread thread = Thread.ofPlatform().start(program);
                    await().until(() -> program.isDone() || isWaitingInOpen(thread));
                });
        close();
        Opened opened = program.get();
        assertTrue(server.knows(inode), "open");
        assertEquals(0, server.attributes(inode).linkCount());
        vfs.release(CALL, inode, opened.handle(), 0, false);
        awaitGone();
    }

    /** The pin of the removal arrives first, so the unpin deletes the file. */
    @Test
    void anOpenThatWaitsForAnUnpinGetsNoDeletedFile() {
        vfs.link(CALL, inode, InodeId.ROOT, OTHER);
        vfs.unlink(CALL, InodeId.ROOT, OTHER);
        var program =
                new FutureTask<>(
                        () -> {
                            fillsNodes = false;
                            vfs.unlink(CALL, InodeId.ROOT, NAME);
                            return vfs.open(CALL, inode, OpenFlags.READ_ONLY);
                        });
        Thread thread = Thread.ofPlatform().unstarted(program);
        Runnable letItRun = () -> await().until(() -> program.isDone() || isWaitingInOpen(thread));
        overtakers.put(
                new PinCommand(inode, false),
                () -> {
                    thread.start();
                    letItRun.run();
                });
        beforeForgetting = letItRun;

        close();

        assertFalse(server.knows(inode));
        Throwable failure = assertThrows(ExecutionException.class, program::get).getCause();
        assertEquals(Errno.ESTALE, assertInstanceOf(FsException.class, failure).errno());
    }

    private static boolean isWaitingInOpen(Thread thread) {
        return thread.getState() == Thread.State.WAITING
                && Stream.of(thread.getStackTrace())
                        .anyMatch(frame -> frame.getMethodName().equals("awaitUnpinned"));
    }

    @Test
    void aCloseThatOvertakesThePinOfAnUnlinkLeavesNoPin() {
        vfs.link(CALL, inode, InodeId.ROOT, OTHER);
        overtakers.put(new PinCommand(inode, true), this::close);
        vfs.unlink(CALL, InodeId.ROOT, OTHER);
        unlinkElsewhere();
        awaitGone();
    }
}
