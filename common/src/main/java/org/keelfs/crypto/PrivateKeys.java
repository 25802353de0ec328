package org.keelfs.crypto;

import com.google.protobuf.ByteString;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.base.Invariant;
import org.keelfs.wire.proto.KeysProto.SlotValue;

/**
 * The keys of a private volume, as stored in a member's key slot. The owner's slot also contains
 * the secrets of the other members, and the seed from which key generations are derived. One atomic
 * change of slots can therefore grant or revoke access, and a generation that was lost in a restore
 * of the metadata can be derived again.
 */
public final class PrivateKeys {
    private static final byte[] NO_SALT = {};
    private static final byte[] FINGERPRINT = Labels.of("keelfs volume fingerprint");
    private static final byte[] DIGEST = Labels.of("keelfs keys digest");

    private final SlotValue value;

    PrivateKeys(SlotValue value) {
        this.value = value;
    }

    /**
     * Generates the keys of a new volume, for its owner.
     *
     * @param nowMs milliseconds since 1970
     */
    public static PrivateKeys random(String volume, long nowMs) {
        return new PrivateKeys(
                        SlotValue.newBuilder()
                                .setVolume(volume)
                                .setCreatedMs(nowMs)
                                .setMasterKey(ByteString.copyFrom(MasterKey.random().bytes()))
                                .build())
                .forNewOwner();
    }

    SlotValue value() {
        return value;
    }

    /** The newest generation, from 0. */
    public int generation() {
        return value.getGenerationsCount();
    }

    /** When the volume was made, by the clock of its owner; milliseconds since 1970. */
    public long createdMs() {
        return value.getCreatedMs();
    }

    public MasterKey masterKey() {
        return new MasterKey(
                value.getMasterKey().toByteArray(),
                value.getGenerationsList().stream().map(ByteString::toByteArray).toList());
    }

    /**
     * Returns 64 hexadecimal digits that distinguish this volume from others with the same name.
     */
    public String fingerprint() {
        return HexFormat.of()
                .formatHex(Hkdf.derive(NO_SALT, value.getMasterKey().toByteArray(), FINGERPRINT));
    }

    /**
     * Returns 32 bytes that are equal for all members who have the same generation. They do not
     * reveal the keys.
     */
    public ByteString digest() {
        return ByteString.copyFrom(Hkdf.derive(NO_SALT, forMember().value.toByteArray(), DIGEST));
    }

    /** Whether these are an owner's keys. Only they can derive a secret generation. */
    public boolean areOfOwner() {
        return !value.getSeed().isEmpty();
    }

    /** The secrets of the other members, by their names. Only the owner has any. */
    public Map<String, SlotSecret> members() {
        var all = new TreeMap<String, SlotSecret>();
        value.getMembersList()
                .forEach(each -> all.put(each.getUser(), new SlotSecret(each.getSecret())));
        return all;
    }

    /** The owner's keys with these other members. */
    public PrivateKeys withMembers(Map<String, SlotSecret> members) {
        var next = value.toBuilder().clearMembers();
        members.forEach(
                (user, secret) -> next.addMembersBuilder().setUser(user).setSecret(secret.bytes()));
        return new PrivateKeys(next.build());
    }

    /** The owner's keys with all generations up to this one. */
    public PrivateKeys upTo(int generation) {
        Invariant.check(areOfOwner(), "a member has no seed");
        var next = value.toBuilder();
        for (int i = generation() + 1; i <= generation; i++) {
            next.addGenerations(
                    ByteString.copyFrom(
                            Hkdf.derive(
                                    NO_SALT,
                                    value.getSeed().toByteArray(),
                                    Labels.of("keelfs generation " + i))));
        }
        return new PrivateKeys(next.build());
    }

    /** The part that every member may know. */
    public PrivateKeys forMember() {
        return new PrivateKeys(value.toBuilder().clearSeed().clearMembers().build());
    }

    /**
     * Returns these keys with a new seed and no other members, so that the previous owner cannot
     * derive later generations.
     */
    public PrivateKeys forNewOwner() {
        return new PrivateKeys(
                forMember().value.toBuilder()
                        .setSeed(ByteString.copyFrom(AesGcm.random(MasterKey.BYTES)))
                        .build());
    }
}
