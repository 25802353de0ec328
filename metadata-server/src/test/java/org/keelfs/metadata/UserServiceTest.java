package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.Futures;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.CertificateRenewer;
import org.keelfs.join.JoinConnection;
import org.keelfs.join.JoinToken;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.users.ChangeUsersTransaction;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.report.UsersReport;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.MetadataProto.InviteReply;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.LoginRequest;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.FirstToken;
import org.keelfs.wire.proto.PeopleProto.KeySlot;
import org.keelfs.wire.proto.PeopleProto.ListPeopleReply;
import org.keelfs.wire.proto.PeopleProto.NamedId;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesReply;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesRequest;

/**
 * Users, logins and limited hosts, over real connections. Random secrets stand in for passwords.
 */
@Timeout(120)
final class UserServiceTest {
    private static final ByteString SLOT = ByteString.copyFromUtf8("her slot");
    private static final IdRanges IDS = new IdRanges(List.of(new IdRanges.Range(1000, 1999)));
    private static final SessionPrivileges WRITER =
            new SessionPrivileges(VolumeRole.WRITER, IDS, IDS, null);

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private RpcClient admin;
    private int joinPort;

    private record User(ByteString password, TlsIdentity identity) {}

    @BeforeEach
    void start() throws Exception {
        server = new TestServer(directory);
        joinPort = TestPorts.next();
        server.changed.put("join-port", Integer.toString(joinPort));
        restart("true");
    }

    private void restart(String between) throws Exception {
        server.stop();
        assertEquals(
                0,
                new ProcessBuilder("bash", "-ec", between)
                        .directory(directory.toFile())
                        .start()
                        .waitFor());
        server.start();
        admin = server.connect("admin", Role.ADMIN);
    }

    private void backUp() throws Exception {
        restart("cp -a data copy");
    }

    private void restore() throws Exception {
        restart("rm -r data; cp -a copy data");
    }

    private static ByteString secret() {
        return ByteString.copyFrom(OneTimeSecret.random().proof());
    }

    private static ChangePeopleRequest.Builder order(PeopleAction action, String name) {
        return ChangePeopleRequest.newBuilder().setAction(action).setName(name);
    }

    private static ChangePeopleRequest.Builder withToken(
            PeopleAction action, String name, ByteString token) {
        return order(action, name)
                .setToken(FirstToken.newBuilder().setProof(token))
                .setRole(RoleValue.ROLE_READER)
                .addSlots(KeySlot.newBuilder().setVolume("main").setKeyring(SLOT));
    }

    /** Returns the number of sessions that end. */
    private int change(ChangePeopleRequest.Builder request) {
        ChangePeopleReply reply = TestUsers.change(admin, request);
        assertEquals("", reply.getMessage());
        return reply.getEndedSessions();
    }

    private Errno refusal(ChangePeopleRequest.Builder request) {
        return Errno.of(TestUsers.change(admin, request).getErrno());
    }

    private JoinReply send(JoinRequest.Builder request) throws IOException {
        var address = InetSocketAddress.createUnresolved("127.0.0.1", joinPort);
        var token =
                new JoinToken(
                        List.of(address),
                        PeerIdentity.fingerprintOf(server.authority().certificate()),
                        OneTimeSecret.random());
        try (var connection = JoinConnection.connect(address, token, 10_000)) {
            connection.send(request.build());
            return connection.receive(JoinReply.parser());
        }
    }

    private static JoinRequest.Builder login(String name, ByteString proof) {
        return JoinRequest.newBuilder()
                .setProof(proof)
                .setLogin(LoginRequest.newBuilder().setName(name));
    }

    private static JoinRequest.Builder setting(String name, ByteString proof, ByteString next) {
        return login(name, proof).mergeLogin(LoginRequest.newBuilder().setNewProof(next).build());
    }

    private TlsIdentity certified(JoinRequest.Builder request) throws Exception {
        KeyRequest key = KeyRequest.create();
        JoinReply reply = send(request.setClientKey(ByteString.copyFrom(key.encoded())));
        assertEquals("", reply.getRefused());
        return new TlsIdentity(
                server.authority().certificate(),
                TlsIdentity.certificateOf(reply.getClientCertificate().toByteArray()),
                key.key());
    }

