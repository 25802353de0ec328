package org.keelfs.metadata.users;

import com.google.protobuf.ByteString;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.schema.MemberRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.MetadataProto.NewestKeys;

/** Looks up the members and key slots of private volumes. Valid during one read of the tables. */
public final class Members {
    private final Tables tables;
    private final Accounts accounts;

    /** A private volume, and the member who makes the request. */
    record AskingMember(VolumeRow volume, VolumeOwner owner, MemberRow own) {
        boolean isOwner() {
            return own.account().equals(owner.account());
        }
    }

    public Members(Tables tables) {
        this.tables = tables;
        this.accounts = new Accounts(tables);
    }

    /**
     * The caller's slot, if the volume has a later generation than the known one. Else no slot and
     * generation 0.
     */
    public NewestKeys newestKeys(PeerIdentity caller, int volumeId, int known) {
        VolumeRow volume = tables.volume(volumeId);
        VolumeOwner owner = volume == null ? null : volume.owner();
        MemberRow own =
                volume == null || owner == null || owner.generation() <= known
                        ? null
                        : memberOf(caller, volume);
        if (owner == null || own == null) {
            return NewestKeys.getDefaultInstance();
        }
        return NewestKeys.newBuilder()
                .setGeneration(owner.generation())
                .setSlot(ByteString.copyFrom(own.slot()))
                .build();
    }

    private @Nullable MemberRow memberOf(PeerIdentity caller, VolumeRow volume) {
        UserRow user = accounts.userRowOf(caller);
        return user == null ? null : accounts.memberOf(user, volume);
    }

    /**
     * Throws ENOENT unless the caller is a member, so that callers learn nothing about the volumes
     * of others.
     */
    AskingMember require(PeerIdentity caller, String name) {
        for (VolumeRow volume : tables.volumes()) {
            VolumeOwner owner = volume.owner();
            MemberRow own = volume.name().equals(name) ? memberOf(caller, volume) : null;
            if (owner != null && own != null) {
                return new AskingMember(volume, owner, own);
            }
        }
        throw new FsException(Errno.ENOENT, "you are no member of a private volume '" + name + "'");
    }

    /** Builds the reply, except for its list of mounts. Removed users are not listed as members. */
    ReadKeysReply.Builder describe(AskingMember asking) {
        VolumeOwner owner = asking.owner();
        var reply =
                ReadKeysReply.newBuilder()
                        .setOwner(owner.user())
                        .setSlot(ByteString.copyFrom(asking.own().slot()))
                        .setOffer(ByteString.copyFrom(asking.own().offer()))
                        .setGeneration(owner.generation())
                        .setLastGeneration(accounts.lastGeneration(owner))
                        .setDigest(ByteString.copyFrom(owner.digest()));
        for (MemberRow each : tables.users().members(asking.volume().id())) {
            UserRow user = tables.users().user(each.user());
            if (user != null && user.account().equals(each.account())) {
                reply.addMembersBuilder()
                        .setUser(each.user())
                        .setRole(PrivilegesCodec.encode(each.role()));
            }
        }
        return reply;
    }

    /** The private volumes of an account. */
    List<VolumeRow> ownedBy(String account) {
        return tables.volumes().stream()
                .filter(row -> row.owner() != null && row.owner().account().equals(account))
                .toList();
    }
}
