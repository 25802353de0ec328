package org.keelfs.metadata.people;

import java.util.Objects;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.transaction.OpenSessionTransaction;
import org.keelfs.model.SessionRights;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;

/**
 * Opens a session with the permissions that its holder has at this position in the log. A volume in
 * which the holder has no permissions appears not to exist.
 *
 * @param mountId must not be modified
 * @param subject the holder's subject; must not be modified
 */
public record OpenWithRightsTransaction(
        PeerIdentity holder, byte[] subject, String volume, byte[] mountId, int leaseTermMs)
        implements Transaction<OpenSessionTransaction.NewSession> {
    @Override
    public OpenSessionTransaction.NewSession apply(Tables tables) {
        var accounts = new Accounts(tables);
        VolumeRow row =
                tables.volumes().stream()
                        .filter(each -> each.name().equals(volume))
                        .findAny()
                        .orElse(null);
        SessionRights rights = row == null ? null : accounts.rightsOf(holder, row);
        if (row == null || rights == null) {
            throw new FsException(Errno.ENOENT, "there is no volume '" + volume + "'");
        }
        if (accounts.hasOldKeys(row)) {
            throw new FsException(
                    Errno.EACCES,
                    "a restore of the metadata has brought back older keys of '%s'; its owner runs `keelfs volume rekey %1$s`"
                            .formatted(volume));
        }
        if (rights.isPerson() && !accounts.hasKey(holder.user(), row)) {
            throw new FsException(
                    Errno.EACCES,
                    "%s has no key of the volume '%s'; `keelfs volume grant` gives one"
                            .formatted(holder.user(), volume));
        }
        var opened =
                new OpenSessionTransaction(volume, mountId, subject, leaseTermMs, rights)
                        .apply(tables);
        return new OpenSessionTransaction.NewSession(
                opened.session(),
                Objects.requireNonNull(accounts.visible(holder, opened.volume())));
    }
}
