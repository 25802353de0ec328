package org.keelfs.metadata.users;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.restore.RestoreStep;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.model.VolumeRole;
import org.keelfs.register.NonVoting;
import org.keelfs.schema.LoginRow;
import org.keelfs.schema.MemberRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.KeysProto.ChangeKeysRequest;
import org.keelfs.wire.proto.KeysProto.NewPrivateVolume;
import org.keelfs.wire.proto.KeysProto.SetSlots;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.FirstToken;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;

/** The server's rules for the members of a private volume. */
final class ChangeKeysTransactionTest {
    private final Tables tables = StoredTables.inMemory();
    private final PeerIdentity alice = user("alice", 1001);
    private final PeerIdentity bob = user("bob", 1002);
    private final PeerIdentity carol = user("carol", 1003);
    private int slots;

    private PeerIdentity user(String name, int uid) {
        tables.users().putUser(new UserRow(name, uid, "account" + uid, 0, List.of()));
        tables.users()
                .putLogin(
                        name, new LoginRow(new byte[0], new byte[0], 0, 0, new LinkedHashMap<>()));
        return new PeerIdentity(
                Role.PERSON, PeerIdentity.nameOfUser(name), "", 1, Set.of(), "account" + uid);
    }

    private boolean change(PeerIdentity caller, ChangeKeysRequest.Builder request) {
        return new ChangeKeysTransaction(caller, request.build(), ++slots, 1).apply(tables);
    }

    private static ChangeKeysRequest.Builder create(String name, String digest) {
        return ChangeKeysRequest.newBuilder()
                .setVolume(name)
                .setCreate(
                        NewPrivateVolume.newBuilder()
                                .setChunkBytes(1 << 20)
                                .setReplicas(1)
                                .setDigest(ByteString.copyFromUtf8(digest)));
    }

    private VolumeRow volume() {
        return tables.volumes().getFirst();
    }

    /** The owner's next request. */
    private ChangeKeysRequest.Builder set(int generation, String... users) {
        var set =
                SetSlots.newBuilder()
                        .setGeneration(generation)
                        .setOldSlot(
                                ByteString.copyFrom(
                                        new Members(tables).require(alice, "diary").own().slot()));
        Stream.of(users)
                .forEach(
                        user ->
                                set.addMembersBuilder()
                                        .setUser(user)
                                        .setRole(RoleValue.ROLE_WRITER)
                                        .setSlot(ByteString.copyFromUtf8("slot" + ++slots)));
        return ChangeKeysRequest.newBuilder().setVolume("diary").setSet(set);
    }

    private void open(PeerIdentity holder) {
        var _ =
                new OpenWithPrivilegesTransaction(holder, new byte[32], "diary", new byte[16], 1000)
                        .apply(tables);
    }

    private void order(PeopleAction action, String name) {
        var request =
                ChangePeopleRequest.newBuilder()
                        .setAction(action)
                        .setName(name)
                        .setVolume("diary")
                        .setRole(RoleValue.ROLE_ROOT)
                        .setToken(
                                FirstToken.newBuilder()
                                        .setProof(ByteString.copyFrom(new byte[32])));
        var _ = new ChangeUsersTransaction(request.build(), "another", 0).apply(tables);
    }

    private static void assertFails(Errno errno, Executable step) {
        assertEquals(errno, assertThrows(FsException.class, step).errno());
    }

    @BeforeEach
    void share() {
        tables.usage()
                .putQuota(
                        new QuotaRow(
                                QuotaAccount.NEW_PRIVATE_VOLUMES, new Usage(100, 100), Usage.ZERO));
        tables.putNode(
                new NodeRow(
                        new NodeId(1),
                        new byte[16],
                        "node1",
                        "10.0.0.1",
                        70,
                        "r",
                        false,
                        0,
                        0,
                        0,
                        NonVoting.since(0),
                        List.of(),
                        false,
                        "",
                        0,
                        0,
                        NodeRow.Comparison.NONE,
                        DiskClass.NONE));
        change(alice, create("diary", ""));
        change(alice, set(0, "alice", "bob"));
    }

    @Test
    void onlyMembersOpenIt() {
        open(alice);
        open(bob);
        tables.users().putRole("carol", "diary", VolumeRole.ROOT);
        assertFails(Errno.ENOENT, () -> open(carol));
        assertFails(
                Errno.ENOENT,
                () -> open(new PeerIdentity(Role.CLIENT, "host", "", 1, Set.of(), "")));
        assertFails(Errno.EPERM, () -> order(PeopleAction.ROLE_GRANT, "carol"));
        assertFails(Errno.ENOENT, () -> new Members(tables).require(carol, "diary"));
    }

