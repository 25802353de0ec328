package org.keelfs.metadata.volume;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.namespace.VolumeRemovals;
import org.keelfs.metadata.users.Accounts;
import org.keelfs.schema.RemovedVolumeTables;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.proto.VolumesProto.VolumeRemoveRequest;

/**
 * Removes a volume from all lists and frees its name. {@link VolumeRemovals} deletes its files
 * afterwards. The result is the number of invitations that are cancelled.
 *
 * @param nowMs milliseconds since 1970
 */
record RemoveVolumeTransaction(VolumeRemoveRequest request, PeerIdentity caller, long nowMs)
        implements Transaction<Integer> {
    @Override
    public Integer apply(Tables tables) {
        VolumeRow volume = VolumeRows.named(tables, request.getId(), request.getName());
        if (!new Accounts(tables).mayRemove(caller, volume)) {
            throw new FsException(
                    Errno.EPERM,
                    "only an administrator, or the owner of a private volume, removes a volume");
        }
        long sessions = VolumeRemovals.openSessions(tables, volume.id());
        if (sessions > 0 && !request.getForce()) {
            throw new FsException(
                    Errno.EBUSY,
                    "the volume '%s' has %s: unmount it everywhere, or add --force"
                            .formatted(volume.name(), Plural.of(sessions, "open session")));
        }
        RemovedVolumeTables removed = tables.removedVolumes();
        removed.begin(volume);
        if (volume.isPrivate()) {
            return 0; // No host had permissions in this volume.
        }
        removed.putRemovedMs(volume.name(), Math.max(nowMs, removed.removedMs(volume.name())));
        return VolumeRows.endInvitations(
                tables,
                invitation ->
                        invitation.getVolumesList().contains(volume.name())
                                || VolumeRows.carriesPassword(invitation, volume));
    }
}