    /** A reader of "main" who has logged in. */
    private User add(String name) throws Exception {
        ByteString token = secret();
        ByteString password = secret();
        change(withToken(PeopleAction.USER_ADD, name, token));
        return new User(password, certified(setting(name, token, password)));
    }

    private RpcClient connect(TlsIdentity identity) throws IOException {
        return server.connect(identity, call -> call.fail(RpcStatus.REFUSED, "no mount"));
    }

    private OpenSessionReply open(TlsIdentity identity, String volume) throws IOException {
        var request =
                OpenSessionRequest.newBuilder()
                        .setVolume(volume)
                        .setMountId(secret().substring(16));
        return TestServer.call(
                connect(identity), Rpcs.OPEN_SESSION, request.build(), OpenSessionReply.parser());
    }

    private SessionPrivileges privileges(TlsIdentity identity) throws IOException {
        OpenSessionReply reply = open(identity, "main");
        assertEquals("", reply.getMessage());
        return PrivilegesCodec.decode(reply.getRights());
    }

    private UsersReport lists() {
        return new UsersReport(
                request ->
                        TestServer.call(
                                admin, Rpcs.LIST_PEOPLE, request, ListPeopleReply.parser()));
    }

    private StatusReply status() {
        return TestServer.call(
                admin,
                Rpcs.STATUS,
                StatusRequest.newBuilder().setRootHosts(true).build(),
                StatusReply.parser());
    }

    private void awaitSessions(int count) {
        Awaitility.await().until(() -> status().getSessions() == count);
    }

    private static void assertFails(RpcStatus status, Executable call) {
        assertEquals(
                status,
                ((RpcException) Futures.cause(assertThrows(CompletionException.class, call)))
                        .status());
    }

    @Test
    void aTokenWorksOnceAndOnlyToSetAPassword() throws Exception {
        ByteString token = secret();
        ByteString password = secret();
        change(withToken(PeopleAction.USER_ADD, "alice", token));
        assertEquals("invited", lists().users().getFirst().state());
        JoinReply early =
                send(
                        login("alice", token)
                                .setClientKey(ByteString.copyFrom(KeyRequest.create().encoded())));
        assertTrue(early.getClientCertificate().isEmpty());
        assertEquals("alice", certified(setting("alice", token, password)).self().user());
        assertEquals(
                "",
                send(setting("alice", token, password)).getRefused(),
                "the answer may have been lost");
        assertNotEquals("", send(setting("alice", token, secret())).getRefused());
        assertEquals("active", lists().users().getFirst().state());
    }

    @Test
    void knownAndUnknownNamesGetTheSameAnswersAndDelays() throws Exception {
        var _ = add("alice");
        String wrong = send(login("alice", secret())).getRefused();
        assertEquals(wrong, send(login("nobody", secret())).getRefused());
        for (String name : List.of("alice", "nobody")) {
            Awaitility.await()
                    .until(() -> send(login(name, secret())).getRefused().startsWith("too many"));
        }
    }

    @Test
    void onlyThePasswordChangesTheWallet() throws Exception {
        ByteString password = add("alice").password();
        var first = LoginRequest.newBuilder().setNewWallet(secret()).build();
        assertNotEquals(
                "", send(setting("alice", secret(), secret()).mergeLogin(first)).getRefused());
        assertEquals("", send(setting("alice", password, password).mergeLogin(first)).getRefused());
        var stale = LoginRequest.newBuilder().setNewWallet(secret()).build();
        assertTrue(
                send(setting("alice", password, password).mergeLogin(stale))
                        .getRefused()
                        .contains("meanwhile"));
        assertTrue(
                send(setting("alice", secret(), password)).getRefused().startsWith("wrong"),
                "one request is one guess");
        assertEquals(first.getNewWallet(), send(login("alice", password)).getWallet());
    }

