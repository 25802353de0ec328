package org.keelfs.cli.volume;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.cli.host.Wallets;
import org.keelfs.cli.output.CliException;
import org.keelfs.crypto.PrivateKeys;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.KeysProto.MemberSlot;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.KeysProto.SetSlots;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.PeopleProto.WalletValue;

/** The owner's changes, whatever the server says about the members. */
final class SlotChangeTest {
    private final SlotSecret own = SlotSecret.random();
    private final SlotSecret bob = SlotSecret.random();
    private final SlotSecret carol = SlotSecret.random();
    private final PrivateKeys keys =
            PrivateKeys.random("diary", 1).withMembers(Map.of("bob", bob, "carol", carol));

    private static ReadKeysReply.Builder listing(String... users) {
        var reply = ReadKeysReply.newBuilder().setOwner("alice");
        Stream.of(users)
                .forEach(
                        user ->
                                reply.addMembersBuilder()
                                        .setUser(user)
                                        .setRole(RoleValue.ROLE_READER));
        return reply;
    }

    private static List<String> users(SetSlots request) {
        return request.getMembersList().stream().map(MemberSlot::getUser).toList();
    }

    @Test
    void aRevocationGivesTheNewKeyOnlyToTheOwnersOwnList() {
        var change =
                new SlotChange(listing("alice", "bob", "carol", "mallory").build(), own, keys, 0);
        assertTrue(change.revoke("bob"));
        SetSlots request = change.request();
        assertEquals(List.of("alice", "carol"), users(request));
        assertEquals(List.of("mallory"), change.dropped());
        PrivateKeys ofCarol =
                Objects.requireNonNull(carol.open(request.getMembers(1).getSlot(), "diary"));
        assertEquals(1, ofCarol.generation());
        assertFalse(ofCarol.areOfOwner());
        assertEquals(Map.of(), ofCarol.members());
    }

    @Test
    void aMemberWhomTheServerHidesCanBeRevoked() {
        var change = new SlotChange(listing("alice", "carol").build(), own, keys, 0);
        assertTrue(change.revoke("bob"));
        assertEquals(1, change.request().getGeneration());
    }

    @Test
    void anOlderListGetsNoNewKey() {
        var seenHere = new SlotChange(listing("alice", "bob", "carol").build(), own, keys, 2);
        var knownToNodes =
                new SlotChange(
                        listing("alice", "bob", "carol").setLastGeneration(2).build(),
                        own,
                        keys,
                        0);
        for (SlotChange change : List.of(seenHere, knownToNodes)) {
            assertNotEquals(carol, change.grant("carol", null));
            assertEquals(List.of("alice", "carol"), users(change.request()));
            assertEquals(3, change.request().getGeneration());
        }
    }

    /** With the last generation, the revocation of this member would begin no new one. */
    @Test
    void aServerThatUsesUpTheGenerationsGetsNoGrant() {
        var present = listing("alice").setLastGeneration(MessageLimits.GENERATIONS_MAX - 1).build();
        var change = new SlotChange(present, own, keys, 0);
        assertEquals(MessageLimits.GENERATIONS_MAX, change.request().getGeneration());
        var _ = change.grant("bob", null);
        assertThrows(CliException.class, change::request);
    }

    @Test
    void aSecondGrantKeepsTheTokenAndTheRole() {
        var change = new SlotChange(listing("alice", "bob", "carol").build(), own, keys, 0);
        assertEquals(bob, change.grant("bob", null));
        assertEquals(0, change.request().getGeneration());
        assertEquals(RoleValue.ROLE_READER, change.request().getMembers(1).getRole());
    }

    @Test
    void aNewUserWithTheNameOfARemovedOneGetsANewSecret() {
        var change = new SlotChange(listing("alice", "carol").build(), own, keys, 0);
        assertNotEquals(bob, change.grant("bob", null));
        assertEquals(1, change.request().getGeneration());
    }

    @Test
    void anAdministratorPlantsNoSecretByAToken() {
        WalletValue planted =
                Wallets.with(
                        Wallets.with(
                                WalletValue.newBuilder().setRecoveryCode(bob.bytes()).build(),
                                "notes",
                                bob.text()),
                        "diary",
                        "a password");
        WalletValue first = Wallets.first(planted, Map.of("diary", own));
        assertEquals(1, first.getSecretsCount());
        assertEquals(Map.of("diary", own), Wallets.privateSecrets(first));
        assertNotEquals(bob.bytes(), first.getRecoveryCode());
    }
}
