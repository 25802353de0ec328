package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.namespace.QueuedAppends;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/** Appends that wait in the row of their file. The file has 100 bytes at first. */
@Timeout(60)
class QueuedAppendsTest {
    @AutoClose private TestServer server;
    private TestServer.Mount a;
    private TestServer.Mount b;
    private long file;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        server = new TestServer(directory);
        a = newMount("a");
        b = newMount("b");
        CommandResult made = a.create(a.root, "log");
        file = made.getInode().getInode();
        var written = Command.newBuilder();
        written.getWriteBackBuilder().setInode(file).setSize(100).setAllocatedDelta(1);
        var _ = a.submit(written);
        leave(a, made.getLease());
    }

    private TestServer.Mount newMount(String name) throws Exception {
        TestServer.Mount mount = server.mount(name);
        var renewal = RenewRequest.newBuilder().setSession(mount.session).setKnowsAppends(true);
        var _ = mount.ask(RpcMethod.RENEW, renewal.build(), RenewReply.parser());
        return mount;
    }

    private void leave(TestServer.Mount mount, LeaseGrant lease) {
        var recall = Recall.newBuilder().setInode(file).setGeneration(lease.getGeneration());
        var _ = mount.giveBack(recall.build());
    }

    private Command.Builder append(String text) {
        var command = Command.newBuilder();
        command.getAppendBuilder()
                .setInode(file)
                .setLength(text.length())
                .setEncrypted(ByteString.copyFromUtf8(text));
        return command;
    }

    private Command.Builder stored(long end) {
        var command = Command.newBuilder();
        command.getAppendsStoredBuilder().setInode(file).setStart(100).setEnd(end);
        return command;
    }

    private List<String> queued() {
        AcquireLeaseReply reply = b.acquire(file, LeaseMode.READ);
        leave(b, reply.getLease());
        return QueuedAppends.decode(reply.getAppends().toByteArray()).appends().stream()
                .map(bytes -> new String(bytes, StandardCharsets.UTF_8))
                .toList();
    }

    @Test
    void eachAppendGetsTheNextOffsetOnce() {
        var first = a.batch(append("one"));
        assertEquals(103, size(a.ask(RpcMethod.SUBMIT, first, SubmitReply.parser())));
        assertEquals(107, size(b.submit(append("four"))));
        assertEquals(103, size(a.ask(RpcMethod.SUBMIT, first, SubmitReply.parser())));
        assertEquals(List.of("one", "four"), queued());
    }

    private static long size(SubmitReply reply) {
        return reply.getResults(0).getInode().getSize();
    }

    /** Another program of the same mount would append at the same offset. */
    @Test
    void anAppendWaitsForTheLeaseOfItsOwnMount() throws Exception {
        var _ = a.acquire(file, LeaseMode.WRITE);
        var appended = a.submitAsync(append("one"));
        Recall recall = a.recalled();
        assertFalse(appended.isDone());
        var _ = a.giveBack(recall);
        assertEquals(103, size(appended.join()));
    }

    @Test
    void onlyTheAppendsThatWereStoredLeaveTheQueue() {
        var _ = a.submit(append("one"), append("two"), stored(103));
        assertEquals(List.of("one", "two"), queued());
        var _ = a.submit(stored(109));
        assertEquals(List.of(), queued());
        var _ = a.submit(append("cut"), TestServer.truncateCommand(file));
        assertEquals(List.of(), queued());
    }

    @Test
    void aNewSizeDropsNoQueuedBytesBelowIt() {
        var resize = Command.newBuilder();
        resize.getSetAttributesBuilder().setInode(file).setSize(101);
        assertEquals(List.of(0, Errno.EIO.number()), errnos(append("one"), resize));
        assertEquals(List.of("one"), queued());
    }

    /** With the recorded attributes its mount would append at offset 0. */
    @Test
    void aRepeatedCreateGetsNoLeaseOnAFileThatHasChanged() {
        var create = a.batch(TestServer.createCommand(a.root, "new"));
        CommandResult made = a.ask(RpcMethod.SUBMIT, create, SubmitReply.parser()).getResults(0);
        file = made.getInode().getInode();
        leave(a, made.getLease());
        var written = Command.newBuilder();
        written.getWriteBackBuilder().setInode(file).setSize(100);
        var _ = b.submit(written);
        assertFalse(a.ask(RpcMethod.SUBMIT, create, SubmitReply.parser()).getResults(0).hasLease());
    }

    @Test
    void aFullQueueAndASetuidFileNeedTheLease() {
        String half = "x".repeat(QueuedAppends.BYTES_MAX / 2);
        assertEquals(List.of(0, Errno.EAGAIN.number()), errnos(append(half), append(half)));
        var chmod = Command.newBuilder();
        chmod.getSetAttributesBuilder().setInode(file).setMode(04755);
        assertEquals(List.of(0, Errno.EAGAIN.number()), errnos(chmod, append("x")));
    }

    private List<Integer> errnos(Command.Builder... commands) {
        return a.submit(commands).getResultsList().stream().map(CommandResult::getErrno).toList();
    }

    @Test
    void aListingGivesNoLeaseWithoutTheQueue() {
        var _ = a.submit(append("one"));
        var request = ReadDirectoryRequest.newBuilder().setSession(b.session).setInode(b.root);
        var page =
                b.ask(
                        RpcMethod.READ_DIRECTORY,
                        request.setAttributes(true).build(),
                        ReadDirectoryReply.parser());
        assertFalse(page.getEntries(0).hasLease());
    }

    @Test
    void anOlderMountEndsNewAppendsAndSeesNoFileWithAQueue() throws Exception {
        LeaseGrant lease = a.acquire(file, LeaseMode.WRITE).getLease();
        for (int i = 0; i < 2; i++) {
            var _ = move(a, b);
            lease = move(b, a);
        }
        assertTrue(lease.getTakesAppends());
        TestServer.Mount old = server.mount("old");
        lease = move(a, b);
        assertFalse(lease.getTakesAppends());
        leave(b, lease);
        var _ = a.submit(append("one"));
        assertThrows(CompletionException.class, () -> old.lookup(old.root, "log"));
        assertThrows(CompletionException.class, () -> old.acquire(file, LeaseMode.WRITE));
    }

    private LeaseGrant move(TestServer.Mount from, TestServer.Mount to) throws Exception {
        var granted = to.acquireAsync(file, LeaseMode.WRITE);
        var _ = from.giveBack(from.recalled());
        return granted.join().getLease();
    }
}
