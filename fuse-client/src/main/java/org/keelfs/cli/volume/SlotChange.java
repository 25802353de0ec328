package org.keelfs.cli.volume;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.crypto.PrivateKeys;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.KeysProto.SetSlots;
import org.keelfs.wire.proto.MetadataProto.RoleValue;

/**
 * Computes the owner's next change to the key slots of a private volume: who remains a member, and
 * whether a new key generation is needed. The member list comes from the owner's own encrypted
 * keys, so what the server reports can remove members but never add one. This class makes no remote
 * calls.
 */
final class SlotChange {
    private final ReadKeysReply present;
    private final SlotSecret own;
    private final PrivateKeys keys;
    private final Map<String, RoleValue> roles = new TreeMap<>();

    /** The other members after the change. */
    private final Map<String, SlotSecret> members;

    private final int lastGeneration;
    private boolean advances;

    /**
     * Begins a change.
     *
     * @param keys the keys from the owner's slot
     * @param seenGeneration the newest key generation that this device has seen
     */
    SlotChange(ReadKeysReply present, SlotSecret own, PrivateKeys keys, int seenGeneration) {
        this.present = present;
        this.own = own;
        this.keys = keys;
        present.getMembersList().forEach(each -> roles.put(each.getUser(), each.getRole()));
        this.members = keys.members();
        this.lastGeneration =
                Math.max(keys.generation(), Math.max(seenGeneration, present.getLastGeneration()));
        // A rolled-back slot may list former members, and there is no way to tell which, so all
        // members are dropped.
        this.advances =
                members.keySet().retainAll(isRolledBack() ? Set.of() : roles.keySet())
                        || isRolledBack();
    }

    /**
     * Returns whether the slot has been rolled back, meaning that a newer generation is known to
     * have existed.
     */
    boolean isRolledBack() {
        return lastGeneration > keys.generation();
    }

    /**
     * Adds a member or changes a member's role, and returns the member's secret. A null role keeps
     * the current role, or means writer for a new member.
     */
    SlotSecret grant(String user, @Nullable RoleValue role) {
        roles.put(user, role == null ? roles.getOrDefault(user, RoleValue.ROLE_WRITER) : role);
        return members.computeIfAbsent(user, _ -> SlotSecret.random());
    }

    /** Removes a member. Returns false if the user is not a member. */
    boolean revoke(String user) {
        boolean was = roles.remove(user) != null || keys.members().containsKey(user);
        members.remove(user);
        advances |= was;
        return was;
    }

    /** Forces a new key generation. */
    void advance() {
        advances = true;
    }

    /** The users who lose their slots without a {@link #revoke}. */
    List<String> dropped() {
        return roles.keySet().stream()
                .filter(
                        user ->
                                advances
                                        && !members.containsKey(user)
                                        && !user.equals(present.getOwner()))
                .toList();
    }

    /** The owner's keys after the change. */
    PrivateKeys next() {
        int generation = Math.min(lastGeneration, MessageLimits.GENERATIONS_MAX - 1) + 1;
        return keys.withMembers(members).upTo(advances ? generation : 0);
    }

    /** The request for the server. */
    SetSlots request() {
        PrivateKeys next = next();
        if (members.size() > MessageLimits.VOLUME_MEMBERS_MAX) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "a private volume has up to %d members beside its owner"
                            .formatted(MessageLimits.VOLUME_MEMBERS_MAX));
        }
        // Reserve one generation for the revocation of each member. This is checked here because a
        // dishonest server would not enforce it.
        if (next.generation() + members.size() > MessageLimits.GENERATIONS_MAX) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "the volume has used up its %d generations of keys: copy its files to a new volume"
                            .formatted(MessageLimits.GENERATIONS_MAX));
        }
        var set =
                SetSlots.newBuilder()
                        .setOldSlot(present.getSlot())
                        .setGeneration(next.generation())
                        .setDigest(next.digest());
        set.addMembersBuilder()
                .setUser(present.getOwner())
                .setRole(RoleValue.ROLE_WRITER)
                .setSlot(own.encrypt(next));
        members.forEach(
                (user, secret) ->
                        set.addMembersBuilder()
                                .setUser(user)
                                .setRole(Objects.requireNonNull(roles.get(user)))
                                .setSlot(secret.encrypt(next.forMember())));
        return set.build();
    }
}
