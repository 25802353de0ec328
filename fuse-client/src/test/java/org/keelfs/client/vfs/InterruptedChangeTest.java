package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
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
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;

/** Programs that are killed while the metadata server does not respond. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class InterruptedChangeTest {
    private static final Name NAME = Name.of("f");
    private static final Call CALL = OneMount.CALL;
    private static final int SETUID = 04000;

    private final OneMountServer server = new OneMountServer();
    private final Pausing pausing = new Pausing();
    private final OneMount mount =
            new OneMount(
                    pausing,
                    OneMount.answering((method, _) -> method.equals("write") ? true : null));
    private final Vfs vfs = mount.vfs;

    /** A server that may lose commands before it has read them, or refuse them. */
    private final class Pausing implements RpcCaller {
        volatile boolean pauses;
        volatile boolean isBusy;
        volatile boolean fails;
        volatile boolean hasFailed;
        final AtomicInteger lost = new AtomicInteger();
        volatile Runnable late = () -> {};
        volatile LookupReply found = LookupReply.getDefaultInstance();

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (method == Rpcs.LOOKUP) {
                return Replies.of(found);
            }
            if (method == Rpcs.RETURN_LEASE) {
                return Replies.of(ReturnLeaseReply.getDefaultInstance());
            }
            if (method == Rpcs.SUBMIT && isBusy) {
                return Replies.failed(RpcStatus.BUSY);
            }
            if (method == Rpcs.SUBMIT && fails) {
                hasFailed = true;
                return Replies.failed(RpcStatus.FAILED);
            }
            if (method == Rpcs.SUBMIT && pauses) {
                var answer = new CompletableFuture<RpcReply>();
                late =
                        () ->
                                server.call(method, body, payload, timeoutMs)
                                        .thenAccept(answer::complete);
                lost.incrementAndGet();
                return answer;
            }
            return server.call(method, body, payload, timeoutMs);
        }
    }

    @AfterEach
    void close() {
        mount.close();
    }

    /** Kills a program in its call, of which the server never hears. */
    private void kill(Runnable call) throws InterruptedException {
        kill(call, 1);
    }

    /** Like {@link #kill(Runnable)}, but the server stays silent for this many attempts. */
    private void kill(Runnable call, int attempts) throws InterruptedException {
        pausing.pauses = true;
        Thread program =
                Thread.ofVirtual()
                        .start(
                                () -> {
                                    try {
                                        call.run();
                                    } catch (FsException _) {
                                        // The program is gone.
                                    }
                                });
        await().until(() -> pausing.lost.get() > 0);
        program.interrupt();
        program.join();
        await().until(() -> pausing.lost.get() >= attempts);
        pausing.pauses = false;
    }

    private InodeId directory() {
        return vfs.makeDirectory(CALL, InodeId.ROOT, Name.of("d"), 0755).attributes().inode();
    }

    /** The server's answer to a lookup of this file. */
    private static LookupReply.Builder found(Created made) {
        return LookupReply.newBuilder().setInode(AttributesCodec.encode(made.entry().attributes()));
    }

    @Test
    void anOpenFileOutlivesItsNameAfterAKilledUnlink() throws InterruptedException {
        InodeId directory = directory();
        Created made = vfs.create(CALL, directory, NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        pausing.found = found(made).build();
        kill(() -> vfs.unlink(CALL, directory, NAME));

        vfs.unlink(CALL, directory, NAME);
        assertTrue(server.knows(file), "a program has the file open");
    }

    /** Another mount had to return a lease first. */
    @Test
    void aKilledUnlinkThatIsDoneLaterTakesTheNameOutOfTheCache() throws InterruptedException {
        InodeId directory = directory();
        Created made = vfs.create(CALL, directory, NAME, 0644, OpenFlags.EXCLUSIVE);
        pausing.found =
                found(made)
                        .setParentLease(
                                LeaseGrant.newBuilder()
                                        .setInode(directory.value())
                                        .setMode(MetadataProto.LeaseMode.WRITE)
                                        .setGeneration(1_000))
                        .build();
        // The second attempt asks for the outcome. Its reply would end the uncertainty too early.
        kill(() -> vfs.unlink(CALL, directory, NAME), 2);
        vfs.lookup(CALL, directory, NAME);
        pausing.found = LookupReply.newBuilder().setErrno(Errno.ENOENT.number()).build();
        vfs.lookup(CALL, directory, NAME);

        pausing.late.run();
        var e = assertThrows(FsException.class, () -> vfs.lookup(CALL, directory, NAME));
        assertEquals(Errno.ENOENT, e.errno());
    }

    @Test
    void aSizeThatTheServerDoesNotTakeIsNotSaved() {
        Created made = vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        vfs.write(CALL, file, 0, 0, ByteBuffer.allocate(10), 0, false, false);
        assertEquals(List.of(file), vfs.finalFlush().unsaved());
        vfs.finalFlush().flushAll();
        assertEquals(List.of(), vfs.finalFlush().unsaved());
    }

    /** A size that stays pending would also keep the pin of a lock under which it was written. */
    @Test
    void theSizeOfAKilledSyncedWriteIsSentLater() throws InterruptedException {
        Created made = vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        ByteBuffer bytes = ByteBuffer.allocate(10);

        kill(() -> vfs.write(CALL, file, 0, 0, bytes, OpenFlags.DATA_SYNC, false, false));

        await().atMost(5, TimeUnit.SECONDS)
                .until(() -> closesDue(() -> server.attributes(file).size() == 10));
    }

    /** A restarted server knows no lease before its reclaim, and so leaves none after a return. */
    @Test
    void anOpenFileIsPinnedIfAReturnLeavesLessThanAsked() {
        Created made = vfs.create(CALL, directory(), NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        var recall = Replies.recall(file, 1_000).getFirst().toBuilder();
        vfs.leaseReturns().onRecalls(List.of(recall.setKeep(MetadataProto.LeaseMode.READ).build()));
        await().atMost(3, TimeUnit.SECONDS).until(() -> pins(file) == 1);
    }

    /** The server drops the pins of a session that it evicts, but the program goes on. */
    @Test
    void anOpenFileIsPinnedAgainInTheNextSession() {
        InodeId directory = directory();
        Created made = vfs.create(CALL, directory, NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        recall(file);
        await().until(() -> pins(file) == 1);
        await().until(() -> !mount.leases.holds(file, LeaseMode.READ));

        vfs.onSessionLost();
        recall(file);
        await().atMost(5, TimeUnit.SECONDS).until(() -> pins(file) == 2);
    }

    /** Otherwise its space would be lost until the mount ends. */
    @Test
    void aRemovedFileGoesWhenTheServerAnswersAgain() {
        InodeId directory = directory();
        Created made = vfs.create(CALL, directory, NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        pausing.found = found(made).build();
        vfs.unlink(CALL, directory, NAME);
        assertTrue(server.knows(file), "a program has the file open");

        pausing.fails = true;
        vfs.release(CALL, file, made.opened().handle(), 0, false);
        await().atMost(30, TimeUnit.SECONDS).until(() -> closesDue(() -> pausing.hasFailed));
        pausing.fails = false;
        await().atMost(25, TimeUnit.SECONDS).until(() -> closesDue(() -> !server.knows(file)));
    }

    @Test
    void aKilledOpenOfATemporaryFileLeavesNoInode() throws InterruptedException {
        var answer = new CompletableFuture<Errno>();
        Runnable open =
                () -> {
                    try {
                        Created made =
                                vfs.createUnnamed(CALL, InodeId.ROOT, 0600, OpenFlags.READ_WRITE);
                        // The adapter closes a handle that the kernel does not take.
                        InodeId file = made.entry().attributes().inode();
                        vfs.release(CALL, file, made.opened().handle(), 0, false);
                    } catch (FsException e) {
                        answer.complete(e.errno());
                    }
                };
        pausing.pauses = true;
        Thread program =
                Thread.ofVirtual()
                        .start(
                                () ->
                                        ScopedValue.where(Call.EARLY_ANSWER, answer::complete)
                                                .run(open));
        await().until(() -> pausing.lost.get() > 0);
        program.interrupt();
        assertEquals(Errno.EINTR, answer.join());

        pausing.pauses = false;
        pausing.late.run();
        program.join();
        var last = server.applied().getLast().command();
        assertFalse(server.knows(assertInstanceOf(PinCommand.class, last).inode()));
    }

    /** A command such as {@code keelfs put} has no adapter that could answer it early. */
    @Test
    void anInterruptEndsTheCreationOfATemporaryFileWithoutAnAdapter() throws InterruptedException {
        kill(() -> vfs.createUnnamed(CALL, InodeId.ROOT, 0600, OpenFlags.READ_WRITE));
    }

    /** Another mount has just removed the file, so open(2) has to pin it. */
    @Test
    void aKilledOpenOfARemovedFileLeavesNoPin() throws InterruptedException {
        Created made = vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        vfs.release(CALL, file, made.opened().handle(), 0, false);
        server.apply(new IssuedCommand(Caller.ROOT, 5, new PinCommand(file, true)));
        server.apply(
                new IssuedCommand(Caller.ROOT, 5, new UnlinkCommand(InodeId.ROOT, NAME, false)));
        var touch = new AttributeChange(null, null, null, null, null, 1L, null, 0, false);
        assertEquals(0, vfs.setAttributes(CALL, file, touch).attributes().linkCount());
        kill(() -> vfs.open(new Call(Caller.ROOT, 0, 0, true), file, OpenFlags.READ_ONLY));

        pausing.late.run();
        vfs.sendSettled();
        assertFalse(server.knows(file));
    }

    private boolean closesDue(BooleanSupplier until) {
        vfs.sendSettled();
        return until.getAsBoolean();
    }

    private void recall(InodeId file) {
        vfs.leaseReturns().onRecalls(Replies.recall(file, 1_000));
    }

    private long pins(InodeId file) {
        return server.applied().stream()
                .filter(issued -> issued.command().equals(new PinCommand(file, true)))
                .count();
    }

    /** A write by somebody else clears setuid. The server hears of that with the next change. */
    @Test
    void aWrittenFileLosesSetuidAfterAKilledTouch() throws InterruptedException {
        Created made = vfs.create(CALL, InodeId.ROOT, NAME, 04777, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        vfs.write(CALL, file, 0, 0, ByteBuffer.allocate(10), 0, true, false);
        assertEquals(0, vfs.getAttributes(CALL, file).attributes().mode() & SETUID);
        var touch = new AttributeChange(null, null, null, null, null, 1L, null, 0, false);
        kill(() -> vfs.setAttributes(CALL, file, touch));

        vfs.finalFlush().flushAll();
        assertEquals(0, vfs.getAttributes(CALL, file).attributes().mode() & SETUID);
    }

    /** The server cannot fence a chunk of the file, as most of its nodes are silent. */
    @Test
    @Tag("extended")
    void aTruncationThatTheServerCannotDoEnds() {
        Created made = vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        vfs.write(CALL, file, 0, 0, ByteBuffer.allocate(10), 0, false, false);
        vfs.finalFlush().flushAll();
        pausing.isBusy = true;
        var toZero = new AttributeChange(null, null, null, 0L, null, null, null, 0, false);
        Thread program =
                Thread.ofVirtual()
                        .start(
                                () -> {
                                    try {
                                        vfs.setAttributes(CALL, file, toZero);
                                    } catch (FsException _) {
                                        // EIO after the time limit of an operation
                                    }
                                });
        await().atMost(2 * OneMount.TIMEOUT_MS, TimeUnit.MILLISECONDS)
                .until(() -> !program.isAlive());
    }

    /** The truncation itself goes on. Until its end, no call may change the file. */
    @Test
    @Tag("extended")
    void nobodyWaitsForATruncationForEver() {
        Created made = vfs.create(CALL, InodeId.ROOT, NAME, 0644, OpenFlags.WRITE_ONLY);
        InodeId file = made.entry().attributes().inode();
        vfs.write(CALL, file, 0, 0, ByteBuffer.allocate(10), 0, false, false);
        vfs.finalFlush().flushAll();
        pausing.pauses = true;
        var toZero = new AttributeChange(null, null, null, 0L, null, null, null, 0, false);
        var answer = new CompletableFuture<Errno>();
        Thread program =
                Thread.ofVirtual()
                        .start(
                                () ->
                                        ScopedValue.where(Call.EARLY_ANSWER, answer::complete)
                                                .run(() -> vfs.setAttributes(CALL, file, toZero)));
        await().until(() -> pausing.lost.get() > 0);
        long handle = made.opened().handle();
        var e = assertThrows(FsException.class, () -> vfs.flush(CALL, file, handle, 0));
        assertEquals(Errno.EIO, e.errno());
        assertEquals(
                Errno.EIO, answer.orTimeout(OneMount.TIMEOUT_MS, TimeUnit.MILLISECONDS).join());

        pausing.pauses = false;
        pausing.late.run();
        await().until(() -> !program.isAlive());
        assertEquals(0, vfs.getAttributes(CALL, file).attributes().size());
    }
}
