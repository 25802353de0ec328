package org.keelfs.metadata.restore;

import com.google.protobuf.ByteString;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.backup.StoreRestorer;
import org.keelfs.crypto.GeneratedPassword;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.AuthorityTables;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.LoginRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.UserTables;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;

/**
 * Invalidates every secret in the tables that the thief of a copy may know, apart from the one that
 * {@link RestoreTransaction} replaces. It draws random values, so it is only for a database that is
 * being restored, and must not go through the replicated log.
 *
 * @param backupKey the text of the new backup key
 * @param nowMs milliseconds since 1970
 */
public record ReplaceSecretsTransaction(ByteString backupKey, long nowMs)
        implements Transaction<StoreRestorer.LockedOut> {
    @Override
    public StoreRestorer.LockedOut apply(Tables tables) {
        AuthorityTables authority = tables.authority();
        authority.putBackupKey(backupKey.toByteArray());
        tables.monitor().putMetricsKey(GeneratedPassword.random());
        authority.invitations().forEach(authority::deleteInvitation);
        // The list of certificates then shows which hosts have not joined again.
        for (CertificateRow row : authority.certificatesAfter("", Integer.MAX_VALUE)) {
            authority.putCertificate(row.expiredAt(nowMs));
        }
        return new StoreRestorer.LockedOut(
                invalidateLogins(tables.users()), privateVolumes(tables));
    }

    /** The thief may have collected the proofs of passwords, or cracked their hashes. */
    private static List<String> invalidateLogins(UserTables userTables) {
        var random = new SecureRandom();
        var users = new ArrayList<String>();
        for (UserRow user : userTables.usersAfter("", Integer.MAX_VALUE)) {
            if (userTables.login(user.name()) instanceof LoginRow login) {
                byte[] hash = new byte[login.proofHash().length];
                random.nextBytes(hash);
                userTables.putLogin(
                        user.name(),
                        new LoginRow(
                                hash,
                                login.wallet(),
                                login.tokenUntilMs(),
                                login.issuedMs(),
                                login.copies()));
                users.add(user.name());
            }
        }
        return users;
    }

    private static Map<String, String> privateVolumes(Tables tables) {
        var owners = new TreeMap<String, String>();
        for (VolumeRow volume : tables.volumes()) {
            if (volume.owner() instanceof VolumeOwner owner) {
                owners.put(volume.name(), owner.user());
            }
        }
        return owners;
    }
}
