package org.keelfs.metadata;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionReply;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionRequest;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.TakeOverReply;
import org.keelfs.wire.proto.MetadataProto.TakeOverRequest;

/** No answer shows a record that a power cut or a failover can still undo. */
@Timeout(60)
final class DurableRepliesTest {
    @AutoClose private TestServer server;
    private HeldLog log;
    private TestServer.Mount a;
    private TestServer.Mount b;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        server = new TestServer(directory);
        server.changed.put("lease-term", "60s");
        log = server.restartWithHeldLog();
        a = server.mount("a");
        b = server.mount("b");
    }

    /** The command is applied, and is not durable. */
    private CompletableFuture<?> held(Command.Builder command) {
        log.hold();
        var answer = a.submitAsync(command);
        await().until(log::holdsARecord);
        return answer;
    }

    private void assertWaitForTheLog(CompletableFuture<?>... answers) {
        assertThrows(
                TimeoutException.class,
                () -> CompletableFuture.anyOf(answers).get(300, TimeUnit.MILLISECONDS));
        log.release();
        CompletableFuture.allOf(answers).join();
    }

    private static CompletableFuture<LookupReply> lookup(TestServer.Mount mount) {
        return mount.askAsync(
                Rpcs.LOOKUP, mount.lookupRequest(mount.root, "f"), LookupReply.parser());
    }

    @Test
    void aCommandAndARefusalThatRestsOnIt() {
        var created = held(TestServer.createCommand(a.root, "f"));
        var refused = b.submitAsync(TestServer.createCommand(b.root, "f"));
        assertWaitForTheLog(created, refused);
        assertEquals(Errno.EEXIST.number(), refused.join().getResults(0).getErrno());
    }

    @Test
    void readsOfARemovedFile() {
        long file = a.create(a.root, "f").getInode().getInode();
        assertEquals(LeaseMode.READ, lookup(a).join().getParentLease().getMode());
        var removed = held(TestServer.unlinkCommand(a.root, "f"));
        var own = lookup(a);
        var byNumber = b.acquireAsync(file, LeaseMode.READ);
        var byName = lookup(b);
        assertWaitForTheLog(removed, own, byName, byNumber);
        assertEquals(Errno.ENOENT.number(), byName.join().getErrno());
        assertEquals(Errno.ESTALE.number(), byNumber.join().getErrno());
    }

    @Test
    void aClaimAndWhatASuccessorLearns() {
        log.hold();
        var claim = ClaimSessionRequest.newBuilder().setSession(a.session).setSequence(1).build();
        var claimed = a.askAsync(Rpcs.CLAIM_SESSION, claim, ClaimSessionReply.parser());
        await().until(log::holdsARecord);
        var takeOver = TakeOverRequest.newBuilder().setSession(a.session).build();
        assertWaitForTheLog(claimed, a.askAsync(Rpcs.TAKE_OVER, takeOver, TakeOverReply.parser()));
    }

    @Test
    void theEndOfASession() {
        log.hold();
        var close = CloseSessionRequest.newBuilder().setSession(a.session).build();
        assertWaitForTheLog(a.askAsync(Rpcs.CLOSE_SESSION, close, CloseSessionReply.parser()));
    }

    @Test
    void anOrderToDropAChunk() throws Exception {
        server.registerNodes(3);
        long file = a.create(a.root, "f").getInode().getInode();
        long chunk = a.layout(file, 0, true, 0).getChunk();
        var node = server.connect("node1", Role.NODE);
        var beat = HeartbeatRequest.newBuilder().setNode(1).setStart(1).build();
        var _ = TestServer.call(node, Rpcs.HEARTBEAT, beat, HeartbeatReply.parser());
        var removed = held(TestServer.unlinkCommand(a.root, "f"));
        var order =
                node.call(Rpcs.HEARTBEAT, beat, List.of(), TestServer.TIMEOUT_MS)
                        .thenApply(reply -> TestServer.decode(reply, HeartbeatReply.parser()));
        assertWaitForTheLog(removed, order);
        assertEquals(chunk, order.join().getDrops(0).getChunk());
    }

    @Test
    void anAccessTimeKeepsNoReaderWaiting() {
        var touch = Command.newBuilder();
        touch.getWriteBackBuilder().setInode(a.root).setAtimeNs(Long.MAX_VALUE / 2);
        var touched = held(touch);
        assertEquals(LeaseMode.READ, b.acquire(b.root, LeaseMode.READ).getLease().getMode());
        assertFalse(touched.isDone());
        log.release();
    }
}