    @Test
    void aPersonSeesOnlyHerVolumesAndHerSlots() throws Exception {
        server.createVolume("other");
        TlsIdentity alice = add("alice").identity();
        assertEquals(SLOT, open(alice, "main").getVolume().getKeyring());
        assertEquals(
                open(alice, "xxxxx").getMessage().replace("xxxxx", "other"),
                open(alice, "other").getMessage());
        RpcClient client = connect(alice);
        var volumes =
                TestServer.call(
                        client,
                        Rpcs.VOLUME,
                        VolumeRequest.newBuilder().setList(true).build(),
                        VolumeReply.parser());
        assertEquals(
                List.of(SLOT),
                volumes.getVolumesList().stream().map(VolumeInfo::getKeyring).toList());
        change(order(PeopleAction.ROLE_GRANT, "alice").setVolume("other"));
        assertEquals(
                Errno.EACCES.number(), open(alice, "other").getErrno(), "a role without a key");
        for (Rpc<?, ?> method :
                List.of(
                        Rpcs.STATUS,
                        Rpcs.LIST_PEOPLE,
                        Rpcs.CHANGE_PEOPLE,
                        Rpcs.INVITE,
                        Rpcs.BACKUP)) {
            assertFails(
                    RpcStatus.REFUSED,
                    () ->
                            TestServer.call(
                                    connect(alice),
                                    method,
                                    StatusRequest.getDefaultInstance(),
                                    StatusReply.parser()));
        }
    }

    @Test
    void aGainEvictsNoSessionAndALossOnlyThoseThatHadTheRight() throws Exception {
        TlsIdentity alice = add("alice").identity();
        assertEquals(
                new SessionPrivileges(
                        VolumeRole.READER, IdRanges.of(70_000), IdRanges.of(70_000), 70_000),
                privileges(alice));
        change(order(PeopleAction.GROUP_ADD, "staff").setId(500));
        assertEquals(0, change(order(PeopleAction.GROUP_JOIN, "alice").setGroup("staff")));
        assertEquals(
                0,
                change(
                        order(PeopleAction.ROLE_GRANT, "staff")
                                .setVolume("main")
                                .setRole(RoleValue.ROLE_WRITER)));
        assertEquals(
                new SessionPrivileges(
                        VolumeRole.WRITER, IdRanges.of(70_000), IdRanges.of(500, 70_000), 70_000),
                privileges(alice));
        assertEquals(Errno.EBUSY, refusal(order(PeopleAction.GROUP_REMOVE, "staff")));
        assertEquals(1, change(order(PeopleAction.GROUP_LEAVE, "alice").setGroup("staff")));
        assertEquals(1, change(order(PeopleAction.ROLE_REVOKE, "alice").setVolume("main")));
        awaitSessions(0);
    }

    @Test
    void aNewTermEvictsTheSessionsThatTheLastOneHasMissed() throws Exception {
        var _ = TestUsers.mount(server, "web", WRITER);
        var _ = server.mount("other");
        server.stop();
        try (var store = RocksStore.open(directory.resolve("data/store"), StoreBudget.SMALL)) {
            var lower =
                    TestUsers.hostSet(
                            "web", new SessionPrivileges(VolumeRole.READER, IDS, IDS, null));
            var _ = store.change(new ChangeUsersTransaction(lower.build(), null, 0)::apply);
            store.sync();
        }
        server.start();
        admin = server.connect("admin", Role.ADMIN);
        awaitSessions(1);
    }

    @Test
    void aDisabledUserStaysDisabledThroughAResetAndARestore() throws Exception {
        User alice = add("alice");
        backUp();
        var _ = privileges(alice.identity());
        assertEquals(1, change(order(PeopleAction.USER_DISABLE, "alice")));
        assertFails(RpcStatus.REFUSED, () -> open(alice.identity(), "main"));
        ByteString token = secret();
        change(withToken(PeopleAction.USER_PASSWD, "alice", token));
        assertTrue(send(setting("alice", token, secret())).getRefused().contains("disabled"));
        restore();
        assertEquals("disabled", lists().users().getFirst().state());
        assertTrue(send(login("alice", alice.password())).getRefused().contains("disabled"));
        change(order(PeopleAction.USER_ENABLE, "alice"));
        assertTrue(privileges(certified(login("alice", alice.password()))).isLoggedInUser());
        assertFails(RpcStatus.REFUSED, () -> open(alice.identity(), "main"));
    }

