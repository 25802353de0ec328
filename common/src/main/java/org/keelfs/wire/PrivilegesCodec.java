package org.keelfs.wire;

import java.util.List;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.wire.proto.MetadataProto.IdRangeValue;
import org.keelfs.wire.proto.MetadataProto.RightsValue;
import org.keelfs.wire.proto.MetadataProto.RoleValue;

/** Converts the permissions of a session to and from their protobuf message. */
public final class PrivilegesCodec {
    private PrivilegesCodec() {}

    public static RightsValue encode(SessionPrivileges privileges) {
        var out =
                RightsValue.newBuilder()
                        .setRole(encode(privileges.role()))
                        .addAllUids(encode(privileges.uids()))
                        .addAllGids(encode(privileges.gids()));
        Integer personGid = privileges.personGid();
        return (personGid == null ? out : out.setPersonGid(personGid)).build();
    }

    public static SessionPrivileges decode(RightsValue in) {
        return new SessionPrivileges(
                decode(in.getRole()),
                decode(in.getUidsList()),
                decode(in.getGidsList()),
                in.hasPersonGid() ? in.getPersonGid() : null);
    }

    public static RoleValue encode(VolumeRole role) {
        return switch (role) {
            case READER -> RoleValue.ROLE_READER;
            case WRITER -> RoleValue.ROLE_WRITER;
            case ROOT -> RoleValue.ROLE_ROOT;
        };
    }

    /** Decodes a role. An unknown role is treated as the least privileged one. */
    public static VolumeRole decode(RoleValue role) {
        return switch (role) {
            case ROLE_READER, UNRECOGNIZED -> VolumeRole.READER;
            case ROLE_WRITER -> VolumeRole.WRITER;
            case ROLE_ROOT -> VolumeRole.ROOT;
        };
    }

    public static List<IdRangeValue> encode(IdRanges ids) {
        return ids.ranges().stream()
                .map(
                        range ->
                                IdRangeValue.newBuilder()
                                        .setFirst(range.first())
                                        .setLast(range.last())
                                        .build())
                .toList();
    }

    public static IdRanges decode(List<IdRangeValue> ranges) {
        return new IdRanges(
                ranges.stream()
                        .map(range -> new IdRanges.Range(range.getFirst(), range.getLast()))
                        .toList());
    }
}
