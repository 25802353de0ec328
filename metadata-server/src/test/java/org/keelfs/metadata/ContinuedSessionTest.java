package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionReply;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionRequest;
import org.keelfs.wire.proto.MetadataProto.KeptLease;
import org.keelfs.wire.proto.MetadataProto.KeptPin;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.TakeOverReply;
import org.keelfs.wire.proto.MetadataProto.TakeOverRequest;

/** Another process continues a session, from the record of its mount or from a spool. */
@Timeout(60)
final class ContinuedSessionTest {
    private static final long TOKEN = 77;

    @AutoClose private TestServer server;
    private TestServer.Mount a;
    private TestServer.Mount b;
    private long file;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        server = TestServer.withLongTerms(directory);
        mount();
    }

    private void mount() throws IOException {
        a = server.mount("a");
        b = server.mount("b");
        file = create(a, "f" + a.session);
    }

    private static long create(TestServer.Mount mount, String name) {
        return mount.create(mount.root, name).getInode().getInode();
    }

    private static TakeOverReply takeOver(TestServer.Mount caller, long session, Long... inodes) {
        var request =
                TakeOverRequest.newBuilder()
                        .setSession(session)
                        .addAllInodes(List.of(inodes))
                        .setWantsPins(true);
        return caller.ask(Rpcs.TAKE_OVER, request.build(), TakeOverReply.parser());
    }

    private static boolean claim(TestServer.Mount caller, long session, long sequence, long token) {
        var request =
                ClaimSessionRequest.newBuilder()
                        .setSession(session)
                        .setSequence(sequence)
                        .setToken(token);
        return caller.ask(Rpcs.CLAIM_SESSION, request.build(), ClaimSessionReply.parser())
                .getClaimed();
    }

    private static RpcStatus statusOf(Executable call) {
        return ((RpcException) assertThrows(CompletionException.class, call).getCause()).status();
    }

    @Test
    void aSuccessorLearnsOfItsOwnWriteLeasesEvenIfTheyAreRecalled() throws Exception {
        long foreign = create(b, "foreign");
        var _ = b.acquireAsync(file, LeaseMode.READ);
        long generation = a.recalled().getGeneration();

        TakeOverReply reply = takeOver(a, a.session, file, foreign, 1L << 40);
        assertEquals(LeaseMode.WRITE, reply.getLeases(0).getLease().getMode());
        assertEquals(generation, reply.getLeases(0).getLease().getGeneration());
        assertEquals(file, reply.getLeases(0).getInode().getInode());
        assertEquals(KeptLease.getDefaultInstance(), reply.getLeases(1));
        assertEquals(KeptLease.newBuilder().setGone(true).build(), reply.getLeases(2));
    }

    @Test
    void aSuccessorLearnsOfItsOwnPins() {
        long unnamed = create(a, "unnamed");
        b.submit(RawCommands.pin(create(b, "foreign"), true));
        a.submit(
                RawCommands.pin(file, true),
                RawCommands.pin(unnamed, true),
                TestServer.unlinkCommand(a.root, "unnamed"));
        assertEquals(
                Map.of(file, -1L, unnamed, 0L),
                takeOver(a, a.session).getPinsList().stream()
                        .collect(Collectors.toMap(KeptPin::getInode, KeptPin::getUnnamedBytes)));
    }

    @Test
    void aFileOfAnotherVolumeLooksLikeNoFile() throws IOException {
        assertEquals(0, server.createVolume("other").getErrno());
        TestServer.Mount other = server.mount("c", "other");
        TakeOverReply reply = takeOver(other, other.session, file, 1L << 40);
        assertEquals(reply.getLeases(1), reply.getLeases(0));
    }

    @Test
    void anotherCertificateGetsNothing() {
        assertEquals(RpcStatus.REFUSED, statusOf(() -> takeOver(b, a.session, file)));
        assertFalse(claim(b, a.session, a.sequence + 1, TOKEN + 1));
        assertTrue(claim(a, a.session, a.sequence + 1, TOKEN));
    }

    @Test
    void anEndedSessionIsNotContinued() {
        long evicted = a.session;
        long next = a.sequence + 1;
        a.open();
        RawCommands.close(a);
        for (long session : List.of(evicted, a.session)) {
            assertEquals(RpcStatus.SESSION_GONE, statusOf(() -> takeOver(a, session, file)));
            assertFalse(claim(a, session, next, TOKEN));
        }
    }

    @Test
    void aSuspendedSessionCanBeClaimedButMustResumeBeforeItsTakeover(@TempDir Path other)
            throws IOException {
        server.close();
        server = new TestServer(other);
        mount();
        var renewal = RenewRequest.newBuilder().setSession(a.session).setResumable(true);
        var _ = a.ask(Rpcs.RENEW, renewal.build(), RenewReply.parser());
        assertEquals(LeaseMode.WRITE, b.acquire(file, LeaseMode.WRITE).getLease().getMode());

        assertTrue(claim(a, a.session, a.sequence + 1, TOKEN));
        assertEquals(RpcStatus.BUSY, statusOf(() -> takeOver(a, a.session, file)));
    }

    @Test
    void onlyOneCopyOfASpoolGetsTheSessionAndMayAskAgain() throws IOException {
        long next = a.sequence + 1;
        assertTrue(claim(a, a.session, next, TOKEN));
        server.restart();
        a.reconnect();
        assertFalse(claim(a, a.session, next, TOKEN + 1));
        assertTrue(claim(a, a.session, next, TOKEN));
    }

    @Test
    void aSessionThatWasUsedAfterItsSpoolIsNotClaimed() {
        long next = a.sequence + 1;
        a.create(a.root, "later");
        assertFalse(claim(a, a.session, next, TOKEN));
        assertFalse(claim(a, a.session, Long.MAX_VALUE, TOKEN));
    }

    /** The commands that were queued before the spool was written have lower numbers. */
    @Test
    void aClaimLeavesTheNumbersOfQueuedCommandsUsable() {
        assertTrue(claim(a, a.session, a.sequence + 2, TOKEN));
        assertEquals(create(a, "queued"), a.lookup(a.root, "queued").getInode().getInode());
        assertEquals(0, a.lookup(a.root, "queued").getErrno());
    }

    @Test
    void theClaimsOfAUserCountAsUnacknowledgedReplies() throws IOException {
        var ids = IdRanges.of(1234);
        TestServer.Mount user =
                TestUsers.mount(
                        server, "user", new SessionPrivileges(VolumeRole.READER, ids, ids, null));
        assertTrue(claim(user, user.session, 100_000, TOKEN));
        assertEquals(RpcStatus.BUSY, statusOf(() -> claim(user, user.session, 2_000_000, TOKEN)));
    }

    /** After a crash, release 0.3.0 asks for the locks and leases of its old session in field 4. */
    @Test
    void aCrashedMountOfAnOlderReleaseGetsANewSessionWithoutItsLeases() {
        // One file whose lease is wanted, as a packed list in field 2.
        byte[] estate =
                ByteBuffer.allocate(10)
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .put(new byte[] {0x12, Long.BYTES})
                        .putLong(file)
                        .array();
        var field =
                UnknownFieldSet.Field.newBuilder().addLengthDelimited(ByteString.copyFrom(estate));
        var request =
                OpenSessionRequest.newBuilder()
                        .setVolume("main")
                        .setMountId(ByteString.copyFrom(a.mountId))
                        .setReplacesPredecessor(true)
                        .setUnknownFields(
                                UnknownFieldSet.newBuilder().addField(4, field.build()).build());
        OpenSessionReply opened =
                a.ask(Rpcs.OPEN_SESSION, request.build(), OpenSessionReply.parser());
        assertFalse(takeOver(a, opened.getSession(), file).getLeases(0).hasLease());
        assertEquals(RpcStatus.SESSION_GONE, statusOf(() -> a.renew(false)));
    }
}
