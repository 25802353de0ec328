package org.keelfs.metadata.volume;

import com.google.protobuf.ByteString;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.VolumesProto.VolumePasswdRequest;

/**
 * Changes the password of an ordinary volume by replacing its keyring, unless another request has
 * replaced it first. The result is the number of invitations that are cancelled because they carry
 * the old password.
 */
record ReplaceKeyringTransaction(VolumePasswdRequest request) implements Transaction<Integer> {
    @Override
    public Integer apply(Tables tables) {
        VolumeRow volume = VolumeRows.named(tables, request.getId(), request.getName());
        if (volume.isPrivate()) {
            throw new FsException(
                    Errno.EINVAL,
                    "the volume '" + volume.name() + "' is private, and has no password");
        }
        if (request.getNewKeyring().isEmpty()) {
            throw new FsException(Errno.EINVAL, "the new keyring is missing");
        }
        ByteString present = ByteString.copyFrom(volume.keyring());
        if (present.equals(request.getNewKeyring())) {
            return 0;
        }
        if (!present.equals(request.getOldKeyring())) {
            throw new FsException(
                    Errno.EBUSY,
                    "the password of the volume '" + volume.name() + "' was changed meanwhile");
        }
        tables.putVolume(volume.withKeyring(request.getNewKeyring().toByteArray()));
        return VolumeRows.endInvitations(
                tables, invitation -> VolumeRows.carriesPassword(invitation, volume));
    }
}
