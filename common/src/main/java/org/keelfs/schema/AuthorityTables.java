package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The rows of the cluster's certificate authority. */
public interface AuthorityTables {
    /**
     * Returns the text of the backup key, or null. It is handed out only to a new metadata server.
     */
    byte @Nullable [] backupKey();

    void putBackupKey(byte[] text);

    @Nullable CertificateRow certificate(String name);

    /** Certificates with a name greater than this, at most {@code limit}. */
    List<CertificateRow> certificatesAfter(String name, int limit);

    void putCertificate(CertificateRow row);

    @Nullable InvitationRow invitation(byte[] id);

    List<InvitationRow> invitations();

    void putInvitation(InvitationRow row);

    void deleteInvitation(InvitationRow row);
}