    @Test
    void aRestoreGivesNoPermissionBack() throws Exception {
        String longName = "w".repeat(MessageLimits.CERTIFICATE_NAME_MAX);
        TlsIdentity host = server.authority().issue(longName, Role.CLIENT, List.of());
        TlsIdentity demoted = add("alice").identity();
        TlsIdentity leaver = add("bob").identity();
        TlsIdentity promoted = add("carol").identity();
        change(order(PeopleAction.GROUP_ADD, "staff").setId(500));
        change(order(PeopleAction.GROUP_JOIN, "bob").setGroup("staff"));
        change(grant("alice", RoleValue.ROLE_ROOT));
        change(TestUsers.hostSet(longName, SessionPrivileges.ROOT));
        var _ = server.mount("web");
        backUp();
        change(TestUsers.hostSet(longName, WRITER));
        change(TestUsers.hostSet("web", WRITER));
        change(grant("alice", RoleValue.ROLE_WRITER));
        change(order(PeopleAction.GROUP_LEAVE, "bob").setGroup("staff"));
        change(grant("carol", RoleValue.ROLE_WRITER));

        restore();

        var nobody = new SessionPrivileges(VolumeRole.READER, IdRanges.NONE, IdRanges.NONE, null);
        assertEquals(nobody, privileges(host));
        assertEquals(nobody, PrivilegesCodec.decode(server.mount("web").open().getRights()));
        assertEquals(Errno.ENOENT.number(), open(demoted, "main").getErrno());
        assertFalse(privileges(leaver).hasGid(500));
        assertEquals(VolumeRole.READER, privileges(promoted).role());
        change(TestUsers.hostSet(longName, WRITER));
        restart("true");
        assertEquals(WRITER, privileges(host));
    }

    private static ChangePeopleRequest.Builder grant(String name, RoleValue role) {
        return order(PeopleAction.ROLE_GRANT, name).setVolume("main").setRole(role);
    }

    @Test
    void aResetEndsHerLogins() throws Exception {
        User alice = add("alice");
        var _ = privileges(alice.identity());
        ByteString token = secret();
        assertEquals(1, change(withToken(PeopleAction.USER_PASSWD, "alice", token)));
        assertFails(RpcStatus.REFUSED, () -> open(alice.identity(), "main"));
        assertNotEquals("", send(login("alice", alice.password())).getRefused());
        assertTrue(privileges(certified(setting("alice", token, secret()))).isLoggedInUser());
    }

    @Test
    void aCertificateWhoseRowIsLostHasNoRight() throws Exception {
        backUp();
        TlsIdentity lost = add("alice").identity();
        ByteString token = secret();
        var invitation =
                InviteRequest.newBuilder()
                        .setProof(token)
                        .setMinutes(1)
                        .addVolumes("main")
                        .setRights(PrivilegesCodec.encode(WRITER));
        assertEquals(
                0,
                TestServer.call(admin, Rpcs.INVITE, invitation.build(), InviteReply.parser())
                        .getErrno());
        TlsIdentity host = certified(JoinRequest.newBuilder().setProof(token).setHostname("web"));
        assertEquals(WRITER, privileges(host));
        restore();
        TlsIdentity namesake = add("alice").identity();
        assertNotEquals(namesake.self().subject(), lost.self().subject());
        assertEquals(Errno.ENOENT.number(), open(lost, "main").getErrno());
        assertEquals(Errno.ENOENT.number(), open(host, "main").getErrno());
        assertEquals(
                List.of(new UsersReport.ListedHost("web-client1", "none", "", "")),
                lists().hosts());
        assertEquals(List.of(), status().getRootHostsList());
        change(TestUsers.hostSet("web-client1", WRITER));
        assertEquals(WRITER, privileges(host));
    }

    @Test
    void aHostIsRootUntilItIsLimited() throws Exception {
        var mount = server.mount("web");
        assertEquals(List.of("web"), status().getRootHostsList());
        assertEquals(1, change(TestUsers.hostSet("web", WRITER)));
        assertEquals(List.of(), status().getRootHostsList());
        assertEquals(WRITER, PrivilegesCodec.decode(mount.open().getRights()));
        assertEquals(Errno.ENOENT, refusal(TestUsers.hostSet("admin", WRITER)));
        assertEquals(
                Errno.EINVAL,
                refusal(
                        TestUsers.hostSet(
                                "web",
                                new SessionPrivileges(
                                        VolumeRole.WRITER, IdRanges.of(0), IDS, null))));
    }

