package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.namespace.QuotaSearch;
import org.keelfs.metadata.quota.SetQuotaTransaction;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.metadata.transaction.CreateVolumeTransaction;
import org.keelfs.model.Caller;
import org.keelfs.model.FileSize;
import org.keelfs.report.Concern;
import org.keelfs.report.QuotaReport;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.QuotaProto.ListQuotasReply;
import org.keelfs.wire.proto.QuotaProto.ListQuotasRequest;
import org.keelfs.wire.proto.QuotaProto.SetQuotaReply;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;

/** Quotas at the server: who may set them, and the bound for a client that ignores them. */
@Timeout(120)
final class QuotaServiceTest {
    private static final int EDQUOT = Errno.EDQUOT.number();

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private RpcClient admin;
    private TestServer.Mount mount;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        server.changed.put("lease-term", "120s");
        server.restart();
        server.registerNodes(3);
        admin = server.connect("admin", Role.ADMIN);
        mount = server.mount("changed");
    }

    private static SetQuotaRequest.Builder on(String path) {
        return SetQuotaRequest.newBuilder().setVolume("main").setDirectory(path);
    }

    private int set(SetQuotaRequest.Builder request) {
        return TestServer.call(admin, Rpcs.SET_QUOTA, request.build(), SetQuotaReply.parser())
                .getErrno();
    }

    private List<QuotaReport> quotas() {
        return QuotaReport.all(
                request ->
                        TestServer.call(
                                admin, Rpcs.LIST_QUOTAS, request, ListQuotasReply.parser()));
    }

    private long mkdir(String name) {
        return RawCommands.make(mount, mount.root, name, RawCommands.DIRECTORY | 0777, 0, 0);
    }

    @Test
    void aCallBehindASlowMountDoesNotBringBackARemovedQuota() {
        var notice = new CompletableFuture<RpcRequest>();
        mount.quotaNotice = notice;
        var slow = admin.call(Rpcs.SET_QUOTA, on("/").setFiles(10).build(), List.of(), 30_000);
        RpcRequest held = notice.join();
        assertEquals(0, set(on("/").setRemove(true)));
        held.fail(RpcStatus.FAILED, "late");
        slow.join().release();
        assertEquals(List.of(), quotas());
    }

    @Test
    void onlyAnAdministratorSetsAQuotaAndBadInputIsRefused() {
        var _ = mount.create(mount.root, "file");
        var _ = mkdir("team");
        SetQuotaRequest onTeam = on("/team").setFiles(1).build();
        assertEquals(
                Errno.EPERM.number(),
                mount.ask(Rpcs.SET_QUOTA, onTeam, SetQuotaReply.parser()).getErrno());
        assertThrows(
                CompletionException.class,
                () ->
                        mount.ask(
                                Rpcs.LIST_QUOTAS,
                                ListQuotasRequest.getDefaultInstance(),
                                ListQuotasReply.parser()));
        assertEquals(Errno.ENOENT.number(), set(on("/none").setFiles(1)));
        assertEquals(Errno.ENOTDIR.number(), set(on("/file").setFiles(1)));
        assertEquals(Errno.ENOENT.number(), set(on("").setUser("stranger").setFiles(1)));
        assertEquals(Errno.ENOENT.number(), set(on("/").setRemove(true)));
        assertEquals(Errno.EINVAL.number(), set(on("/")));
        assertEquals(Errno.EINVAL.number(), set(on("/").setSize(-1)));
        assertEquals(List.of(), quotas());
        assertFalse(mount.renew(true).getHasQuotas());
    }

    @Test
    void aFullQuotaRaisesAnAlertAndEndsWithItsDirectory() {
        long team = mkdir("team");
        assertEquals(0, set(on("/team").setFiles(10)));
        assertTrue(mount.renew(true).getHasQuotas());
        for (int i = 0; i < 9; i++) {
            assertEquals(List.of(), alerts());
            var _ = mount.create(team, "f" + i);
        }
        assertEquals(
                List.of(
                        "the quota of directory /team in volume main is 90 % full or more: 9 of 10 files"),
                alerts());
        for (int i = 0; i < 9; i++) {
            var _ = mount.submit(TestServer.unlinkCommand(team, "f" + i));
        }
        var rmdir = TestServer.unlinkCommand(mount.root, "team");
        rmdir.getUnlinkBuilder().setDirectory(true);
        assertEquals(0, RawCommands.errno(mount, rmdir));
        assertEquals(List.of(), quotas());
    }

    private List<String> alerts() {
        var status =
                TestServer.call(
                        admin,
                        Rpcs.STATUS,
                        StatusRequest.getDefaultInstance(),
                        StatusReply.parser());
        return QuotaReport.alerts(status).stream().map(Concern::text).toList();
    }

    /** Chunks have 1 MiB here. A file may reach 64 MiB behind what it counts. */
    @Test
    void aClientThatNeverSendsASizeGetsNoChunkBeyondTheMargin() {
        long team = mkdir("team");
        long file = mount.create(team, "f").getInode().getInode();
        long second = mount.create(team, "g").getInode().getInode();
        long outside = mount.create(mount.root, "f").getInode().getInode();
        assertEquals(0, set(on("/team").setSize(10 << 20)));

        assertEquals(0, mount.layout(file, 10 + 256 + 63, true, 0).getErrno());
        assertEquals(EDQUOT, mount.layout(file, 10 + 256 + 64, true, 0).getErrno());
        assertEquals(EDQUOT, mount.layout(second, 64, true, 0).getErrno());
        assertEquals(0, mount.layout(outside, 1_000, true, 0).getErrno());

        assertEquals(0, RawCommands.errno(mount, TestServer.truncateCommand(file)));
        assertEquals(0, mount.layout(second, 64, true, 0).getErrno());
    }

    @Test
    void theCopyOfAChunkThatNoOtherFileHasIsNoFurtherChunk() {
        long source = mount.create(mount.root, "source").getInode().getInode();
        long copy = mount.create(mount.root, "copy").getInode().getInode();
        assertEquals(0, mount.layout(source, 0, true, 0).getErrno());
        var freeze =
                LayoutRequest.newBuilder()
                        .setSession(mount.session)
                        .addWants(LayoutWant.newBuilder().setInode(source).setFreeze(true));
        var reply = mount.ask(Rpcs.LAYOUT, freeze.build(), LayoutReply.parser());
        assertTrue(mount.sealed(reply.getLayouts(0)));
        assertEquals(0, RawCommands.errno(mount, RawCommands.cloneInto(Caller.ROOT, source, copy)));
        assertEquals(0, set(on("/").setSize(10 << 20)));
        var size = RawCommands.writeBack(copy);
        size.getWriteBackBuilder().setSize(FileSize.MAX_BYTES);
        assertEquals(0, RawCommands.errno(mount, size));
        assertEquals(EDQUOT, mount.layout(copy, 0, true, 0).getErrno());

        assertEquals(0, RawCommands.errno(mount, TestServer.truncateCommand(source)));

        var layout = mount.layout(copy, 0, true, 0);
        assertEquals(0, layout.getErrno());
        assertTrue(layout.getCopy());
    }

    @Test
    void aHugeSizeIsTakenButGivesNoChunksAlsoWithoutAName() {
        long file = mount.create(mount.root, "f").getInode().getInode();
        assertEquals(0, set(on("/").setSize(10 << 20)));
        var size = RawCommands.writeBack(file);
        size.getWriteBackBuilder().setSize(FileSize.MAX_BYTES);
        var results =
                mount.submit(
                        size,
                        RawCommands.pin(file, true),
                        TestServer.unlinkCommand(mount.root, "f"));
        results.getResultsList().forEach(result -> assertEquals(0, result.getErrno()));
        assertEquals(EDQUOT, mount.layout(file, 0, true, 0).getErrno());
    }

    @Test
    void aFileThatIsNotCreatedYetGetsNoChunk() {
        long number = mount.open().getInodePool().getNext();
        assertEquals(0, mount.layout(number, 0, true, 0).getErrno());
        assertEquals(0, set(on("").setUser("7").setSize(1 << 20)));
        assertEquals(Errno.EAGAIN.number(), mount.layout(number, 1, true, 0).getErrno());
    }

    @Test
    void aFileThatWasThereCanFillItsHolesUnderAQuotaThatIsFarTooSmall() {
        long file = mount.create(mount.root, "image").getInode().getInode();
        var size = RawCommands.writeBack(file);
        size.getWriteBackBuilder().setSize(100L << 30);
        assertEquals(0, RawCommands.errno(mount, size));
        assertEquals(0, set(on("/").setSize(1 << 20)));
        assertEquals(0, mount.layout(file, 50_000, true, 0).getErrno());
    }

    @Test
    void aClientThatIgnoresAQuotaGetsNoInodeBeyondTheMargin() {
        assertEquals(0, set(on("").setGroup("0").setFiles(1_024)));
        int batches = 0;
        for (int errno = 0; errno == 0; batches++) {
            assertTrue(batches < 40);
            String prefix = batches + "-";
            var commands =
                    IntStream.range(0, 1_024)
                            .mapToObj(
                                    i ->
                                            RawCommands.create(
                                                    Caller.ROOT,
                                                    mount.root,
                                                    prefix + i,
                                                    RawCommands.FILE));
            errno =
                    mount.submit(commands.toArray(MetadataProto.Command.Builder[]::new))
                            .getResults(0)
                            .getErrno();
        }
        assertEquals(1_024 + 32_768, quotas().getFirst().usedFiles());
        assertEquals(EDQUOT, mount.create(mount.root, "more").getErrno());
    }

    @Test
    void aNewPrivateVolumeGetsTheDefaultQuota() {
        Tables tables = StoredTables.inMemory();
        var _ =
                new SetQuotaTransaction(SetQuotaRequest.newBuilder().setSize(1 << 20).build())
                        .apply(tables);
        var owner = new VolumeOwner("alice", "account", "keys", 0, new byte[0]);
        int ordinary =
                new CreateVolumeTransaction("open", 1 << 20, 1, new byte[0], 0, 0, 1)
                        .apply(tables)
                        .id();
        int hers =
                new CreateVolumeTransaction("hers", 1 << 20, 1, new byte[0], 0, 0, 1, owner)
                        .apply(tables)
                        .id();

        assertFalse(tables.usage().hasQuotas(ordinary));
        assertEquals(
                List.of(new Usage(256, Usage.NO_LIMIT)),
                new QuotaSearch(tables, hers, 1)
                        .of(QuotaAccount.ofVolume(hers)).stream()
                                .map(use -> use.quota().limit())
                                .toList());
        assertEquals(
                hers,
                new SetQuotaTransaction(on("/").setVolume("hers").setFiles(9).build())
                        .apply(tables)
                        .volume());
        var below = new SetQuotaTransaction(on("/sub").setVolume("hers").setFiles(9).build());
        assertEquals(
                Errno.EINVAL, assertThrows(FsException.class, () -> below.apply(tables)).errno());
    }

    /** Three busy mounts may have added 512 MiB too much. */
    @Test
    void theMarginOfEndedMountsOutlivesARestart() throws IOException {
        long file = mount.create(mount.root, "image").getInode().getInode();
        assertEquals(0, set(on("/").setSize(1 << 20)));
        for (TestServer.Mount other : List.of(server.mount("second"), server.mount("third"))) {
            var _ =
                    other.ask(
                            Rpcs.CLOSE_SESSION,
                            CloseSessionRequest.newBuilder().setSession(other.session).build(),
                            CloseSessionReply.parser());
        }
        var size = RawCommands.writeBack(file);
        size.getWriteBackBuilder().setSize(512 << 20);
        assertEquals(0, RawCommands.errno(mount, size));
        server.restart();
        server.registerNodes(3);
        mount.reconnect();
        assertTrue(mount.reclaim(file));
        var _ = mount.renew(true);
        assertEquals(0, mount.layout(file, 0, true, 0).getErrno());
    }
}