    @Test
    void aRestoreDoesNotUndoALowerRole() {
        MemberRow writer = tables.users().member(volume().id(), "bob");
        var lower = set(0, "alice", "bob");
        lower.getSetBuilder().getMembersBuilder(1).setRole(RoleValue.ROLE_READER);
        List<RevocationRow> older = tables.revocations();
        change(alice, lower);
        var lost = tables.revocations().stream().filter(row -> !older.contains(row)).toList();
        tables.users().putMember(volume().id(), writer);

        var _ = new RestoreStep.Revoke(lost).apply(tables);

        var accounts = new Accounts(tables);
        assertEquals(VolumeRole.READER, accounts.privilegesOf(bob, volume()).role());
        assertEquals(VolumeRole.WRITER, accounts.privilegesOf(alice, volume()).role());
    }

    @Test
    void onlyTheOwnerChangesSlots() {
        assertFails(Errno.EACCES, () -> change(bob, set(1, "alice", "carol")));
        assertFails(Errno.ENOENT, () -> change(carol, set(1, "alice", "carol")));
        byte[] before = new Members(tables).require(alice, "diary").own().slot();
        change(
                bob,
                ChangeKeysRequest.newBuilder()
                        .setVolume("diary")
                        .setOffer(ByteString.copyFromUtf8("x")));
        assertArrayEquals(before, new Members(tables).require(alice, "diary").own().slot());
    }

    @Test
    void nobodyGetsTheRoleRoot() {
        var request = set(0, "alice");
        request.getSetBuilder().getMembersBuilder(0).setRole(RoleValue.ROLE_ROOT);
        assertFails(Errno.EINVAL, () -> change(alice, request));
    }

    @Test
    void aRepetitionChangesNothingAndARaceIsRefused() {
        change(alice, create("diary", ""));
        assertFails(Errno.EEXIST, () -> change(alice, create("diary", "other")));
        var revocation = set(1, "alice");
        var grant = set(0, "alice", "bob", "carol");
        assertTrue(change(alice, revocation));
        assertFalse(change(alice, revocation));
        assertFails(Errno.EAGAIN, () -> change(alice, grant));
        assertFails(Errno.ENOENT, () -> open(bob));
    }

    @Test
    void afterARestoreNobodyOpensItUntilALaterGeneration() {
        // A node brings this row back.
        tables.putRevocation(
                new RevocationRow(Objects.requireNonNull(volume().owner()).revocation(), 2));
        assertFails(Errno.EACCES, () -> open(bob));
        assertFails(Errno.EACCES, () -> open(alice));
        assertFails(Errno.EAGAIN, () -> change(alice, set(2, "alice")));
        change(alice, set(3, "alice"));
        open(alice);
        assertFails(Errno.ENOENT, () -> open(bob));
        assertEquals(3, tables.revocations().getFirst().untilMs());
    }

    @Test
    void eachMemberHasAGenerationLeft() {
        change(alice, set(MessageLimits.GENERATIONS_MAX - 1, "alice", "bob"));
        change(alice, set(MessageLimits.GENERATIONS_MAX, "alice"));
        assertFails(
                Errno.ENOSPC,
                () -> change(alice, set(MessageLimits.GENERATIONS_MAX, "alice", "bob")));
    }

    @Test
    void aUserHasFewVolumes() {
        for (int i = 1; i < ChangeKeysTransaction.OWNED_MAX; i++) {
            change(alice, create("v" + i, "d"));
        }
        assertFails(Errno.EDQUOT, () -> change(alice, create("more", "d")));
    }

    @Test
    void anOwnerIsNotRemovedAndANewUserInheritsNothing() {
        assertFails(Errno.EBUSY, () -> order(PeopleAction.USER_REMOVE, "alice"));
        order(PeopleAction.USER_REMOVE, "bob");
        tables.users().putUser(new UserRow("bob", 1004, "later", 1, List.of()));
        assertFails(
                Errno.ENOENT,
                () ->
                        open(
                                new PeerIdentity(
                                        Role.PERSON,
                                        PeerIdentity.nameOfUser("bob"),
                                        "",
                                        1,
                                        Set.of(),
                                        "later")));
    }

    @Test
    void eachReplicaNeedsANode() {
        var request = create("wide", "another");
        request.getCreateBuilder().setReplicas(2);
        assertFails(Errno.EINVAL, () -> change(alice, request));
        assertEquals(1, tables.volumes().size());
    }
}