    @Test
    void theIdentityOfAMountEndsNoSessionOfAnotherCertificate() throws Exception {
        var mount = server.mount("web");
        var copy =
                OpenSessionRequest.newBuilder()
                        .setVolume("main")
                        .setMountId(ByteString.copyFrom(mount.mountId))
                        .setReplacesPredecessor(true);
        mount.client.close();
        assertEquals(
                0,
                TestServer.call(
                                connect(add("alice").identity()),
                                Rpcs.OPEN_SESSION,
                                copy.build(),
                                OpenSessionReply.parser())
                        .getErrno());
        assertEquals(2, status().getSessions());
    }

    @Test
    void aRenewalKeepsHerAccount() throws Exception {
        User alice = add("alice");
        var _ = certified(login("alice", alice.password()));
        byte[] renewed =
                CertificateRenewer.over(connect(alice.identity()))
                        .renew(alice.identity().certificate().getEncoded());
        assertEquals(
                alice.identity().self().subject(),
                PeerIdentity.of(TlsIdentity.certificateOf(renewed)).subject());
    }

    @Test
    void noIdIsUsedTwiceAndARepeatedRequestChangesNothing() {
        change(withToken(PeopleAction.USER_ADD, "alice", secret()));
        var removal = order(PeopleAction.USER_REMOVE, "alice").setRequestId(secret().substring(16));
        change(removal);
        change(removal);
        assertEquals(List.of(), lists().roles());
        assertEquals(Errno.EEXIST, refusal(order(PeopleAction.GROUP_ADD, "staff").setId(70_000)));
        assertEquals(Errno.EINVAL, refusal(order(PeopleAction.GROUP_ADD, "a/b")));
        change(withToken(PeopleAction.USER_ADD, "alice", secret()));
        var question =
                ResolveNamesRequest.newBuilder().addNames("alice").addNames("bob").addIds(70_000);
        assertEquals(
                List.of(NamedId.newBuilder().setName("alice").setId(70_001).setUser(true).build()),
                TestServer.call(
                                admin,
                                Rpcs.RESOLVE_NAMES,
                                question.build(),
                                ResolveNamesReply.parser())
                        .getFoundList());
    }

    @Test
    void listingsHaveSeveralPages() {
        int count = MessageLimits.USERS_SHOWN_MAX + 1;
        for (int i = 0; i < count; i++) {
            change(withToken(PeopleAction.USER_ADD, "u" + i, secret()));
        }
        assertEquals(count, lists().users().size());
        assertEquals(count, lists().roles().size());
    }

    private List<String> audited(String user) {
        return TestServer.call(
                        admin,
                        Rpcs.AUDIT_READ,
                        AuditReadRequest.newBuilder().setUser(user).build(),
                        AuditReadReply.parser())
                .getEventsList()
                .stream()
                .map(AuditEvent::getDetail)
                .toList();
    }

    @Test
    void aNewPasswordIsRecordedAlthoughItsLoginFails() throws Exception {
        ByteString next = secret();
        var garbled = setting("alice", add("alice").password(), next).setClientKey(secret());
        assertNotEquals("", send(garbled).getRefused());
        assertEquals("", send(login("alice", next)).getRefused());
        assertEquals(
                2, Collections.frequency(audited("alice"), "sets the password from 127.0.0.1"));
    }

    @Test
    void aRunningMountDoesNotTakeTheLoginOfAnotherUser() throws Exception {
        User alice = add("alice");
        TlsIdentity bob = add("bob").identity();
        try (var transport =
                new RpcTransport(alice.identity(), RpcConfig.DEFAULT.withEventLoops(1))) {
            transport.renew(certified(login("alice", alice.password())));
            assertThrows(IOException.class, () -> transport.renew(bob));
        }
    }

    @Test
    void theHolderThatAnAlertNamesFindsTheFailedLogins() throws Exception {
        assertNotEquals("", send(login("nobody", secret())).getRefused());
        assertEquals(1, audited("(strangers)").size());
    }
}
