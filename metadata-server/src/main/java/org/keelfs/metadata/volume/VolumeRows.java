package org.keelfs.metadata.volume;

import com.google.protobuf.InvalidProtocolBufferException;
import java.util.List;
import java.util.function.Predicate;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.schema.InvitationRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;

/** Helpers that the transactions of this package share. Stateless. */
final class VolumeRows {
    /** An invitation that names no volume may carry the password of the volume with this name. */
    private static final String MAIN = "main";

    private VolumeRows() {}

    /**
     * Returns the volume with this id and name. Throws ENOENT if it does not exist or is being
     * removed.
     */
    static VolumeRow named(Tables tables, int id, String name) {
        VolumeRow volume = tables.volume(id);
        if (volume == null
                || !volume.name().equals(name)
                || tables.removedVolumes().get(id) != null) {
            throw new FsException(Errno.ENOENT, "there is no volume '" + name + "'");
        }
        return volume;
    }

    static boolean carriesPassword(InviteRequest invitation, VolumeRow volume) {
        return !invitation.getPassword().isEmpty()
                && volume.name()
                        .equals(
                                invitation.getVolumesCount() == 0
                                        ? MAIN
                                        : invitation.getVolumes(0));
    }

    /** Deletes the open invitations that match, and returns their number. */
    static int endInvitations(Tables tables, Predicate<InviteRequest> ends) {
        List<InvitationRow> ended =
                tables.authority().invitations().stream()
                        .filter(row -> row.isOpen() && ends.test(requestOf(row)))
                        .toList();
        ended.forEach(tables.authority()::deleteInvitation);
        return ended.size();
    }

    private static InviteRequest requestOf(InvitationRow row) {
        try {
            return InviteRequest.parseFrom(row.request());
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("the server has encoded this invitation", e);
        }
    }
}
