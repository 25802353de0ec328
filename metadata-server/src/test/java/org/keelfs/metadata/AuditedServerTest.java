package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.audit.AuditChains;
import org.keelfs.audit.AuditContext;
import org.keelfs.audit.AuditLine;
import org.keelfs.base.Errno;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.AuditTables;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.AuditProto.AccessValue;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditHead;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.AuditProto.AuditVerifyReply;
import org.keelfs.wire.proto.AuditProto.AuditVerifyRequest;
import org.keelfs.wire.proto.MetadataProto.CallerValue;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LogMark;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeReply;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/** The audit log of a server, with clients that lie, and with a forger at its database. */
class AuditedServerTest {
    private static final SessionPrivileges WRITER =
            new SessionPrivileges(VolumeRole.WRITER, IdRanges.of(1000), IdRanges.of(1000), null);

    @TempDir Path directory;
    private TestServer server;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
    }

    @AfterEach
    void stop() throws IOException {
        server.close();
    }

    private List<String> lines(String user) throws IOException {
        var request = AuditReadRequest.newBuilder().setUser(user).build();
        return TestServer.call(
                        server.connect("admin", Role.ADMIN),
                        Rpcs.AUDIT_READ,
                        request,
                        AuditReadReply.parser())
                .getEventsList()
                .stream()
                .map(AuditLine::of)
                .map(
                        line ->
                                "%s %s %s %s %s %s %s"
                                        .formatted(
                                                line.who(),
                                                line.uid(),
                                                line.source(),
                                                line.action(),
                                                line.result(),
                                                line.path(),
                                                line.detail())
                                        .strip())
                .toList();
    }

    private void assertOnce(String user, String... wanted) throws IOException {
        List<String> lines = lines(user);
        for (String line : wanted) {
            assertEquals(1, Collections.frequency(lines, line), line + " in " + lines);
        }
    }

    @Test
    void aLayoutThatComesWithALeaseIsAWrite() throws Exception {
        server.registerNodes(3);
        var a = server.mount("a");
        long file = a.create(a.root, "f").getInode().getInode();
        var written = a.layout(file, 0, true, 0);
        var grant = server.mount("b").acquireWithLayout(file);
        a.handOver(written);
        assertTrue(grant.get().hasLayout());
        Awaitility.await()
                .until(() -> lines("b").stream().anyMatch(line -> line.contains(" write ")));
    }

    private List<String> findings() throws IOException {
        return TestServer.call(
                        server.connect("admin", Role.ADMIN),
                        Rpcs.AUDIT_VERIFY,
                        AuditVerifyRequest.getDefaultInstance(),
                        AuditVerifyReply.parser())
                .getFindingsList();
    }

    private static void report(
            TestServer.Mount mount, long session, AccessValue.Builder... accesses) {
        var request = RenewRequest.newBuilder().setSession(session);
        var batch = request.getReportBuilder().addAccessesBuilder().setNumber(1);
        Stream.of(accesses).forEach(batch::addAccesses);
        mount.ask(Rpcs.RENEW, request.build(), RenewReply.parser());
    }

    @Test
    void changesReadsAndCommandsAreRecordedOnceWithPrintableNames() throws IOException {
        server.registerNodes(3);
        var mount = server.mount("host");
        var batch = mount.batch(TestServer.createCommand(mount.root, "a\nb\033[2J"));
        long file =
                mount.ask(Rpcs.SUBMIT, batch, SubmitReply.parser())
                        .getResults(0)
                        .getInode()
                        .getInode();
        mount.ask(Rpcs.SUBMIT, batch, SubmitReply.parser());
        assertEquals(0, mount.layout(file, 0, true, 0).getErrno());
        mount.submit(TestServer.unlinkCommand(mount.root, "absent"));
        assertOnce(
                "host",
                "host 0 server create ok main:/a\\x0ab\\x1b[2J",
                "host null server write ok main:/a\\x0ab\\x1b[2J",
                "host 0 server unlink ENOENT main:/absent");
        assertTrue(
                lines("admin")
                        .getFirst()
                        .startsWith("admin null server volume-create ok  name=main "));
        assertEquals(List.of(), findings());
    }

    @Test
    void refusalsOfTheServerAreRecorded() throws IOException {
        var root = server.mount("root");
        long file = root.create(root.root, "file").getInode().getInode();
        root.ask(
                Rpcs.CLOSE_SESSION,
                CloseSessionRequest.newBuilder().setSession(root.session).build(),
                CloseSessionReply.parser());
        var mount = TestUsers.mount(server, "host", WRITER);
        assertEquals(Errno.EACCES.number(), mount.acquire(file, LeaseMode.WRITE).getErrno());
        mount.submit(
                TestServer.unlinkCommand(mount.root, "file")
                        .setCaller(CallerValue.newBuilder().setUid(1000).setGid(1000)));
        assertOnce(
                "host",
                "host null server write EACCES main:/file",
                "host 1000 server unlink EACCES main:/file");
    }

    @Test
    void aClientForgesNeitherAUidNorASessionNorTheWordOfTheServer() throws IOException {
        var victim = server.mount("victim");
        var mount = TestUsers.mount(server, "host", WRITER);
        var open =
                AccessValue.newBuilder()
                        .setInode(mount.root)
                        .setName(ByteString.copyFromUtf8("x/y"));
        assertThrows(CompletionException.class, () -> report(mount, victim.session, open));
        for (int i = 0; i < 2; i++) {
            report(
                    mount,
                    mount.session,
                    open.clone().setUid(1000),
                    open.clone().setUid(2000),
                    open.clone().setUid(1000).setKindValue(99).setErrno(-1).setInode(-1));
        }
        mount.submit(
                TestServer.createCommand(mount.root, "file")
                        .setCaller(CallerValue.newBuilder().setUid(2000)));
        assertOnce(
                "host",
                "host 1000 mount open ok main:/x\\x2fy",
                "host 65534 mount open ok main:/x\\x2fy squashed uid 2000");
        assertEquals(List.of(), lines("2000"));
        assertEquals(1, lines("victim").size());
    }

    @Test
    void onlyAdministratorsReadTheLog() throws IOException {
        var mount = server.mount("host");
        assertThrows(
                CompletionException.class,
                () ->
                        mount.ask(
                                Rpcs.AUDIT_READ,
                                AuditReadRequest.getDefaultInstance(),
                                AuditReadReply.parser()));
        assertThrows(
                CompletionException.class,
                () ->
                        mount.ask(
                                Rpcs.AUDIT_VERIFY,
                                AuditVerifyRequest.getDefaultInstance(),
                                AuditVerifyReply.parser()));
    }

    /**
     * The forger writes a new log of this length with valid hashes, while the server is stopped.
     */
    private void assertANodeFindsAForgery(int records, String finding) throws IOException {
        assertANodeFindsAForgery(records, (_, _) -> {}, finding);
    }

    /**
     * @param disguise runs on the emptied log, with the node's mark
     */
    private void assertANodeFindsAForgery(
            int records, BiConsumer<Tables, LogMark> disguise, String finding) throws IOException {
        var mount = server.mount("host");
        mount.create(mount.root, "evidence");
        LogMark mark = server.registerNode("node1", 1, 1, false).getMark();
        server.stop();
        try (var database = RocksStore.open(directory.resolve("data/store"), StoreBudget.SMALL)) {
            var _ =
                    database.change(
                            tables -> {
                                AuditTables rows = tables.audit();
                                rows.rowsAfter(0, 0, 1_000, Long.MAX_VALUE)
                                        .forEach(row -> rows.deleteRow(0, row.number()));
                                rows.putState("head", new byte[0]);
                                disguise.accept(tables, mark);
                                for (int i = 0; i < records; i++) {
                                    new AuditChains(rows)
                                            .append(
                                                    new AuditContext("host", 1),
                                                    0,
                                                    List.of(AuditEvent.getDefaultInstance()));
                                }
                                return true;
                            });
            database.sync();
        }
        server.start();
        assertThrows(
                CompletionException.class, this::findings, "the check waits for its witnesses");
        TestServer.call(
                server.connect("node1", Role.NODE),
                Rpcs.REGISTER_NODE,
                TestServer.registration("node1", 1, 1, false).setMark(mark).build(),
                RegisterNodeReply.parser());

        List<String> findings = findings();
        assertEquals(1, findings.size(), findings::toString);
        assertTrue(findings.getFirst().startsWith(finding), findings::toString);
    }

    @Test
    void aNodeFindsALogThatWasRewrittenWithNewHashes() throws IOException {
        assertANodeFindsAForgery(20, "tampering: the audit log was rewritten");
    }

    @Test
    void aNodeFindsALogThatWasCutOffWithItsHead() throws IOException {
        assertANodeFindsAForgery(1, "tampering: the audit log was cut off");
    }

    @Test
    void aLayoutIsRecordedAlthoughItsSessionClosesBeforeTheAnswer() throws IOException {
        server.registerNodes(3);
        var owner = server.mount("owner");
        long file = owner.create(owner.root, "secret").getInode().getInode();
        assertTrue(owner.sealed(owner.layout(file, 0, true, 0)));
        close(owner).join();
        var thief = server.mount("thief");
        int granted = 0;
        for (int i = 0; i < 20; i++) {
            assertEquals(0, thief.acquire(file, LeaseMode.READ).getErrno());
            // The answer to a want without a lease waits for the next sync.
            var wants =
                    LayoutRequest.newBuilder()
                            .setSession(thief.session)
                            .addWants(LayoutWant.newBuilder().setInode(file))
                            .addWants(LayoutWant.newBuilder().setInode(thief.root));
            var closed = close(thief);
            granted +=
                    thief.askAsync(Rpcs.LAYOUT, wants.build(), LayoutReply.parser())
                            .handle(
                                    (reply, _) ->
                                            reply != null
                                                            && reply.getLayouts(0)
                                                                            .getReplicasCount()
                                                                    > 0
                                                    ? 1
                                                    : 0)
                            .join();
            closed.join();
            thief.open();
        }
        assertEquals(
                granted,
                Collections.frequency(lines("thief"), "thief null server read ok main:/secret"));
    }

    private static CompletableFuture<?> close(TestServer.Mount mount) {
        return mount.askAsync(
                Rpcs.CLOSE_SESSION,
                CloseSessionRequest.newBuilder().setSession(mount.session).build(),
                CloseSessionReply.parser());
    }

    @Test
    void aNodeFindsAForgeryThatPretendsARestore() throws IOException {
        assertANodeFindsAForgery(
                20,
                (tables, mark) -> tables.putMarkedPosition(mark.getStart(), Long.MAX_VALUE),
                "restore: ");
    }

    @Test
    void aNodeFindsAForgeryThatPretendsTheSizeLimit() throws IOException {
        assertANodeFindsAForgery(
                20,
                (tables, mark) -> {
                    var head = AuditHead.newBuilder().setLimitBytes(1L << 30);
                    mark.getAuditList()
                            .forEach(
                                    known ->
                                            head.addChainsBuilder()
                                                    .setDropped(known)
                                                    .setLast(known));
                    tables.audit().putState("head", head.build().toByteArray());
                },
                "witness: ");
    }

    @Test
    void failedCommandsAreOnlyCountedOnAFullDisk() throws IOException {
        server.changed.put("store-reserve", (1 << 30) + "M");
        server.restart();
        var mount = server.mount("host");
        mount.submit(
                TestServer.unlinkCommand(mount.root, "a"),
                TestServer.unlinkCommand(mount.root, "b"));
        assertOnce("host", "host null server unlink ENOENT  too many to list");
    }
}
