package org.keelfs.metadata.users;

import java.util.Objects;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.transaction.OpenSessionTransaction;
import org.keelfs.model.SessionPrivileges;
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
public record OpenWithPrivilegesTransaction(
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
        SessionPrivileges privileges = row == null ? null : accounts.privilegesOf(holder, row);
        if (row == null || privileges == null) {
            throw new FsException(Errno.ENOENT, "there is no volume '" + volume + "'");
        }
        if (accounts.hasOldKeys(row)) {
            throw new FsException(
                    Errno.EACCES,
                    "a restore of the metadata has brought back older keys of '%s'; its owner runs `keelfs volume rekey %1$s`"
                            .formatted(volume));
        }
        if (privileges.isLoggedInUser() && !accounts.hasKey(holder.user(), row)) {
            throw new FsException(
                    Errno.EACCES,
                    "%s has no key of the volume '%s'; `keelfs volume grant` gives one"
                            .formatted(holder.user(), volume));
        }
        var opened =
                new OpenSessionTransaction(volume, mountId, subject, leaseTermMs, privileges)
                        .apply(tables);
        return new OpenSessionTransaction.NewSession(
                opened.session(),
                Objects.requireNonNull(accounts.visible(holder, opened.volume())));
    }
}
