package org.keelfs.metadata;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.metadata.namespace.UsageRecount;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.tables.Family;
import org.keelfs.model.Caller;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.KeysProto.ChangeKeysRequest;
import org.keelfs.wire.proto.KeysProto.NewPrivateVolume;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.InviteReply;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.KeySlot;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import org.keelfs.wire.proto.QuotaProto.SetQuotaReply;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.keelfs.wire.proto.VolumesProto.VolumePasswdRequest;
import org.keelfs.wire.proto.VolumesProto.VolumeRemoveRequest;

/** The change of a volume's keyring, and the removal of a volume. */
@Timeout(60)
final class VolumeServiceTest {
    private static final String NAME = "doomed";

    /**
     * Rows of the family CLUSTER that may be new after a removal: counters, marks, certificates,
     * monitoring, and the time of the removal.
     */
    private static final Set<Integer> LASTING_KINDS = Set.of(3, 5, 8, 20, 21, 22, 76);

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private RpcClient admin;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        server.changed.put("lease-term", "60s");
        admin = server.connect("admin", Role.ADMIN);
    }

    private int create() throws IOException {
        return server.createVolume(NAME).getVolumes(0).getId();
    }

    private static VolumeRemoveRequest removal(int id, boolean force) {
        return VolumeRemoveRequest.newBuilder().setName(NAME).setId(id).setForce(force).build();
    }

    private static VolumeChangeReply remove(RpcClient caller, int id, boolean force) {
        return TestServer.call(
                caller, Rpcs.VOLUME_REMOVE, removal(id, force), VolumeChangeReply.parser());
    }

    private static VolumePasswdRequest change(int id, String from, String to) {
        return VolumePasswdRequest.newBuilder()
                .setName(NAME)
                .setId(id)
                .setOldKeyring(ByteString.copyFromUtf8(from))
                .setNewKeyring(ByteString.copyFromUtf8(to))
                .build();
    }

    private VolumeChangeReply passwd(int id, String from, String to) {
        return TestServer.call(
                admin, Rpcs.VOLUME_PASSWD, change(id, from, to), VolumeChangeReply.parser());
    }

    private static VolumeReply list(RpcClient caller) {
        return TestServer.call(
                caller,
                Rpcs.VOLUME,
                VolumeRequest.newBuilder().setList(true).build(),
                VolumeReply.parser());
    }

    private StatusReply status() {
        return TestServer.call(
                admin, Rpcs.STATUS, StatusRequest.getDefaultInstance(), StatusReply.parser());
    }

    private void awaitRemoved() {
        await().atMost(Duration.ofSeconds(40)).until(() -> list(admin).getRemovalsCount() == 0);
    }

    private void reconnect() throws IOException {
        admin = server.connect("admin", Role.ADMIN);
    }

    private void invite(String... volumes) {
        var request =
                InviteRequest.newBuilder()
                        .setProof(ByteString.copyFrom(OneTimeSecret.random().proof()))
                        .setMinutes(5)
                        .addAllVolumes(List.of(volumes))
                        .setPassword(ByteString.copyFromUtf8("secret"));
        assertEquals(
                "",
                TestServer.call(admin, Rpcs.INVITE, request.build(), InviteReply.parser())
                        .getMessage());
    }

    private List<String> audit(String action) {
        var events =
                TestServer.call(
                        admin,
                        Rpcs.AUDIT_READ,
                        AuditReadRequest.getDefaultInstance(),
                        AuditReadReply.parser());
        return events.getEventsList().stream()
                .filter(each -> each.getAction().equals(action) && each.getErrno() == 0)
                .map(AuditEvent::getDetail)
                .toList();
    }

    @Test
    void aKeyringIsReplacedOnlyByTheCallerWhoKnowsIt() throws IOException {
        var _ = TestUsers.openJoinPort(server);
        reconnect();
        int id = create();
        var mount = server.mount("a", NAME);
        invite(NAME);
        invite("main", NAME);
        assertEquals(1, passwd(id, "", "first").getEndedInvitations());
        invite(NAME);
        assertEquals(VolumeChangeReply.getDefaultInstance(), passwd(id, "", "first"));
        assertEquals(Errno.EBUSY.number(), passwd(id, "", "rival").getErrno());
        assertEquals(Errno.EINVAL.number(), passwd(id, "first", "").getErrno());
        assertEquals(Errno.ENOENT.number(), passwd(id - 1, "", "other").getErrno());
        assertThrows(
                CompletionException.class,
                () ->
                        mount.ask(
                                Rpcs.VOLUME_PASSWD,
                                change(id, "first", "mine"),
                                VolumeChangeReply.parser()));
        assertEquals(0, mount.create(mount.root, "goes on").getErrno());
        assertEquals("first", mount.open().getVolume().getKeyring().toStringUtf8());
        await().until(() -> audit("volume-passwd").contains("name=doomed id=2"));
        assertEquals(2, remove(admin, id, true).getEndedInvitations());
    }

    @Test
    void answersAndOrdersToDropWaitForTheLog() throws Exception {
        HeldLog log = server.restartWithHeldLog();
        reconnect();
        server.registerNodes(3);
        int id = create();
        var mount = server.mount("a", NAME);
        var _ = mount.layout(mount.create(mount.root, "f").getInode().getInode(), 0, true, 0);
        RawCommands.close(mount);
        var node = server.connect("node1", Role.NODE);
        var beat = HeartbeatRequest.newBuilder().setNode(1).setStart(1).build();
        log.hold();
        var changed =
                admin.call(
                        Rpcs.VOLUME_PASSWD,
                        change(id, "", "new"),
                        List.of(),
                        TestServer.TIMEOUT_MS);
        var removed =
                admin.call(
                        Rpcs.VOLUME_REMOVE, removal(id, false), List.of(), TestServer.TIMEOUT_MS);
        await().until(() -> status().getGarbageChunks() == 1);
        var repeated =
                admin.call(
                        Rpcs.VOLUME_REMOVE, removal(id, false), List.of(), TestServer.TIMEOUT_MS);
        var orders = node.call(Rpcs.HEARTBEAT, beat, List.of(), TestServer.TIMEOUT_MS);
        assertThrows(
                TimeoutException.class,
                () ->
                        CompletableFuture.anyOf(changed, removed, repeated, orders)
                                .get(300, TimeUnit.MILLISECONDS));
        log.release();
        assertEquals(0, TestServer.decode(changed.join(), VolumeChangeReply.parser()).getErrno());
        assertEquals(0, TestServer.decode(removed.join(), VolumeChangeReply.parser()).getErrno());
        assertEquals(
                Errno.ENOENT.number(),
                TestServer.decode(repeated.join(), VolumeChangeReply.parser()).getErrno());
        assertEquals(1, TestServer.decode(orders.join(), HeartbeatReply.parser()).getDropsCount());
    }

    @Test
    void aNewVolumeOfTheNameInheritsNothing() throws Exception {
        TlsIdentity alice = TestUsers.member(server, TestUsers.openJoinPort(server), 1500, 1600);
        reconnect();
        int id = create();
        grantAliceAndStaff();
        var user = server.new Mount("alice", NAME, alice);
        var named = server.new Mount("named", NAME, certificateFor("named"));
        var host = server.mount("host", NAME);
        var _ = user.open();
        var _ = named.open();
        assertEquals(Errno.EPERM.number(), remove(user.client, id, true).getErrno());
        assertThrows(CompletionException.class, () -> remove(host.client, id, true));
        assertEquals(
                "the volume 'doomed' has 3 open sessions: unmount it everywhere, or add --force",
                remove(admin, id, false).getMessage());
        assertEquals(0, remove(admin, id, true).getErrno());
        assertEquals(id + 1, create());
        assertEquals(Errno.ENOENT.number(), remove(admin, id, true).getErrno());
        awaitRemoved();
        assertEquals(0, status().getSessions());
        var again = OpenSessionRequest.newBuilder().setVolume(NAME).setVolumeId(id).build();
        assertEquals(
                Errno.ENODEV.number(),
                host.ask(Rpcs.OPEN_SESSION, again, OpenSessionReply.parser()).getErrno());
        assertEquals(Errno.ENOENT.number(), user.tryOpen().getErrno());
        assertEquals(Errno.ENOENT.number(), named.tryOpen().getErrno());
        assertEquals(
                0, server.new Mount("later", NAME, certificateFor("later")).tryOpen().getErrno());
        assertEquals(0, host.tryOpen().getErrno());
        await().until(() -> audit("volume-remove").equals(List.of("name=doomed id=2 force")));
    }

    private TlsIdentity certificateFor(String host) throws IOException {
        return server.authority().issue(host, Role.CLIENT, List.of(), List.of(NAME));
    }

    private void grantAliceAndStaff() {
        var slot = KeySlot.newBuilder().setVolume(NAME).setKeyring(ByteString.copyFromUtf8("slot"));
        for (var order :
                List.of(
                        ChangePeopleRequest.newBuilder()
                                .setAction(PeopleAction.VOLUME_GRANT)
                                .setName("alice")
                                .addSlots(slot),
                        ChangePeopleRequest.newBuilder()
                                .setAction(PeopleAction.ROLE_GRANT)
                                .setName("staff")
                                .setVolume(NAME))) {
            assertEquals(
                    "", TestUsers.change(admin, order.setRole(RoleValue.ROLE_WRITER)).getMessage());
        }
    }

    /**
     * A new kind of row that belongs to a volume must be made here, and deleted in {@code
     * StoredRemovedVolumes}.
     */
    @Test
    void noRowOfARemovedVolumeRemainsAlsoAfterARestart() throws Exception {
        TlsIdentity alice = TestUsers.member(server, TestUsers.openJoinPort(server), 1500, 1600);
        server.registerNodes(3);
        var other = server.mount("other");
        var _ = other.layout(other.create(other.root, "kept").getInode().getInode(), 0, true, 0);
        RawCommands.close(other);
        var _ =
                server.connect("admin", Role.ADMIN)
                        .callAndWait(
                                Rpcs.SET_QUOTA,
                                SetQuotaRequest.newBuilder().setFiles(100).build(),
                                TestServer.TIMEOUT_MS);
        Set<String> before = rowsAtARestart();
        int id = create();
        grantAliceAndStaff();
        fill(server.mount("a", NAME));
        var quota = SetQuotaRequest.newBuilder().setVolume(NAME).setUser("1500").setFiles(9);
        assertEquals(
                0,
                TestServer.call(admin, Rpcs.SET_QUOTA, quota.build(), SetQuotaReply.parser())
                        .getErrno());
        assertEquals(0, remove(admin, id, true).getErrno());
        await().pollInterval(Duration.ofMillis(10))
                .until(() -> status().getVolumeRemovals(0).getRemovedFiles() > 0);
        assertNotEquals(before, rowsAtARestart());
        RpcClient owner = server.connect(alice, RpcRequest::isCancelled);
        removesHerPrivateVolume(owner);
        awaitRemoved();
        await().until(() -> status().getChunks() == 1);
        Set<String> after = rowsAtARestart();
        assertEquals(List.of(), after.stream().filter(row -> !before.contains(row)).toList());
        assertEquals(before, after);
    }

    private void removesHerPrivateVolume(RpcClient owner) {
        var wanted =
                NewPrivateVolume.newBuilder()
                        .setChunkBytes(1 << 20)
                        .setReplicas(3)
                        .setSlot(ByteString.copyFromUtf8("slot"));
        owner.call(
                        Rpcs.CHANGE_KEYS,
                        ChangeKeysRequest.newBuilder().setVolume(NAME).setCreate(wanted).build(),
                        List.of(),
                        TestServer.TIMEOUT_MS)
                .join()
                .release();
        VolumeInfo volume = list(owner).getVolumesList().getLast();
        assertEquals("alice", volume.getOwner());
        assertEquals(Errno.EINVAL.number(), passwd(volume.getId(), "", "mine").getErrno());
        assertEquals(0, remove(owner, volume.getId(), false).getErrno());
        assertTrue(
                list(owner).getRemovalsList().stream()
                        .allMatch(each -> each.getVolume().getId() == volume.getId()));
    }

    /** Makes rows of all families, more than one step deletes. */
    private static void fill(TestServer.Mount mount) {
        long early = mount.open().getInodePool().getSpare();
        long deep = mount.root;
        for (int i = 0; i < 3; i++) {
            deep = RawCommands.make(mount, deep, "d", RawCommands.DIRECTORY | 0755, 1500, 1600);
        }
        long file = mount.create(deep, "large").getInode().getInode();
        long orphan = mount.create(deep, "orphan").getInode().getInode();
        for (int i = 0; i < 5; i++) {
            for (long each : List.of(file, orphan, early)) {
                assertEquals(0, mount.layout(each, i, true, 0).getErrno());
            }
            assertEquals(
                    0,
                    RawCommands.errno(
                            mount,
                            RawCommands.setXattr(Caller.ROOT, file, "user.a" + i, new byte[9])));
        }
        var commands =
                new ArrayList<>(
                        List.of(
                                RawCommands.link(Caller.ROOT, file, mount.root, "link"),
                                RawCommands.pin(orphan, true),
                                RawCommands.unlink(Caller.ROOT, deep, "orphan")));
        // The removal takes two seconds, and the test must restart the server during it.
        for (int batch = 0; batch < 6; batch++) {
            for (int i = 0; i < 900; i++) {
                commands.add(
                        RawCommands.create(Caller.ROOT, deep, batch + "-" + i, RawCommands.FILE));
            }
            mount.submit(commands.toArray(Command.Builder[]::new))
                    .getResultsList()
                    .forEach(result -> assertEquals(0, result.getErrno()));
            commands.clear();
        }
    }

    /**
     * The keys of all rows. The audit log, evicted sessions and chunks that nodes have yet to drop
     * outlive a volume.
     */
    private Set<String> rowsAtARestart() throws IOException {
        server.stop();
        Set<String> rows = new TreeSet<>();
        try (var store = RocksStore.open(directory.resolve("data/store"), StoreBudget.SMALL)) {
            for (Family family :
                    EnumSet.complementOf(
                            EnumSet.of(Family.AUDIT, Family.SESSION, Family.GARBAGE))) {
                store.keys()
                        .scan(
                                family,
                                new byte[0],
                                new byte[0],
                                (key, _) -> {
                                    if (family != Family.CLUSTER
                                            || !LASTING_KINDS.contains((int) key[0])) {
                                        rows.add(family + " " + HexFormat.of().formatHex(key));
                                    }
                                    return true;
                                });
            }
            var _ =
                    store.read(
                            tables -> {
                                new UsageRecount(tables, _ -> {}, wrong -> fail(wrong.toString()))
                                        .run();
                                return true;
                            });
            store.read(Tables::sessions).stream()
                    .filter(row -> row.state() != SessionRow.State.EVICTED)
                    .forEach(row -> rows.add("session " + row.id()));
        }
        server.start();
        reconnect();
        server.registerNodes(3);
        return rows;
    }
}
