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
 * The owner's next change of the slots of a private volume. No call leaves this class. The server's
 * word can take members away, and can never add one.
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
     * @param keys of the owner's slot
     * @param seenGeneration the newest one that this device has seen
     */
    SlotChange(ReadKeysReply present, SlotSecret own, PrivateKeys keys, int seenGeneration) {
        this.present = present;
        this.own = own;
        this.keys = keys;
        present.getMembersList().forEach(each -> roles.put(each.getUser(), each.getRole()));
        this.members = keys.members();
        this.lastGeneration =
                Math.max(keys.generation(), Math.max(seenGeneration, present.getLastGeneration()));
        // An older slot may list former members, and nothing tells which ones.
        this.advances =
                members.keySet().retainAll(isRolledBack() ? Set.of() : roles.keySet())
                        || isRolledBack();
    }

    /** Whether the slot is older than one that has existed. */
    boolean isRolledBack() {
        return lastGeneration > keys.generation();
    }

    /**
     * Adds a member or changes her role, and returns her secret. Null role: her present one, or
     * writer.
     */
    SlotSecret grant(String user, @Nullable RoleValue role) {
        roles.put(user, role == null ? roles.getOrDefault(user, RoleValue.ROLE_WRITER) : role);
        return members.computeIfAbsent(user, _ -> SlotSecret.random());
    }

    /** Takes a member away. Returns false if she is none. */
    boolean revoke(String user) {
        boolean was = roles.remove(user) != null || keys.members().containsKey(user);
        members.remove(user);
        advances |= was;
        return was;
    }

    /** Begins a new generation in any case. */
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
        // Each member needs a generation for her revocation. A server that lies would not refuse.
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
